import { topicNameProblem } from "@millrace/protocol";
import { expect, it } from "vitest";
import { followRowOf, followValuesOf } from "./follow-rows.js";

const queue = { partitions: 2, keepMs: 9, steps: true };
const note = { name: "approval", value: Buffer.from("true") };

// Databases hold these rows for days, beside relays of other releases.
it.each([
  [note, "dHJ1ZQ==", '{"name":"approval","at":5,"queue":{"partitions":2,"keepMs":9,"steps":true}}'],
  [undefined, null, '{"at":5,"queue":{"partitions":2,"keepMs":9,"steps":true}}'],
])("keeps the stored form of a call that follows a job: %#", (given, value, options) => {
  const row = { id: "id", topic: "docs/job", key: "ImEi", value, headers: "[]", options };
  expect(
    followValuesOf({ name: "docs", ...queue }, { at: 5, id: "id", jobId: "a", note: given }),
  ).toEqual(Object.values(row));
  expect(followRowOf({ ...row, position: "1", created: "7", attempts: "1000002" })).toEqual({
    ...{ topic: "docs", jobId: "a", note: given, queue },
    ...{ at: 5, position: "1", created: "7", isResent: true },
  });
  expect(topicNameProblem(row.topic)).toBeDefined();
});

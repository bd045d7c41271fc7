// The comparison with the recorded results of Kafka Streams. `npm run verify -- kafka-streams` asks it.

import { Streams, testStreams } from "@millrace/streams";
import { expect, it } from "vitest";
import { casesOf } from "./cases.js";
import { differenceIn } from "./compare.js";
import { RECORDED_ROUNDS, readRecording } from "./recording.js";

const recorded = readRecording();
const cases = casesOf(RECORDED_ROUNDS).map((each, index) => [each, recorded[index]] as const);
const operators = [...new Set(cases.map(([{ operator }]) => operator))];
const casesFor = (name: string) => cases.filter(([{ operator }]) => operator === name);

it.each(operators)("has the results of Kafka Streams for %s", (operator) => {
  expect(casesFor(operator).flatMap((pair) => differenceIn(...pair) ?? [])).toEqual([]);
});

it.each(["tumbling", "hopping", "session", "join", "left-join"])(
  "notices a grace that is one millisecond longer for %s",
  (operator) => {
    const differs = ([each, results]) =>
      differenceIn({ ...each, graceMs: each.graceMs + 1 }, results) !== undefined;
    expect(casesFor(operator).some(differs)).toBe(true);
  },
);

it("fails a record without a key, and counts one without a value", () => {
  const app = new Streams({ name: "nulls" });
  app.stream("in").count("n").updates().to("out");
  const tester = testStreams(app);
  tester.write("in", { key: "a", value: null });
  expect(tester.read("out")).toMatchObject([{ value: 1 }]);
  expect(() => tester.write("in", { value: 1 })).toThrow(
    expect.objectContaining({ code: "INVALID_RECORD" }),
  );
});

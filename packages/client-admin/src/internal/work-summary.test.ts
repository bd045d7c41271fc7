import { expect, it } from "vitest";
import type { GroupHealth } from "./group-health.js";
import { summaryOf } from "./work-summary.js";

it.each([
  ["failing", "Jobs keep failing"],
  ["no-worker-for-retry", "Retries have no worker"],
])("gives a queue with the reason %s its own title", (reason, title) => {
  const group = { groupId: "orders", verdict: { reason } } as GroupHealth;
  const problem = { kind: "failing-queue", name: "orders", message: "" } as const;
  expect(summaryOf([problem], [group])).toMatchObject([{ kind: "failing-queue", title }]);
});

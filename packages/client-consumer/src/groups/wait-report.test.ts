import { expect, it } from "vitest";
import { type Reader, waitReporter } from "./wait-report.js";

it("states no negative time, which the heartbeat could not carry", () => {
  const reader = {
    states: () => [{ topicId: "t", partition: 0, processedPosition: 0 }],
    delivery: { workIn: () => undefined },
    // The second attempt is running, and the clock has moved on during the report.
    run: () => ({ waitIn: () => ({ reason: "retrying", sinceMs: 1_002, attempts: 1 }) }),
  } as unknown as Reader;
  const { waits } = waitReporter(reader, () => 0, 0)(1_000);
  expect(waits).toMatchObject([{ reason: "retrying", forMs: 0 }]);
});

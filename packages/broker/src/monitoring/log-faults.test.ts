import { expect, it } from "vitest";
import { logFaultReporter } from "./log-faults.js";

it("reports a log that cannot be compacted, until it can", () => {
  const log = { topic: "t", partition: 0, state: "online", uncleanable: "a batch is too large" };
  const calls = [];
  const report = logFaultReporter([{ log }], {
    blocked: ({ subject }, cause) => calls.push(`${subject}: ${cause}`),
    resolved: ({ subject }) => calls.push(`${subject} resolved`),
  });
  report();
  log.uncleanable = undefined;
  report();
  report();
  expect(calls).toEqual(["t-0: a batch is too large", "t-0 resolved"]);
});

import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { causeOf, fault, isIncurable, Problems } from "./problems.js";

it("lists a failure once it has lasted, and forgets it after a pass without it", () => {
  let nowMs = 0;
  const problems = new Problems({ monotonicMs: () => nowMs });
  problems.report("orders", new Error("first"));
  problems.endPass();
  expect(problems.list()).toEqual([]);
  nowMs = 3_000;
  problems.report("orders", fault("trimmed", "second"));
  problems.endPass();
  expect(problems.list()).toEqual([{ subject: "orders", cause: "trimmed", message: "second" }]);
  problems.endPass();
  expect(problems.isEmpty).toBe(true);
});

it.each([
  [new MillraceError("SASL_AUTHENTICATION_FAILED"), "login", true],
  [new MillraceError("REQUEST_TIMED_OUT"), "unreachable", false],
  [fault("diverged", "another batch"), "diverged", true],
  [new Error("unknown"), "other", false],
])("finds the cause of %s", (error, cause, needsOperator) => {
  expect(causeOf(error)).toBe(cause);
  expect(isIncurable({ cause })).toBe(needsOperator);
});

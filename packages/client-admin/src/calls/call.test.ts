import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { type AdminContext, call } from "./call.js";

const refused = new MillraceError("CONNECTION_FAILED", "503: too many connections");
const unsent = new MillraceError("CONNECTION_FAILED", "metadata was not sent within 4 ms", {
  details: { api: "metadata", timeoutMs: 4 },
});
const electing = new MillraceError("LEADER_NOT_AVAILABLE");

it.each([
  ["why an earlier attempt got no connection", [refused, unsent, unsent], refused],
  ["the wait, if no reason is known", [unsent], unsent],
  ["the wait, if a broker has responded since the refusal", [refused, electing, unsent], unsent],
])("a call that ends while it waits for a connection reports %s", async (_, errors, expected) => {
  const client = {
    runtime: { clock: { monotonicMs: () => 0 } },
    async retry(attempt: (number: number) => Promise<unknown>) {
      for (let number = 0; number < errors.length - 1; number++) {
        await attempt(number).catch(() => {});
      }
      return await attempt(errors.length - 1);
    },
  };
  const context = { client, timeoutMs: 1_000 } as unknown as AdminContext;
  const result = call(context, {}, ({ number }) => Promise.reject(errors[number]));
  await expect(result).rejects.toBe(expected);
});

it("a call whose last attempt times out also reports the refusal before it", async () => {
  const full = new MillraceError("COORDINATOR_NOT_AVAILABLE", "its memory is nearly full");
  const late = new MillraceError("REQUEST_TIMED_OUT", "no response within 0 ms", {
    details: { api: "offsetFetch" },
  });
  const client = {
    runtime: { clock: { monotonicMs: () => 0 } },
    retry: (attempt) => attempt(0).catch(() => attempt(1)),
  };
  const result = call({ client, timeoutMs: 1_000 }, {}, ({ number }) =>
    Promise.reject([full, late][number]),
  );
  await expect(result).rejects.toMatchObject({
    code: "REQUEST_TIMED_OUT",
    details: late.details,
    message: expect.stringMatching(/within 0 ms.*memory is nearly full/),
  });
});

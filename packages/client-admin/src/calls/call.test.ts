import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { type AdminContext, call } from "./call.js";

/** Makes a call whose attempts fail with these errors in turn. */
function failWith(errors: readonly MillraceError[]) {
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
  return call(context, {}, ({ number }) => Promise.reject(errors[number]));
}

const refused = new MillraceError("CONNECTION_FAILED", "503: too many connections");
const unsent = new MillraceError("CONNECTION_FAILED", "metadata was not sent within 4 ms", {
  details: { api: "metadata", timeoutMs: 4 },
});

it.each([
  ["why an earlier attempt got no connection", [refused, unsent, unsent], refused],
  ["the wait, if no reason is known", [unsent], unsent],
])("a call that ends while it waits for a connection reports %s", async (_, errors, expected) => {
  await expect(failWith(errors)).rejects.toBe(expected);
});

const full = new MillraceError("COORDINATOR_NOT_AVAILABLE", "its memory is nearly full");
const details = { api: "offsetFetch" };
const timeout = new MillraceError("REQUEST_TIMED_OUT", "no response within 0 ms", { details });
const notSent = new MillraceError("CONNECTION_FAILED", "not sent within 0 ms", { details });

it.each([
  { last: "times out", errors: [full, timeout] },
  { last: "is not sent in time", errors: [full, notSent] },
  { last: "is not sent, although a broker has responded", errors: [refused, full, notSent] },
  {
    last: "times out after a broken connection",
    errors: [full, new MillraceError("NETWORK_EXCEPTION"), timeout],
  },
])("a call whose last attempt $last also reports the refusal before it", async ({ errors }) => {
  await expect(failWith(errors)).rejects.toMatchObject({
    code: errors.at(-1).code,
    details,
    cause: full,
    message: expect.stringMatching(/within 0 ms.*memory is nearly full/),
  });
});

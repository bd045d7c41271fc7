import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { withFarClient } from "./far-client.js";

const record = { topic: "out", value: "one" };
const never = new Promise<never>(() => {});
const tracedBy = (traceSend) => ({
  client: { tracing: { traceSend, traceAttempt: (_, work) => work() } },
});

it.each([
  { when: "its first call hangs", delaysMs: [3_600_000, 0] },
  { when: "every call is slow", delaysMs: [15_000] },
])("logs in with auth.token when $when", ({ delaysMs }) =>
  withFarClient({}, async ({ client, machine, sleep, world }) => {
    const base = { bootstrap: world.prod.host.urls, runtime: machine.runtime() };
    const auth = { username: "shop", password: "a-password-for-this-test" };
    await client.admin().users.create(auth.username, auth.password);
    await using issuer = new Millrace({ ...base, auth });
    const issued = await issuer.admin().tokens.create({});
    let callCount = 0;
    const token = () => sleep(delaysMs[callCount++] ?? delaysMs[0]).then(() => issued.token);
    const warned: object[] = [];
    const logger = { ...silentLogger, warn: (fields: object) => void warned.push(fields) };
    await using shop = new Millrace({ ...base, logger, auth: { token } });
    expect(await shop.producer().send(record)).toMatchObject({ offset: 0 });
    expect(callCount).toBe(2);
    expect(warned).toContainEqual({ callback: "auth.token" });
  }),
);

it("names a transaction's slow callback, and still commits", () =>
  withFarClient({}, async ({ far, sizesIn, sleep, warnings }) => {
    await far.transaction(({ send }) => sleep(11_000).then(() => send(record)));
    expect(warnings).toEqual([expect.stringContaining("transaction()")]);
    expect(await sizesIn("out")).toEqual([3]);
  }));

describe("traceSend", () => {
  it.each([
    {
      when: "before",
      traceSend: () => never,
      outcome: { code: "ABORTED", details: { definite: true } },
    },
    {
      when: "after",
      traceSend: (all, send) => send(all).then(() => never),
      outcome: { offset: 0 },
    },
  ])(
    "is named when it hangs $when the send, whose signal ends the wait",
    ({ outcome, traceSend }) =>
      withFarClient(tracedBy(traceSend), async ({ far, sleep, warnings }) => {
        const abort = new AbortController();
        const sent = far.producer().send(record, { signal: abort.signal });
        await sleep(11_000);
        expect(warnings).toEqual([expect.stringContaining("traceSend")]);
        abort.abort();
        expect(await sent.catch((error: unknown) => error)).toMatchObject(outcome);
      }),
  );

  it("is not blamed for a slow send", () =>
    withFarClient(
      { ...tracedBy((all, send) => send(all)), bytesPerMs: 20 },
      async ({ far, sleep, warnings }) => {
        await far.producer().send({ ...record, value: new Uint8Array(250_000) });
        await sleep(11_000);
        expect(warnings).toEqual([]);
      },
    ));

  it("cannot change the order of a transaction's records by being late", () => {
    const traceSend = async (given, send) => {
      if (given.value === "a") {
        await Promise.resolve();
      }
      return send({ ...given, value: given.value.repeat(10) });
    };
    return withFarClient(tracedBy(traceSend), async ({ far, sizesIn }) => {
      await far.transaction(({ send }) => ["a", "bb"].map((value) => send({ ...record, value })));
      expect(await sizesIn("out")).toEqual([10, 20]);
    });
  });

  it("fails no transaction when it throws", () =>
    withFarClient(
      tracedBy(() => Promise.reject(new Error("no exporter"))),
      async ({ far, sizesIn }) => {
        await far.transaction(({ send }) => send(record));
        expect(await sizesIn("out")).toHaveLength(1);
      },
    ));
});

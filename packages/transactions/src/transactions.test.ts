import { describe, expect, it } from "vitest";
import { lead, partitions } from "./test-support/lead.js";

const owner = "alice";
const first = { producerId: 1, epoch: 0, owner };
const TIMEOUT_MS = 10_000;

/** A coordinator with an open transaction of producer 1 on the partitions 0 and 2. */
async function withOpen(options: Parameters<typeof lead>[0] = {}) {
  const led = await lead(options);
  const epoch = options.config?.firstEpoch ?? 0;
  await led.ask({ kind: "register", owner, clientId: null, producerId: 1, timeoutMs: TIMEOUT_MS });
  expect(
    await led.ask({ kind: "join", owner, producerId: 1, epoch, partitions: partitions(0, 2) }),
  ).toEqual({ answer: undefined });
  return led;
}

describe("a transaction", () => {
  it("ends with a marker of the next epoch on each of its partitions", async () => {
    const { ask, markers } = await withOpen();
    expect(await ask({ kind: "end", ...first, isCommit: true })).toEqual({
      answer: { nextEpoch: 1 },
    });
    expect(markers).toMatchObject([
      { producerId: 1, epoch: 1, isCommit: true, partition: 0 },
      { producerId: 1, epoch: 1, isCommit: true, partition: 2 },
    ]);
  });

  it("begins when the partitions of the one before have their markers", async () => {
    const { ask, markers, settled } = await withOpen();
    await ask({ kind: "end", ...first, isCommit: true });
    const next = await ask({
      kind: "join",
      owner,
      producerId: 1,
      epoch: 1,
      partitions: partitions(2),
    });
    expect(next).toEqual({});
    markers[0]?.arrives();
    await settled();
    expect(next).toEqual({});
    markers[1]?.arrives();
    await settled();
    expect(next).toEqual({ answer: undefined });
  });

  it("is rolled back after its timeout, also by a new coordinator", async () => {
    const { advance, log, runtime } = await withOpen();
    await advance(TIMEOUT_MS - 1);
    log.changeLeader();
    const later = await lead({ log, runtime });
    await later.advance(TIMEOUT_MS - 1);
    expect(later.markers).toEqual([]);
    await later.advance(1);
    expect(later.markers).toMatchObject([{ epoch: 1, isCommit: false }, { isCommit: false }]);
  });

  it("is rolled back soon after its client lost the connection, unless that client ends it", async () => {
    const { advance, ask, markers } = await withOpen();
    await ask({ kind: "disconnected", producerIds: [1, 99] });
    await advance(2_000);
    expect(markers).toMatchObject([{ isCommit: false }, { isCommit: false }]);

    const other = await withOpen();
    await other.ask({ kind: "disconnected", producerIds: [1] });
    await other.ask({ kind: "end", ...first, isCommit: true });
    await other.advance(TIMEOUT_MS);
    expect(other.markers).toMatchObject([{ isCommit: true }, { isCommit: true }]);
  });

  it("that wrote nothing cannot be opened by what is still on its way (KIP-890)", async () => {
    const { ask } = await lead();
    await ask({ kind: "register", owner, clientId: null, producerId: 1, timeoutMs: TIMEOUT_MS });
    await ask({ kind: "end", ...first, isCommit: false });
    expect(await ask({ kind: "join", ...first, partitions: partitions(0) })).toEqual({
      error: "INVALID_PRODUCER_EPOCH",
    });
  });
});

describe("what broke elsewhere", () => {
  it("a commit that arrives late ends no later transaction (Jepsen: Bufstream 0.1.0)", async () => {
    const { ask, markers, settled } = await withOpen();
    await ask({ kind: "end", ...first, isCommit: true });
    for (const { arrives } of markers.splice(0)) {
      arrives();
    }
    await settled();
    await ask({ kind: "join", owner, producerId: 1, epoch: 1, partitions: partitions(0) });
    expect(await ask({ kind: "end", ...first, isCommit: true })).toEqual({
      answer: { nextEpoch: 1 },
    });
    expect(markers).toEqual([]);
  });

  it("an id whose epochs are used up is not used again (KAFKA-18660)", async () => {
    const { ask, markers, settled } = await withOpen({ config: { firstEpoch: 32_766 } });
    const last = { kind: "end", owner, producerId: 1, epoch: 32_766, isCommit: true } as const;
    expect(await ask(last)).toEqual({ answer: { nextEpoch: null } });
    expect(await ask(last)).toEqual({ answer: { nextEpoch: null } });
    for (const { arrives } of markers) {
      arrives();
    }
    await settled();
    const more = { owner, producerId: 1, epoch: 32_767 };
    const join = { kind: "join", ...more, partitions: partitions(0) } as const;
    expect(await ask(join)).toEqual({ error: "INVALID_PRODUCER_EPOCH" });
    expect(await ask({ kind: "end", ...more, isCommit: true })).toEqual({
      error: "INVALID_PRODUCER_EPOCH",
    });
  });

  it("a commit is answered again by the next coordinator (KAFKA-20357)", async () => {
    const { ask, log, runtime } = await withOpen();
    await ask({ kind: "end", ...first, isCommit: true });
    log.changeLeader();
    const later = await lead({ log, runtime });
    expect(await later.ask({ kind: "end", ...first, isCommit: true })).toEqual({
      answer: { nextEpoch: 1 },
    });
    expect(later.markers).toMatchObject([{ isCommit: true }, { isCommit: true }]);
  });

  it("a commit that comes after the timeout may be tried again (KAFKA-20785)", async () => {
    const { advance, ask } = await withOpen();
    await advance(TIMEOUT_MS);
    expect(await ask({ kind: "end", ...first, isCommit: true })).toEqual({
      error: "TRANSACTION_ABORTABLE",
    });
    expect(await ask({ kind: "end", ...first, isCommit: false })).toEqual({
      answer: { nextEpoch: 1 },
    });
  });
});

describe("producers", () => {
  it("are known to their owner only", async () => {
    const { ask } = await withOpen();
    const refused = { error: "INVALID_PRODUCER_ID_MAPPING" };
    const impostor = { ...first, owner: "mallory" };
    expect(await ask({ kind: "end", ...impostor, isCommit: false })).toEqual(refused);
    expect(await ask({ kind: "join", ...impostor, partitions: partitions(0) })).toEqual(refused);
    expect(await ask({ kind: "end", ...first, isCommit: true })).toHaveProperty("answer");
  });

  it("are forgotten when they are idle for long", async () => {
    const { advance, ask } = await lead({ config: { idleMs: 60_000 } });
    await ask({ kind: "register", owner, clientId: null, producerId: 1, timeoutMs: TIMEOUT_MS });
    await ask({ kind: "end", ...first, isCommit: true });
    await advance(59_999);
    expect(await ask({ kind: "end", ...first, isCommit: true })).toHaveProperty("answer");
    await advance(1);
    expect(await ask({ kind: "end", ...first, isCommit: true })).toEqual({
      error: "INVALID_PRODUCER_ID_MAPPING",
    });
  });

  it("are bounded, and so are their timeouts", async () => {
    const { ask } = await lead({ config: { producersMax: 1 } });
    const register = (producerId: number, timeoutMs: number) =>
      ask({ kind: "register", owner, clientId: null, producerId, timeoutMs });
    expect(await register(1, 900_001)).toEqual({ error: "INVALID_TRANSACTION_TIMEOUT" });
    expect(await register(1, 0)).toEqual({ error: "INVALID_TRANSACTION_TIMEOUT" });
    expect(await register(1, 900_000)).toEqual({ answer: { producerId: 1, epoch: 0 } });
    expect(await register(2, 900_000)).toEqual({ error: "THROTTLING_QUOTA_EXCEEDED" });
  });
});

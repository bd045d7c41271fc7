import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { lead, partitions } from "./test-support/lead.js";

const producer = { owner: "alice", producerId: 1, epoch: 0 };
const settings = { owner: "alice", clientId: null, timeoutMs: 10_000 };
const commit = { kind: "end", ...producer, isCommit: true };
const takeOver = (transactionalId, newId) => ({
  kind: "takeOver",
  ...settings,
  transactionalId,
  newId,
  former: null,
});

async function withOpen(config = {}) {
  const led = await lead({ config });
  await led.ask({ kind: "register", ...settings, producerId: 1 });
  await led.ask({ kind: "join", ...producer, partitions: partitions(0) });
  return led;
}

it("remembers a commit for as long as a partition lacks its marker", async () => {
  const { advance, ask, log, runtime } = await withOpen({ idleMs: 20_000 });
  await ask(commit);
  await advance(100_000);
  log.changeLeader();
  const next = await lead({ log, runtime });
  await next.settled();
  expect(next.markers).toMatchObject([{ producerId: 1, isCommit: true }]);
});

it("keeps a transaction open if its positions fail with a retriable error", async () => {
  const { ask, coordinator, markers } = await withOpen();
  const error = new MillraceError("COORDINATOR_LOAD_IN_PROGRESS");
  const positions = () => {
    throw error;
  };
  const refused = coordinator.commitWith(commit, positions).catch((reason) => reason);
  await ask(commit);
  expect(await refused).toBe(error);
  expect(markers).toMatchObject([{ isCommit: true }]);
});

it("refuses a new producer id for used-up epochs while the coordinator is full", async () => {
  const { ask, log } = await lead({ config: { firstEpoch: 32_764, producersMax: 1 } });
  await ask(takeOver("invoices", 16));
  expect(await ask(takeOver("invoices", 32))).toEqual({
    answer: { producerId: 16, epoch: 32_766 },
  });
  const { endOffset } = log;
  expect(await ask(takeOver("invoices", 48))).toEqual({ error: "THROTTLING_QUOTA_EXCEEDED" });
  expect(log.endOffset).toBe(endOffset);
});

it("writes nothing when the timer of an evicted producer fires", async () => {
  const { advance, ask, log } = await lead({
    config: { producersMax: 1, transactionalIdMs: 1_000 },
  });
  await ask(takeOver("unused", 16));
  await advance(500);
  await ask(takeOver("invoices", 32));
  const { endOffset } = log;
  await advance(600);
  expect(log.endOffset).toBe(endOffset);
});

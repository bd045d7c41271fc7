// Commands of two machines that are one change.

import { createModelRuntime, ModelLog } from "@millrace/models/coordinator";
import { expect, it } from "vitest";
import { Shard } from "./index.js";
import { acquire, look } from "./test-support/lead.js";
import { leaseMachine } from "./test-support/leases.js";

async function leadTwo() {
  const runtime = createModelRuntime();
  const log = new ModelLog();
  const shard = new Shard({ runtime, log, maxBatchBytes: 250 });
  const rooms = shard.host(leaseMachine);
  const keys = shard.host(leaseMachine);
  await shard.load();
  const settled = async (): Promise<void> => {
    runtime.clock.settle();
    await Promise.resolve();
  };
  return { log, rooms, keys, settled };
}

it("puts the records of both into one batch, however full the last one is", async () => {
  const { keys, log, rooms, settled } = await leadTwo();
  const before = rooms.submit(acquire("x", "a".repeat(100)));
  const joint = rooms.submit(acquire("x", "room"), keys.companion(acquire("x", "k".repeat(50))));
  await settled();
  expect([log.batchCount, log.endOffset]).toEqual([2, 3]);
  log.takeBack(1);
  await settled();
  log.commit();
  await before;
  await expect(joint).rejects.toMatchObject({ code: "STORAGE_FULL" });
  expect([rooms.state.leases.has("room"), keys.state.leases.size]).toEqual([false, 0]);
});

it("lets the refusal of one refuse both, when what it saw is committed", async () => {
  const { keys, log, rooms, settled } = await leadTwo();
  const taken = keys.submit(acquire("x"));
  let refusal: unknown;
  const joint = rooms.submit(
    acquire("y"),
    keys.companion({ kind: "renew", name: "a", holder: "y" }),
  );
  const heard = joint.catch((error: unknown) => {
    refusal = error;
  });
  await settled();
  expect([refusal, rooms.state.leases.size]).toEqual([undefined, 0]);
  log.commit();
  await Promise.all([taken, heard]);
  expect(refusal).toMatchObject({ code: "INVALID_REQUEST" });
});

it("leaves the companion out when the command writes nothing", async () => {
  const { keys, log, rooms, settled } = await leadTwo();
  await rooms.submit(look(), keys.companion(acquire("x")));
  await settled();
  expect([keys.state.leases.size, log.endOffset]).toEqual([0, 0]);
});

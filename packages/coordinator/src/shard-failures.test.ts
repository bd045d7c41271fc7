import { createModelRuntime, ModelLog } from "@millrace/models/coordinator";
import { transactionMarker } from "@millrace/protocol";
import { crc32c } from "@millrace/runtime";
import { expect, it } from "vitest";
import { Shard } from "./shard.js";
import { acquire, lead, look } from "./test-support/lead.js";
import { leaseMachine } from "./test-support/leases.js";

function unloaded(machine = leaseMachine) {
  const runtime = createModelRuntime();
  const log = new ModelLog();
  const shard = new Shard({ runtime, log, maxBatchBytes: 1_000 });
  return { clock: runtime.clock, leases: shard.host(machine), log, shard };
}

it("refuses a record that exceeds a batch only with its header, and keeps its neighbours", async () => {
  const { leases, log, settled, submit } = await lead();
  submit(acquire("x", "a"));
  const large = submit(acquire("x".repeat(970), "b"));
  submit(acquire("x", "c"));
  await settled();
  expect(large).toEqual({ error: "POLICY_VIOLATION" });
  expect([...leases.state.leases.keys()]).toEqual(["a", "c"]);
  expect(log.endOffset).toBe(2);
});

it("refuses a command that would wait beyond its own deadline", async () => {
  const decide = () => ({ waitFor: "a change", untilMs: 100 });
  const { clock, leases, shard } = unloaded({ ...leaseMachine, decide });
  await shard.load();
  const waiting = leases.submit(look());
  clock.advance(100);
  await expect(waiting).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
});

it("lets no command wait again when a full disk undoes a change during the close", async () => {
  const { log, settled, shard, submit } = await lead();
  submit(acquire("x"));
  await settled();
  log.commit();
  const release = submit({ kind: "release", name: "a", holder: "x" });
  await settled();
  const successor = submit(acquire("y", "a", 1_000));
  const waiting = submit(acquire("z", "a", 1_000));
  const closed = shard.close();
  log.takeBack();
  await closed;
  expect(release).toEqual({ error: "STORAGE_FULL" });
  expect([successor.error, waiting.error]).toEqual(["NOT_COORDINATOR", "NOT_COORDINATOR"]);
});

it("refuses a command whose companion would wait, and changes nothing", async () => {
  const { leases, submit } = await lead();
  submit(acquire("x", "a"));
  const joint = leases.submit(acquire("y", "b"), leases.companion(acquire("y", "a", 1_000)));
  await expect(joint).rejects.toMatchObject({ cause: { message: "a companion cannot wait" } });
  expect([...leases.state.leases.keys()]).toEqual(["a"]);
});

it("refuses a machine that has missed the replay", async () => {
  const { shard } = await lead();
  expect(() => shard.host(leaseMachine)).toThrow("before the shard loads");
});

it("does not lead a log that holds a transaction's marker", async () => {
  const log = new ModelLog();
  const marker = { producerId: 1, producerEpoch: 0, coordinatorEpoch: 0, timestampMs: 1 };
  log.append(transactionMarker({ ...marker, isCommit: true }, { crc32c }));
  await expect(lead(log)).rejects.toThrow("the end of a transaction at offset 0");
});

it("serves nothing from a log that it could not read", async () => {
  const { leases, log, shard } = unloaded();
  log.read = () => {
    throw new Error("EIO");
  };
  await expect(shard.load()).rejects.toThrow("EIO");
  await expect(leases.submit(look())).rejects.toMatchObject({ code: "NOT_COORDINATOR" });
});

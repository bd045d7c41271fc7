import { createModelRuntime, ModelLog } from "@millrace/models/coordinator";
import { decodeCbor, encodeCbor, RecordBatchBuilder } from "@millrace/protocol";
import { crc32c } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { Shard } from "./shard.js";
import type { StateMachine } from "./state-machine.js";
import { acquire, lead, look, outcomeOf } from "./test-support/lead.js";
import { leaseMachine } from "./test-support/leases.js";

describe("a shard refuses", () => {
  it("commands beyond its bound, and none of those it took", async () => {
    const { log, submit, settled } = await lead(new ModelLog(), 2);
    const outcomes = ["a", "b", "c"].map((name) => submit(acquire("x", name)));
    await settled();
    log.commit();
    await settled();
    expect(outcomes.map(({ error }) => error)).toEqual([
      undefined,
      undefined,
      "THROTTLING_QUOTA_EXCEEDED",
    ]);
    const next = submit(look("c"));
    await settled();
    expect(next.answer?.holder).toBe(null);
  });

  it("a command whose records do not fit into one batch, and goes on", async () => {
    const { log, leases, submit, settled } = await lead();
    const large = submit(acquire("x".repeat(1_000)));
    submit(acquire("y".repeat(600), "b"));
    submit(acquire("z".repeat(600), "c"));
    await settled();
    expect(large.error).toBe("POLICY_VIOLATION");
    expect([...leases.state.leases.keys()]).toEqual(["b", "c"]);
    expect(log.batchCount).toBe(2);
  });

  it("no command whose records may be parted, however many they are", async () => {
    const { log, leases, submit, settled } = await lead();
    const names = Array.from(
      { length: 60 },
      (_, index) => `a lease with a long name, number ${index}`,
    );
    for (const name of names) {
      submit(acquire("x", name));
    }
    await settled();
    log.commit();
    const cleared = submit({ kind: "clear", name: "" });
    await settled();
    log.commit(1);
    log.takeBack();
    await settled();
    expect(cleared.error).toBe("STORAGE_FULL");
    const holders = [...leases.state.leases.values()].map(({ holder }) => holder);
    const firstHeld = holders.indexOf("x");
    expect(firstHeld).toBeGreaterThan(0);
    expect(holders.slice(0, firstHeld).every((holder) => holder === null)).toBe(true);
    expect(holders.slice(firstHeld).every((holder) => holder === "x")).toBe(true);
  });

  it("no command because it changes very much at once", async () => {
    const runtime = createModelRuntime();
    const shard = new Shard({ runtime, log: new ModelLog(), maxBatchBytes: 1_000 });
    const volatile = Array.from({ length: 300_000 }, (_, index) => ({
      kind: "renewal" as const,
      name: `lease ${index}`,
      atMs: 1,
    }));
    const answer = { holder: null, offset: -1 };
    const leases = shard.host({ ...leaseMachine, decide: () => ({ answer, volatile }) });
    await shard.load();
    await expect(leases.submit(look())).resolves.toEqual(answer);
    expect(leases.state.renewals.size).toBe(volatile.length);
  });

  it("commands before it has loaded, after it was closed, and those that wait then (Jepsen: Bufstream 0.1.0)", async () => {
    const runtime = createModelRuntime();
    const log = new ModelLog();
    const shard = new Shard({ runtime, log, maxBatchBytes: 1_000 });
    const leases = shard.host(leaseMachine);
    await expect(leases.submit(look())).rejects.toMatchObject({
      code: "COORDINATOR_LOAD_IN_PROGRESS",
    });
    await shard.load();
    const taken = outcomeOf(leases, acquire("x"));
    const waiting = outcomeOf(leases, acquire("y", "a", 1_000));
    const closed = shard.close();
    runtime.clock.settle();
    log.commit();
    await closed;
    await expect(leases.submit(look())).rejects.toMatchObject({ code: "NOT_COORDINATOR" });
    expect([taken.answer?.offset, waiting.error]).toEqual([-1, "NOT_COORDINATOR"]);
  });

  it("to lead a log with a record that no machine knows, or that is damaged", async () => {
    for (const damage of [0, 1]) {
      const log = new ModelLog();
      const builder = new RecordBatchBuilder();
      builder.append({ key: encodeCbor(["other", "a"]), value: null, timestamp: 1 });
      const batch = builder.build({ compute: { crc32c } });
      batch[batch.length - 1] = (batch.at(-1) ?? 0) ^ damage;
      log.append(batch);
      await expect(lead(log)).rejects.toMatchObject({
        code: damage === 0 ? "UNSUPPORTED_VERSION" : "CORRUPT_MESSAGE",
      });
    }
  });

  it("a command that fails unexpectedly, without a trace in the state", async () => {
    const machine: typeof leaseMachine = {
      ...leaseMachine,
      apply(state, record, place) {
        leaseMachine.apply(state, record, place);
        throw new Error("a bug");
      },
    };
    const log = new ModelLog();
    const shard = new Shard({ runtime: createModelRuntime(), log, maxBatchBytes: 1_000 });
    const leases = shard.host(machine);
    await shard.load();
    await expect(leases.submit(acquire("x"))).rejects.toMatchObject({
      code: "UNKNOWN_SERVER_ERROR",
    });
    expect(leases.state.leases.size).toBe(0);
  });
});

/** The same leases under another name, as another machine on the log would have records of its own. */
const lockMachine: typeof leaseMachine = {
  ...leaseMachine,
  codec: {
    encode: (record) => ({
      ...leaseMachine.codec.encode(record),
      key: encodeCbor(["lock", record.name]),
    }),
    decode(key, value) {
      const [kind, name] = decodeCbor(key ?? new Uint8Array()) as [string, string];
      return kind === "lock"
        ? leaseMachine.codec.decode(encodeCbor(["lease", name]), value)
        : undefined;
    },
  },
};

it("runs several machines over one log, whose records share a batch", async () => {
  const log = new ModelLog();
  const start = async () => {
    const runtime = createModelRuntime();
    const shard = new Shard({ runtime, log, maxBatchBytes: 1_000 });
    const machines = [shard.host(leaseMachine), shard.host(lockMachine)] as const;
    await shard.load();
    return { runtime, machines };
  };
  const first = await start();
  void first.machines[0].submit(acquire("x", "a")).catch(() => undefined);
  void first.machines[1].submit(acquire("y", "b")).catch(() => undefined);
  first.runtime.clock.settle();
  expect([log.batchCount, log.endOffset]).toEqual([1, 2]);
  log.changeLeader(1);
  const [leases, locks] = (await start()).machines;
  expect([...leases.state.leases.keys()]).toEqual(["a"]);
  expect([...locks.state.leases.keys()]).toEqual(["b"]);
});

it("lets other work go on while it loads", async () => {
  const { log, submit, settled } = await lead();
  for (let index = 0; index < 20; index++) {
    submit(acquire("x", `name-${index}`));
  }
  await settled();
  log.changeLeader(100);
  const runtime = createModelRuntime();
  const slow: StateMachine<unknown, never, never, unknown> = {
    ...(leaseMachine as unknown as StateMachine<unknown, never, never, unknown>),
    // Each record takes a millisecond.
    apply: () => runtime.clock.pause(1),
  };
  const shard = new Shard({ runtime, log, maxBatchBytes: 1_000 });
  shard.host(slow);
  let isLoaded = false;
  const loading = shard.load().then(() => {
    isLoaded = true;
  });
  let turns = 0;
  while (!isLoaded) {
    for (let step = 0; step < 20; step++) {
      await Promise.resolve();
    }
    runtime.clock.turn();
    turns++;
  }
  await loading;
  expect(turns).toBeGreaterThanOrEqual(4);
});

import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { parseLogConfig } from "../log-config.js";
import { appendFlushed, createLog, openManager, valuesOf } from "../testdata/harness.js";

const LOGS = 5;
const config = { syncsAtOnceMax: 1, reserveBytes: 1 << 20, tailCacheBytes: 0 };

/** Five logs that share the journal, after the round that finds out that the disk has room. */
async function scene(simulation: Simulation, capacityBytes = 2 ** 40) {
  const node = simulation.node("broker");
  node.disk.setCapacity(capacityBytes);
  const manager = await openManager({ runtime: node.runtime(), config });
  const logs = await Promise.all(
    Array.from({ length: LOGS }, (_, partition) => createLog(manager, {}, partition)),
  );
  for (const log of logs) {
    log.hasOtherReplicas = true;
  }
  const values: string[] = [];
  const rounds = async (count: number) => {
    for (let index = 0; index < count; index++) {
      const value = `value-${values.length}`;
      await Promise.all(logs.map((log) => appendFlushed(log, { values: [value] })));
      values.push(value);
    }
  };
  await rounds(1);
  await simulation.sleep(20);
  const counts = { writes: 0 };
  node.disk.onOperation(({ kind, path }) => {
    counts.writes += kind === "write" && path.endsWith(".log") ? 1 : 0;
  });
  const valuesIn = (all = logs) =>
    Promise.all(all.map(async (log) => [...(await valuesOf(log)).values()]));
  const restart = async (powerLoss: boolean) => {
    node.crash({ powerLoss });
    node.disk.setCapacity(2 ** 40);
    return await valuesIn([...(await openManager({ runtime: node.runtime(), config })).logs()]);
  };
  const everywhere = () => logs.map(() => values);
  return { node, manager, logs, counts, rounds, valuesIn, restart, everywhere };
}

function run(test: (simulation: Simulation) => Promise<void>) {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(() => test(simulation));
}

it("gives each file many rounds in one write, within half a second", () =>
  run(async (simulation) => {
    const { counts, rounds } = await scene(simulation);
    await rounds(10);
    expect(counts.writes).toBe(0);
    await simulation.sleep(500);
    expect(counts.writes).toBe(LOGS);
  }));

it("writes each file half a second after its own first deferred bytes", () =>
  run(async (simulation) => {
    const { counts, logs, manager } = await scene(simulation);
    const others = await Promise.all(logs.map((_, index) => createLog(manager, {}, LOGS + index)));
    for (const group of [others, logs, others]) {
      for (const log of group) {
        log.hasOtherReplicas = true;
      }
      await Promise.all(group.map((log) => appendFlushed(log, { values: ["value"] })));
      await simulation.sleep(group === logs ? 100 : 200);
    }
    // The others began 500 ms ago, and the first logs 300 ms ago.
    await simulation.sleep(20);
    expect(counts.writes).toBe(LOGS);
    await simulation.sleep(200);
    expect(counts.writes).toBe(2 * LOGS);
  }));

it("shows deferred records to a reader of the file", () =>
  run(async (simulation) => {
    const { everywhere, rounds, valuesIn } = await scene(simulation);
    await rounds(10);
    expect(await valuesIn()).toEqual(everywhere());
  }));

it.each([false, true])("loses nothing in a crash (power loss: %s)", (powerLoss) =>
  run(async (simulation) => {
    const { counts, everywhere, restart, rounds } = await scene(simulation);
    await rounds(10);
    expect(counts.writes).toBe(0);
    expect(await restart(powerLoss)).toEqual(everywhere());
  }),
);

it("does not bring back deferred records that were truncated", () =>
  run(async (simulation) => {
    const { logs, restart, rounds } = await scene(simulation);
    await rounds(10);
    await Promise.all(logs.map((log) => log.truncateTo(2)));
    await simulation.sleep(1_000);
    expect(await restart(false)).toEqual(logs.map(() => ["value-0", "value-1"]));
  }));

it("defers nothing of a topic that has changed to flush=os", () =>
  run(async (simulation) => {
    const { everywhere, logs, restart, rounds } = await scene(simulation);
    await rounds(3);
    for (const log of logs) {
      log.updateConfig(parseLogConfig({ flush: "os" }));
    }
    await rounds(3);
    expect(await restart(false)).toEqual(everywhere());
  }));

it("defers nothing of a log that is the only replica", () =>
  run(async (simulation) => {
    const { counts, logs, rounds } = await scene(simulation);
    for (const log of logs) {
      log.hasOtherReplicas = false;
    }
    await rounds(10);
    expect(counts.writes).toBe(10 * LOGS);
  }));

it("defers nothing on a disk with little room", () =>
  run(async (simulation) => {
    const { counts, rounds } = await scene(simulation, 2 ** 30);
    await rounds(10);
    expect(counts.writes).toBe(10 * LOGS);
  }));

it("writes into the reserve when the disk fills up at once", () =>
  run(async (simulation) => {
    const { everywhere, logs, node, rounds, valuesIn } = await scene(simulation);
    await rounds(10);
    node.disk.setCapacity(node.disk.usedBytes);
    await simulation.sleep(600);
    expect(logs.map(({ state }) => state)).toEqual(logs.map(() => "online"));
    expect(await valuesIn()).toEqual(everywhere());
  }));

it("stops, and keeps the journal, when even the reserve's space is taken", () =>
  run(async (simulation) => {
    const { everywhere, manager, node, restart, rounds } = await scene(simulation);
    await rounds(10);
    node.disk.setCapacity(0);
    expect((await manager.failed).message).toMatch(/from the commit journal failed.*no space/);
    await manager.close().catch(() => undefined);
    expect(await restart(true)).toEqual(everywhere());
  }));

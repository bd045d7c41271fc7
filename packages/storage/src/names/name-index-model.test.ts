// The index against a plain map: after random histories, and after a crash at every operation.

import type { ServerRuntime } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { expect, it, vi } from "vitest";
import { NamedLog, numbered } from "../testdata/named-log.js";
import { NameTable } from "./name-table.js";

const names = numbered(12);
const TIMEOUT_MS = 240_000;
const SEEDS = 25;

async function randomHistory(simulation: Simulation, hasRoomyTables: boolean): Promise<void> {
  const node = simulation.node("broker");
  const { disk } = node;
  disk.useWindowsRules();
  const below = (end: number) => disk.prng.below(end);
  const tableEntries = () => (hasRoomyTables ? 200 : 1 + below(8));
  const open = () => NamedLog.open(node.runtime(), tableEntries(), { "segment.bytes": "2000" });
  let named = await open();
  let [leaderEpoch, timestamp] = [0, 1_000];
  const anyOffset = () =>
    named.log.logStartOffset + below(named.log.logEndOffset - named.log.logStartOffset + 1);
  const append = (isTold: boolean) => {
    const batch = Array.from({ length: 1 + below(5) }, () => names[below(names.length)]);
    return named.append(batch, {
      leaderEpoch,
      timestamp: timestamp++,
      told: isTold ? batch : undefined,
    });
  };
  const appends = async (isTold: boolean) => {
    for (let left = 1 + below(8); left > 0; left--) {
      await append(isTold);
    }
  };
  const truncate = async () => {
    await named.log.truncateTo(Math.max(anyOffset(), anyOffset()));
    leaderEpoch += below(2);
  };
  const restart = async () => {
    if (below(2) === 0) {
      await named.manager.close();
      expect(disk.openFileCount).toBe(0);
    }
    node.crash({ powerLoss: below(2) === 0 });
    named = await open();
  };
  const damage = () => {
    const files = disk.paths().filter((path) => path.endsWith(".names"));
    const path = files[below(files.length || 1)];
    if (path !== undefined) {
      disk.flipBit(path, below(8 * disk.peek(path).length));
    }
  };
  const earlierRelease = async () => {
    await restart();
    await truncate();
    await appends(false);
  };
  const trim = async () => {
    await named.log.deleteRecordsBefore(anyOffset());
    void named.manager.names.maintain();
  };
  const steps: [number, () => unknown][] = [
    [8, () => appends(true)],
    [4, () => appends(false)],
    [4, () => named.check(names)],
    [4, () => named.check(names, { from: anyOffset(), limit: 1 + below(4) })],
    [4, () => void named.index.follow(anyOffset())],
    [3, () => void named.manager.names.maintain()],
    [3, () => simulation.sleep(below(200))],
    [hasRoomyTables ? 5 : 0, trim],
    [3, truncate],
    [2, restart],
    [2, damage],
    [2, earlierRelease],
    [1, () => named.log.deleteRecordsBefore(Math.min(anyOffset(), anyOffset()))],
    [1, () => below(3) === 0 && named.log.truncateFullyAndStartAt(anyOffset() + below(9))],
  ];
  const weighted = steps.flatMap(([weight, step]) => Array.from({ length: weight }, () => step));
  for (let count = 0; count < 100; count++) {
    await weighted[below(weighted.length)]();
  }
  await named.check(names);
  await named.manager.close();
}

it("equals a map through truncations, crashes, damage and earlier releases", {
  timeout: TIMEOUT_MS,
}, async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const simulation = new Simulation({ seed });
    await simulation.run(() => randomHistory(simulation, false));
  }
});

it("equals a map while its open tables are trimmed", { timeout: TIMEOUT_MS }, async () => {
  const trims = vi.spyOn(NameTable.prototype, "copyFrom");
  for (let seed = 1; seed <= SEEDS; seed++) {
    const simulation = new Simulation({ seed });
    await simulation.run(() => randomHistory(simulation, true));
  }
  expect(trims.mock.calls.length).toBeGreaterThan(SEEDS);
});

/** Stores and merges runs, cuts a merged run, writes other names at its offsets, and trims the front. */
async function workload(runtime: ServerRuntime): Promise<void> {
  const named = await NamedLog.open(runtime);
  for (const round of [0, 1]) {
    for (let batch = 0; batch < 5; batch++) {
      await named.append(numbered(4, batch + 3 * round), { timestamp: 1_000 + round });
      await named.settle();
    }
    await (round === 0 ? named.log.truncateTo(8) : named.log.deleteRecordsBefore(25));
  }
  await named.settle();
  await named.manager.close();
}

it.each([true, false])(
  "equals a map after a crash at every operation (power loss: %s)",
  { timeout: TIMEOUT_MS },
  async (powerLoss) => {
    const crashedAt = new Set<string>();
    for (let at = 0, hasCrashed = true; hasCrashed; at++) {
      const simulation = new Simulation({ seed: 1 });
      const node = simulation.node("broker");
      await simulation.run(async () => {
        let stop = () => {};
        const crashed = new Promise<boolean>((resolve) => {
          stop = node.disk.onOperation(({ index, kind, path }) => {
            if (index === at) {
              crashedAt.add(path.includes(".names") ? kind : "other");
              node.crash({ powerLoss });
              resolve(true);
            }
          });
        });
        hasCrashed = await Promise.race([workload(node.runtime()).then(() => false), crashed]);
        stop();
        const named = await NamedLog.open(node.runtime());
        // The offsets of a file that the crash has left get other records first.
        await named.append(names, { timestamp: 2_000 });
        await named.check(names);
        await named.manager.close();
        expect(node.disk.paths().filter((path) => path.endsWith(".names.tmp"))).toEqual([]);
      });
    }
    expect([...crashedAt]).toEqual(
      expect.arrayContaining(["create", "write", "sync", "rename", "removeFile"]),
    );
  },
);

// The journal's older file has records that were truncated since, and only the newer file says so.
// No crash during the removal of the two may leave the older one alone.

import { Simulation } from "@millrace/simulation";
import { afterEach, describe, expect, it, vi } from "vitest";
import { LogWriter } from "../append/log-writer.js";
import { appendFlushed, createLog, openManager, valuesOf } from "../testdata/harness.js";
import { JOURNAL_FILES, JOURNAL_HEADER_BYTES } from "./commit-journal-format.js";

type Node = ReturnType<Simulation["node"]>;
type Operation = Parameters<Parameters<Node["disk"]["onOperation"]>[0]>[0];

const config = { syncsAtOnceMax: 1, journalBytes: 8_000 };
const isJournal = (path: string): boolean => JOURNAL_FILES.some((name) => path.endsWith(name));
const isRemoval = ({ kind, path }: Operation): boolean => kind === "removeFile" && isJournal(path);
const isHeader = ({ kind, path, bytes }: Operation): boolean =>
  kind === "write" && isJournal(path) && bytes === JOURNAL_HEADER_BYTES;

afterEach(() => {
  vi.restoreAllMocks();
});

/** Replaces all records of a log while file `older` is recycled. Returns what lets the recycling go on. */
async function truncateWhileRecycling(node: Node, older: number): Promise<() => void> {
  const manager = await openManager({ runtime: node.runtime(), config });
  const logs = [await createLog(manager, {}, 0), await createLog(manager, {}, 1)];
  let resume = (): void => undefined;
  const held = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const landEpochs = vi.spyOn(LogWriter.prototype, "landEpochs");
  for (let turn = 0; turn <= older; turn++) {
    landEpochs.mockClear();
    if (turn === older) {
      landEpochs.mockReturnValue(held);
    }
    while (landEpochs.mock.calls.length === 0) {
      await Promise.all(logs.map((log) => appendFlushed(log, { values: ["old"] })));
    }
  }
  landEpochs.mockRestore();
  const { logEndOffset } = logs[0];
  await logs[0].truncateTo(0);
  while (logs[0].logEndOffset < logEndOffset) {
    await appendFlushed(logs[0], { values: ["new"] });
  }
  return resume;
}

/** Crashes the node `after` disk operations past the first one that matches. */
function crashAt(
  node: Node,
  matches: (operation: Operation) => boolean,
  { after, powerLoss }: { after: number; powerLoss: boolean },
): Promise<void> {
  let at: number | undefined;
  return new Promise((resolve) => {
    const stop = node.disk.onOperation((operation) => {
      at ??= matches(operation) ? operation.index + after : undefined;
      if (operation.index === at) {
        stop();
        node.crash({ powerLoss, model: "sectors" });
        resolve();
      }
    });
  });
}

describe.each([0, 1])("a start that removes the journal, whose older file is %i", (older) => {
  it.each([
    { crash: "a kill", powerLoss: false, isHeaderUnsynced: false },
    { crash: "a power cut", powerLoss: true, isHeaderUnsynced: false },
    { crash: "a power cut that undoes a new header", powerLoss: true, isHeaderUnsynced: true },
  ])("brings no truncated record back after $crash", async ({ powerLoss, isHeaderUnsynced }) => {
    // The removal has four operations, and the seed decides what a power cut leaves of them.
    for (let seed = 1; seed <= (powerLoss ? 40 : 4); seed++) {
      const simulation = new Simulation({ seed });
      const node = simulation.node("broker");
      await simulation.run(async () => {
        const resume = await truncateWhileRecycling(node, older);
        if (isHeaderUnsynced) {
          const killed = crashAt(node, isHeader, { after: 1, powerLoss: false });
          resume();
          await killed;
        } else {
          node.crash();
        }
        const crashed = crashAt(node, isRemoval, { after: seed % 4, powerLoss });
        void openManager({ runtime: node.runtime(), config });
        await crashed;

        const manager = await openManager({ runtime: node.runtime(), config });
        const log = manager.getLog("events", 0);
        expect(log.damage).toBeUndefined();
        expect(log.logEndOffset).toBe(manager.getLog("events", 1).logEndOffset);
        expect(new Set((await valuesOf(log)).values()), `seed ${seed}`).toEqual(new Set(["new"]));
        await manager.close();
      });
    }
  });
});

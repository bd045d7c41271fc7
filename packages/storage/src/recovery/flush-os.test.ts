import { type SimNode, Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { type Finding, type Log, parseLogConfig, repairLog, verifyDirectory } from "../index.js";
import { appendFlushed, createLog, openManager, valuesOf } from "../testdata/harness.js";

// With `flush=os` nobody waits for a sync, so a power cut may lose some of the newest writes and keep those behind them.

const LOG = "/data/events-0/00000000000000000000.log";
const os = { flush: "os" };
const sync = parseLogConfig({ flush: "sync" });

/** Runs `work` on a broker of its own. */
async function onBroker(work: (node: SimNode) => Promise<void>, seed = 1): Promise<void> {
  const simulation = new Simulation({ seed });
  await simulation.run(() => work(simulation.node("broker")));
}

async function write(log: Log, count: number): Promise<void> {
  for (let index = 0; index < count; index++) {
    await appendFlushed(log, { values: [`value-${log.logEndOffset}`] });
  }
}

/** Zeros where the record was: one write of several did not reach the disk. */
function lose(node: SimNode, offset: number, count: number): void {
  const batchBytes = node.disk.peek(LOG).length / count;
  const place = { position: offset * batchBytes, length: batchBytes };
  node.disk.corrupt(LOG, { ...place, kind: "zeros" });
}

async function reopen(node: SimNode): Promise<Log> {
  const log = (await openManager({ runtime: node.runtime() })).getLog("events", 0);
  return log ?? Promise.reject(new Error("the log is gone"));
}

async function afterStart(node: SimNode): Promise<[state: string, end: number]> {
  const { logEndOffset, state } = await reopen(node);
  return [state, logEndOffset];
}

async function findings(node: SimNode): Promise<Finding["severity"][]> {
  const found: Finding["severity"][] = [];
  for await (const item of verifyDirectory(node.runtime(), { path: "/data" })) {
    if (item.kind === "finding") {
      found.push(item.finding.severity);
    }
  }
  return found;
}

describe("a log with flush=os, after a power cut", () => {
  it("is undamaged and holds the first of its records, whichever writes were lost", async () => {
    let ends = 0;
    for (let seed = 0; seed < 50; seed++) {
      await onBroker(async (node) => {
        const log = await createLog(await openManager({ runtime: node.runtime() }), os);
        await write(log, 10);
        node.crash({ powerLoss: true, model: "writes" });
        const again = await reopen(node);
        expect(again.damage).toBeUndefined();
        const values = [...(await valuesOf(again)).values()];
        expect(values).toEqual(values.map((_, offset) => `value-${offset}`));
        expect(await appendFlushed(again, { values: ["next"] })).toBe(values.length);
        ends += values.length;
      }, seed);
    }
    expect(ends).toBeGreaterThan(0);
  });

  it("keeps what was synced before the topic changed, and is damaged where that is", async () => {
    for (const [lost, state, end] of [
      [5, "online", 5],
      [2, "quarantined", 8],
    ] as const) {
      await onBroker(async (node) => {
        const log = await createLog(await openManager({ runtime: node.runtime() }));
        await write(log, 4);
        log.updateConfig(parseLogConfig(os));
        await write(log, 4);
        node.crash();
        lose(node, lost, 8);
        expect(await afterStart(node)).toEqual([state, end]);
      });
    }
  });

  it("is judged as any other from the first record on that waits for a sync again", async () => {
    await onBroker(async (node) => {
      const log = await createLog(await openManager({ runtime: node.runtime() }), os);
      await write(log, 4);
      log.updateConfig(sync);
      await write(log, 4);
      node.crash();
      lose(node, 2, 8);
      expect(await afterStart(node)).toEqual(["quarantined", 8]);
    });
  });

  it("loses nothing that was fsynced, and is never damaged, while the topic changes back and forth", async () => {
    for (let seed = 0; seed < 150; seed++) {
      await onBroker(async (node) => {
        let synced = 0;
        const crashed = new Promise<void>((resolve) => {
          node.disk.onOperation(({ index }) => {
            if (index === 30 + seed) {
              node.crash({ powerLoss: true, model: "writes" });
              resolve();
            }
          });
        });
        const working = async (): Promise<void> => {
          const log = await createLog(await openManager({ runtime: node.runtime() }));
          for (let round = 0; ; round++) {
            log.updateConfig(round % 2 === 0 ? parseLogConfig(os) : sync);
            for (let index = 0; index < 3; index++) {
              const offset = await appendFlushed(log, { values: [`value-${log.logEndOffset}`] });
              synced = (await log.whenFlushed(offset)) ? offset + 1 : synced;
            }
          }
        };
        await Promise.race([crashed, working()]);
        const again = await reopen(node);
        expect([seed, again.damage]).toEqual([seed, undefined]);
        expect(again.logEndOffset).toBeGreaterThanOrEqual(synced);
      }, seed);
    }
  });

  it("is damaged by a bad batch when nobody knows any more what was synced", async () => {
    await onBroker(async (node) => {
      await write(await createLog(await openManager({ runtime: node.runtime() }), os), 4);
      node.crash();
      lose(node, 2, 4);
      await node.runtime().fileSystem.removeFile("/data/recovery-point-offset-checkpoint");
      expect(await afterStart(node)).toEqual(["quarantined", 4]);
    });
  });

  it("has a torn tail for verify, and nothing to do for repair", async () => {
    await onBroker(async (node) => {
      await write(await createLog(await openManager({ runtime: node.runtime() }), os), 4);
      node.crash();
      lose(node, 2, 4);
      expect(await findings(node)).toEqual(["torn"]);
      const partition = { path: "/data", topic: "events", partition: 0 };
      const report = await repairLog({ ...partition, runtime: node.runtime(), apply: false });
      expect(report).toMatchObject({ ranges: [], lostOffsets: 0, quarantine: undefined });
      expect(await afterStart(node)).toEqual(["online", 2]);
    });
  });
});

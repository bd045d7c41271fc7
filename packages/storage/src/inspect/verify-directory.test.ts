import { computeBatchCrc } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import {
  type Finding,
  type LogManager,
  StateSnapshots,
  type VerifiedLog,
  verifyDirectory,
} from "../index.js";
import { decodeIndexState, encodeIndexState, type IndexState } from "../segment/index-state.js";
import { loadEpochs } from "../state/epoch-checkpoint.js";
import { appendFlushed, batchOf, createLog, openManager } from "../testdata/harness.js";

const LOGS = 3;
const ROUNDS = 6;
const RECORDS = LOGS * ROUNDS;

async function verified(runtime: ServerRuntime, path = "/data") {
  const findings: Finding[] = [];
  const logs: VerifiedLog[] = [];
  for await (const item of verifyDirectory(runtime, { path })) {
    if (item.kind === "finding") {
      findings.push(item.finding);
    } else {
      logs.push(item.log);
    }
  }
  return { findings, logs, records: logs.reduce((sum, { records }) => sum + records, 0) };
}

type SimulatedNode = ReturnType<typeof createSimRuntime>["node"];

/** Three logs share the commit journal, from their second batch on. */
async function fillThroughTheJournal(node: SimulatedNode): Promise<LogManager> {
  const manager = await openManager({ runtime: node.runtime(), config: { syncsAtOnceMax: 1 } });
  const logs = await Promise.all(
    Array.from({ length: LOGS }, (_, partition) => createLog(manager, {}, partition)),
  );
  for (let round = 0; round < ROUNDS; round++) {
    await Promise.all(logs.map((log) => appendFlushed(log, { values: [`value-${round}`] })));
  }
  return manager;
}

/** Of what went through the journal next to nothing is anywhere else, as a power cut may leave it. */
async function crashedBehindTheJournal(node: SimulatedNode): Promise<void> {
  await fillThroughTheJournal(node);
  node.crash();
  const batchBytes = batchOf({ values: ["value-0"] }).length;
  for (const path of node.disk.paths().filter((one) => one.endsWith(".log"))) {
    node.disk.replaceContent(path, node.disk.peek(path).slice(0, 1.5 * batchBytes));
  }
}

describe("verifyDirectory", () => {
  it("passes over a directory whose creation was interrupted, as a start does", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      await createLog(manager);
      await manager.close();
      await node.runtime().fileSystem.createDirectory("/data/events-1");
      node.disk.plant("/data/events-2/partition.metadata.tmp", new Uint8Array(3));
      const { findings, logs } = await verified(node.runtime());
      expect(findings).toEqual([]);
      expect(logs.map(({ directory }) => directory)).toEqual(["events-0"]);
    });
  });

  it("finds damage in a copy whose name could be a partition's", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      await appendFlushed(await createLog(manager), { values: ["value"] });
      await manager.close();
      for (const path of node.disk.paths()) {
        const content = node.disk.peek(path);
        content[70] = (content[70] ?? 0) ^ 1;
        node.disk.plant(path.replace("/data/", "/backup-2026/"), content);
      }
      const { findings, logs } = await verified(node.runtime(), "/backup-2026");
      expect(logs.map(({ directory }) => directory)).toEqual(["events-0"]);
      expect(findings.map(({ severity }) => severity)).toContain("damage");
    });
  });

  it("says nothing of segments before the log start, some of which a power cut brings back", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const log = await createLog(manager, { "segment.bytes": "200" });
      for (let index = 0; index < 10; index++) {
        await appendFlushed(log, { values: [`value-${index}`] });
      }
      await manager.close();
      const kept = node.disk.peek("/data/events-0/00000000000000000000.log");

      const again = await openManager({ runtime: node.runtime() });
      await again.getLog("events", 0)?.deleteRecordsBefore(8);
      await again.close();
      node.disk.plant("/data/events-0/00000000000000000000.log", kept);

      expect((await verified(node.runtime())).findings).toEqual([]);
    });
  });

  it("asks for a start first where the commit journal holds what a log lacks", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      await crashedBehindTheJournal(node);
      const { findings, records } = await verified(node.runtime());
      expect(findings.map(({ severity }) => severity)).toEqual(["hint", "hint", "hint"]);
      expect(findings[0]?.problem).toMatch(/commit journal.*start it once/);
      expect(records).toBeLessThan(RECORDS);
      await (await openManager({ runtime: node.runtime() })).close();
      expect(await verified(node.runtime())).toMatchObject({ findings: [], records: RECORDS });
    });
  });

  it("knows the leader epochs that only the commit journal was told", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await fillThroughTheJournal(node);
      await Promise.all(
        manager.logs().map(async (log) => {
          log.append(batchOf({ values: ["of another leader"] }), { leaderEpoch: 7 });
          await log.whenFlushed(log.logEndOffset - 1);
        }),
      );
      expect((await loadEpochs(node.runtime().fileSystem, "/data/events-0"))?.entries).toEqual([]);
      const all = { findings: [], records: RECORDS + LOGS };
      expect(await verified(node.runtime())).toMatchObject(all);
      node.crash({ powerLoss: false });
      expect(await verified(node.runtime())).toMatchObject(all);
    });
  });

  it("says nothing against a running broker, whatever that does meanwhile", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const runtime = node.runtime();
      const manager = await openManager({ runtime, config: { syncsAtOnceMax: 1 } });
      const entries = { "segment.bytes": "2000", "file.delete.delay.ms": "0" };
      let isOver = false;
      const writing = [0, 1, 2].map(async (partition) => {
        while (!isOver) {
          const log = await createLog(manager, entries, partition);
          for (let index = 0; index < 50; index++) {
            await appendFlushed(log, { values: ["x".repeat(100 + index)] });
          }
          await log.deleteRecordsBefore(log.flushedOffset - 20);
          if (partition === 2) {
            await manager.deleteLog(log);
          }
        }
      });
      let bytes = 0;
      for (let round = 0; round < 10; round++) {
        const { findings, logs } = await verified(runtime);
        expect(findings).toEqual([]);
        bytes += logs.reduce((sum, log) => sum + log.sizeBytes, 0);
      }
      expect(bytes).toBeGreaterThan(20_000);
      isOver = true;
      await Promise.all(writing);
      await manager.close();
    });
  });

  it("finds records that do not fit their batch, though its CRC is right", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const log = await createLog(manager);
      await appendFlushed(log, { values: ["a", "b", "c"] });
      await manager.close();
      const path = "/data/events-0/00000000000000000000.log";
      const lying = node.disk.peek(path);
      const view = new DataView(lying.buffer, lying.byteOffset);
      view.setInt32(57, 2);
      view.setUint32(17, computeBatchCrc(lying, 0, node.runtime().compute));
      node.disk.plant(path, lying);
      const { findings } = await verified(node.runtime());
      expect(findings).toMatchObject([{ severity: "damage", path, position: 0, offset: 0 }]);
      expect(findings[0]?.problem).toContain("its records cannot be read");
    });
  });

  it.each(["index", "timeindex"])(
    "finds an .%s file that is believed and wrong",
    async (suffix) => {
      const { simulation, node } = createSimRuntime();
      await simulation.run(async () => {
        const runtime = node.runtime();
        const manager = await openManager({ runtime });
        const log = await createLog(manager, {
          "segment.bytes": "600",
          "index.interval.bytes": "0",
        });
        for (let index = 0; index < 10; index++) {
          await appendFlushed(log, { values: [`value-${index}`], timestamp: 1_000 + index });
        }
        await manager.close();
        const name = "/data/events-0/00000000000000000000";
        // The first entry's position, or its timestamp.
        const bytes = node.disk.peek(`${name}.${suffix}`);
        bytes[7] = (bytes[7] ?? 0) ^ 1;
        node.disk.plant(`${name}.${suffix}`, bytes);
        expect((await verified(runtime)).findings).toMatchObject([
          { severity: "hint", path: name },
        ]);
        // As a fault in a program would leave it, with the checksum of what it wrote.
        const state = decodeIndexState(node.disk.peek(`${name}.index-state`), runtime.compute);
        const crc = runtime.compute.crc32c(node.disk.peek(`${name}.${suffix}`));
        const wrong = suffix === "index" ? { offsetCrc: crc } : { timeCrc: crc };
        const believed = encodeIndexState({ ...(state as IndexState), ...wrong }, runtime.compute);
        node.disk.plant(`${name}.index-state`, believed);
        const { findings } = await verified(runtime);
        expect(findings).toMatchObject([{ severity: "damage", path: name }]);
        expect(findings[0]?.problem).toMatch(/an index is wrong: (no batch begins|it says)/);
      });
    },
  );

  it("looks at snapshots: of a state machine from end to end, of producers by their checksums", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const runtime = node.runtime();
      const manager = await openManager({ runtime });
      const log = await createLog(manager);
      await appendFlushed(log, { values: ["a"], producerId: 7, baseSequence: 0 });
      const snapshots = new StateSnapshots({ runtime, directory: log.directory });
      for (const endOffset of [1, 2]) {
        const record = { key: null, value: new Uint8Array([endOffset]) };
        await snapshots.write({ endOffset, epoch: 0 }, { timestampMs: 1, records: [record] });
      }
      await manager.close();
      expect((await verified(runtime)).findings).toEqual([]);
      const paths = node.disk.paths().filter((path) => /\.(snapshot|producer-state)$/.test(path));
      expect(paths).toHaveLength(2);
      for (const path of paths) {
        node.disk.flipBit(path, 8 * 9);
      }
      const states = node.disk.paths().filter((path) => path.endsWith(".checkpoint"));
      expect(states).toHaveLength(2);
      node.disk.flipBit(states[0] ?? "", 8 * 100);
      const { findings } = await verified(runtime);
      expect(findings.map(({ path, severity }) => [path, severity]).sort()).toEqual(
        [states[0] ?? "", ...paths].map((path) => [path, "hint"]).sort(),
      );
      // Without any that is whole the state is lost.
      node.disk.flipBit(states[1] ?? "", 8 * 100);
      expect((await verified(runtime)).findings.map(({ severity }) => severity).sort()).toEqual([
        "damage",
        "damage",
        "hint",
        "hint",
      ]);
    });
  });
});

import { batchHeaders } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { expect, it, vi } from "vitest";
import { replaceFile } from "../files/files.js";
import { decodeRemovalCheckpoint } from "../files/text-checkpoints.js";
import { createLog, openManager } from "../testdata/harness.js";
import { batchFor, nextEntry } from "../testdata/transactional-log.js";

const RETENTION_MS = 1_000;
const config = { "cleanup.policy": "compact", "delete.retention.ms": String(RETENTION_MS) };

/** A log whose first marker, at offset 1, loses its record to the one at offset 2. */
function simulate(test: (scene) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const node = simulation.node("broker");
  return simulation.run(async () => {
    const warn = vi.fn();
    const logger = { ...silentLogger, warn, child: () => logger };
    const runtime = { ...node.runtime(), logger };
    const manager = await openManager({ runtime });
    const log = await createLog(manager, config);
    const entries = [];
    for (const value of ["old", "new"]) {
      for (const what of [{ kind: "record", key: "a", value }, { kind: "commit" }] as const) {
        const entry = nextEntry(entries, 0, what);
        log.append(batchFor(entries, entry), { leaderEpoch: 0 });
        entries.push(entry);
      }
    }
    await log.whenFlushed(3);
    await log.rollSegment();
    const clean = (nowMs: number, cleanedTo?: number) =>
      manager.cleaner.clean({
        nowMs,
        otherReplicasOf:
          cleanedTo === undefined ? undefined : () => ({ cleanedTo, requestedOffset: 0 }),
      });
    const markers = async () => {
      const { chunks } = await log.read({ offset: 0, maxBytes: 10_000, minOneBatch: true });
      const headers = Array.from(batchHeaders(Buffer.concat(chunks)), ({ header }) => header);
      return headers.filter(({ isControl }) => isControl).map(({ baseOffset }) => baseOffset);
    };
    const overdue = (nowMs: number) => manager.cleaner.overdueOffset(log, nowMs);
    const file = () =>
      new TextDecoder().decode(node.disk.peek(`${log.directory}/tombstone-removal-checkpoint`));
    const name = "tombstone-removal-checkpoint";
    const save = (content: string) =>
      replaceFile(runtime.fileSystem, { directory: log.directory, name, content });
    await test({ clean, file, markers, overdue, save, warn });
    await manager.close();
  });
}

it("keeps a marker until no replica has a record of its transaction", () =>
  simulate(async ({ clean, markers, overdue }) => {
    // The other replica has cleaned past the marker, but has not seen the newer record.
    await clean(10_000, 2);
    expect([overdue(10_999), overdue(11_000)]).toEqual([0, 4]);
    expect(await clean(50_000, 2)).toEqual([]);
    await clean(60_000, 4);
    await clean(60_000 + RETENTION_MS - 1, 4);
    expect(await markers()).toEqual([1, 3]);
    await clean(60_000 + RETENTION_MS, 4);
    expect(await markers()).toEqual([3]);
  }));

it("asks the other replicas soon for a log that an earlier release has cleaned", () =>
  simulate(async ({ clean, markers, overdue }) => {
    await clean(10_000);
    await clean(20_000, 0);
    expect([overdue(20_000), overdue(20_000 + RETENTION_MS / 8)]).toEqual([0, 4]);
    expect(await markers()).toEqual([1, 3]);
  }));

it("stores its schedule as text, and notices damage", () =>
  simulate(async ({ clean, file }) => {
    await clean(10_000, 4);
    expect(file().trimEnd()).toBe("0\n1\n4 11000 10000");
    expect(decodeRemovalCheckpoint(file())).toHaveLength(1);
    expect(decodeRemovalCheckpoint(file().replace("11000", "10000"))).toBeUndefined();
  }));

it.each([
  ["without its checksum", "0\n1\n4 11000 1\n"],
  ["with other line ends", "0\r\n1\r\n4 11000 1\r\n"],
  ["that is empty", ""],
])("warns of a file %s, and begins the wait again", (_, content) =>
  simulate(async ({ clean, file, markers, save, warn }) => {
    await clean(10_000);
    await save(content);
    await clean(20_000, 4);
    expect(await markers()).toEqual([1, 3]);
    expect(warn).toHaveBeenCalledOnce();
    expect(decodeRemovalCheckpoint(file())).toHaveLength(1);
    await clean(20_000 + RETENTION_MS, 4);
    expect(await markers()).toEqual([3]);
  }),
);

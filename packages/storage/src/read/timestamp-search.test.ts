import { randomBytes } from "node:crypto";
import { batchHeaders, patchMaxTimestamp, RecordBatchBuilder, readBatch } from "@millrace/protocol";
import {
  type CompressionCodec,
  type Compute,
  type ServerRuntime,
  withBudgets,
} from "@millrace/runtime";
import { createSimRuntime } from "@millrace/simulation";
import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import type { Log } from "../log/log.js";
import { parseLogConfig } from "../log-config.js";
import type { LogManager } from "../log-manager.js";
import type { TimestampOffset } from "../log-types.js";
import { TimeIndex } from "../segment/time-index.js";
import { createLog, openManager, readAll } from "../testdata/harness.js";
import { altered } from "../testdata/keyed-log.js";

const CONFIG = { "segment.bytes": "700", "index.interval.bytes": "150", "retention.bytes": "2500" };
const TIMESTAMP_MAX = 60;
const ARRIVAL_MS = 1_000_000;

type Step =
  | {
      readonly kind: "append";
      readonly timestamps: readonly number[];
      readonly codec: string;
      readonly isLate: boolean;
    }
  | { readonly kind: "deleteRecords" | "truncate"; readonly share: number }
  | { readonly kind: "retention" | "restart" | "kill" | "loseIndexes" | "switchType" };

const steps = fc.array(
  fc.oneof(
    {
      weight: 12,
      arbitrary: fc.record({
        kind: fc.constant("append" as const),
        timestamps: fc.array(fc.nat(TIMESTAMP_MAX), { minLength: 1, maxLength: 6 }),
        codec: fc.constantFrom("none", "none", "gzip", "snappy", "lz4", "zstd"),
        isLate: fc.boolean(),
      }),
    },
    {
      weight: 2,
      arbitrary: fc.record({
        kind: fc.constantFrom("deleteRecords" as const, "truncate" as const),
        share: fc.double({ min: 0, max: 1, noNaN: true }),
      }),
    },
    {
      weight: 3,
      arbitrary: fc.record({
        kind: fc.constantFrom(
          "retention" as const,
          "restart" as const,
          "kill" as const,
          "loseIndexes" as const,
          "switchType" as const,
        ),
      }),
    },
  ),
  { minLength: 10, maxLength: 50 },
);

async function compressed(
  { timestamps, codec }: { timestamps: readonly number[]; codec: string },
  compute: Compute,
): Promise<Uint8Array> {
  const builder = new RecordBatchBuilder();
  for (const timestamp of timestamps) {
    builder.append({ key: null, value: "value ".repeat(timestamp % 9), timestamp });
  }
  return await builder.buildCompressed({ compute, codec: codec as CompressionCodec });
}

/** Every record there is, by decoding the whole log. */
async function scan(log: Log, compute: Compute): Promise<TimestampOffset[]> {
  const bytes = await readAll(log);
  const found: TimestampOffset[] = [];
  for (const { position, header } of batchHeaders(bytes)) {
    const whole = bytes.subarray(position, position + header.sizeBytes);
    const options = { compute, maxDecompressedBytes: 1_000_000 };
    for (const { offset, timestamp } of await readBatch(whole, 0, options)) {
      if (offset >= log.logStartOffset) {
        found.push({ offset, timestamp });
      }
    }
  }
  return found;
}

type Search = (log: Log, timestamp: number) => Promise<TimestampOffset | undefined>;

const engine: Search = (log, timestamp) => log.offsetForTimestamp(timestamp);

/** Each timestamp near one that is there, and the ends. */
async function check(log: Log, compute: Compute, search: Search): Promise<void> {
  const records = await scan(log, compute);
  const wanted = new Set([0, TIMESTAMP_MAX + 1, Number.MAX_SAFE_INTEGER]);
  for (const { timestamp } of records) {
    wanted.add(timestamp).add(timestamp + 1);
  }
  for (const timestamp of wanted) {
    const expected = records.find((record) => record.timestamp >= timestamp);
    expect(await search(log, timestamp), `timestamp ${timestamp}`).toEqual(expected);
  }
  const largest = Math.max(...records.map(({ timestamp }) => timestamp));
  const expected = records.find(({ timestamp }) => timestamp === largest);
  expect(await log.maxTimestampOffset()).toEqual(expected);
}

async function runSteps(plan: readonly Step[], search: Search): Promise<void> {
  const { simulation, node, runtime } = createSimRuntime();
  await simulation.run(async () => {
    let type = "CreateTime";
    let leaderEpoch = 0;
    let alive: ServerRuntime = runtime;
    const open = async (): Promise<{ manager: LogManager; log: Log }> => {
      const manager = await openManager({ runtime: alive, config: { tailCacheBytes: 500 } });
      const log = await createLog(manager, { ...CONFIG, "message.timestamp.type": type });
      log.updateConfig(parseLogConfig({ ...CONFIG, "message.timestamp.type": type }));
      return { manager, log };
    };
    let { manager, log } = await open();
    for (const step of plan) {
      switch (step.kind) {
        case "append": {
          const batch = await compressed(step, alive.compute);
          if (step.isLate) {
            patchMaxTimestamp(batch, 0, { maxTimestamp: ARRIVAL_MS, compute: alive.compute });
          }
          const outcome = log.append(batch, { leaderEpoch });
          expect(outcome.ok).toBe(true);
          await log.whenFlushed(log.logEndOffset - 1);
          break;
        }
        case "deleteRecords": {
          const span = log.flushedOffset - log.logStartOffset;
          await log.deleteRecordsBefore(log.logStartOffset + Math.floor(step.share * span));
          break;
        }
        case "truncate": {
          const span = log.logEndOffset - log.logStartOffset;
          await log.truncateTo(log.logStartOffset + Math.floor(step.share * span));
          leaderEpoch += 1;
          break;
        }
        case "retention":
          await log.applyRetention(0);
          break;
        case "switchType":
          type = type === "CreateTime" ? "LogAppendTime" : "CreateTime";
          log.updateConfig(parseLogConfig({ ...CONFIG, "message.timestamp.type": type }));
          break;
        case "restart":
          await manager.close();
          ({ manager, log } = await open());
          break;
        case "kill":
          node.crash();
          alive = node.runtime();
          ({ manager, log } = await open());
          break;
        case "loseIndexes":
          await manager.close();
          for (const path of node.disk.paths()) {
            if (/\.(index|timeindex|index-state)$/.test(path)) {
              node.disk.loseFile(path);
            }
          }
          ({ manager, log } = await open());
          break;
      }
      await check(log, alive.compute, search);
    }
    await manager.close();
  });
}

describe("finding records by timestamp", () => {
  it("finds what a linear scan finds, whatever happened to the log", async () => {
    await fc.assert(
      fc.property(steps, (plan) => runSteps(plan, engine)),
      { numRuns: 60 },
    );
  });

  it("does so too with a mark of the records' own times on every batch", () =>
    withBudgets(
      ({ defaultLimit, name }) => (name === "log.record.times.bytes" ? 30 : defaultLimit),
      () =>
        fc.assert(
          fc.asyncProperty(steps, (plan) => runSteps(plan, engine)),
          { numRuns: 150 },
        ),
    ));

  it.each(["none", "zstd"])(
    "reads little of an import, also after a restart (%s)",
    async (codec) => {
      const { simulation, node, runtime } = createSimRuntime();
      await simulation.run(async () => {
        const { compute, fileSystem } = runtime;
        let manager = await openManager({ runtime });
        let log = await createLog(manager, {});
        for (let timestamp = 0; timestamp < 200; timestamp++) {
          const builder = new RecordBatchBuilder();
          builder.append({ key: null, value: randomBytes(60_000), timestamp });
          const batch = await builder.buildCompressed({ compute, codec });
          patchMaxTimestamp(batch, 0, { maxTimestamp: ARRIVAL_MS, compute });
          log.append(batch, { leaderEpoch: 0 });
          await log.whenFlushed(timestamp);
        }
        let readBytes = 0;
        const open = fileSystem.open.bind(fileSystem);
        using _ = vi.spyOn(fileSystem, "open").mockImplementation(async (...parameters) => {
          const file = await open(...parameters);
          const read = file.read.bind(file);
          file.read = (target, position) => {
            readBytes += target.length;
            return read(target, position);
          };
          return file;
        });
        const megabytesOfSearch = async (change = () => {}) => {
          await manager.close();
          change();
          manager = await openManager({ runtime });
          log = await createLog(manager, {});
          readBytes = 0;
          expect(await log.offsetForTimestamp(150)).toEqual({ offset: 150, timestamp: 150 });
          expect(await log.maxTimestampOffset()).toEqual({ offset: 199, timestamp: 199 });
          return readBytes / 2 ** 20;
        };
        expect(await megabytesOfSearch()).toBeLessThan(4);
        const hint = node.disk.paths().find((path) => path.endsWith(".record-times"));
        expect(await megabytesOfSearch(() => node.disk.loseFile(hint))).toBeGreaterThan(11);
        expect(await megabytesOfSearch()).toBeLessThan(4);
        await manager.close();
      });
    },
  );

  it("would be caught taking the batch's first record for the one that is wanted", async () => {
    const firstOfBatch: Search = async (log, timestamp) => {
      const found = await engine(log, timestamp);
      const options = { maxBytes: 1, endOffset: log.logEndOffset, minOneBatch: true };
      const slice = found && (await log.read({ ...options, offset: found.offset }));
      const [header] =
        slice === undefined ? [] : [...batchHeaders(slice.chunks[0] ?? new Uint8Array(0))];
      const first = Math.max(header?.header.baseOffset ?? 0, log.logStartOffset);
      return found && { ...found, offset: first };
    };
    await expect(
      fc.assert(fc.property(steps, (plan) => runSteps(plan, firstOfBatch))),
    ).rejects.toThrow("Property failed");
  });

  it("would be caught trusting the time index for more than it says", async () => {
    const { lookup } = TimeIndex.prototype;
    const planted = vi.spyOn(TimeIndex.prototype, "lookup").mockImplementation(function (
      this: TimeIndex,
      timestamp: number,
    ) {
      return lookup.call(this, timestamp + 10);
    });
    try {
      await expect(fc.assert(fc.property(steps, (plan) => runSteps(plan, engine)))).rejects.toThrow(
        "Property failed",
      );
      expect(planted).toHaveBeenCalled();
    } finally {
      planted.mockRestore();
    }
  });

  it("goes past batches that a client compressed badly, and names their first offset", async () => {
    const { simulation, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const { compute } = runtime;
      const manager = await openManager({ runtime });
      const log = await createLog(manager, CONFIG);
      const batchAt = (timestamp: number) =>
        compressed({ timestamps: [timestamp, timestamp], codec: "gzip" }, compute);
      const batches = [
        await batchAt(10),
        altered(await batchAt(20), (batch) => batch.fill(0, 61), compute),
        await batchAt(30),
      ];
      for (const batch of batches) {
        const outcome = log.append(batch, { leaderEpoch: 0 });
        await log.whenFlushed(outcome.ok ? outcome.lastOffset : -1);
      }
      expect(await log.offsetForTimestamp(5)).toEqual({ offset: 0, timestamp: 10 });
      expect(await log.offsetForTimestamp(15)).toEqual({ offset: 2, timestamp: 20 });
      expect(await log.offsetForTimestamp(25)).toEqual({ offset: 4, timestamp: 30 });
      expect(await log.maxTimestampOffset()).toEqual({ offset: 4, timestamp: 30 });
      await manager.close();
    });
  });

  it("ends the search for the largest time if a header understates its records", async () => {
    const { simulation, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const { compute } = runtime;
      const manager = await openManager({ runtime });
      const log = await createLog(manager, CONFIG);
      for (const [timestamp, maxTimestamp] of [
        [50, 20],
        [10, ARRIVAL_MS],
      ] as const) {
        const batch = await compressed({ timestamps: [timestamp], codec: "gzip" }, compute);
        patchMaxTimestamp(batch, 0, { maxTimestamp, compute });
        const outcome = log.append(batch, { leaderEpoch: 0 });
        await log.whenFlushed(outcome.ok ? outcome.lastOffset : -1);
      }
      const { lookup } = TimeIndex.prototype;
      const searches = vi.spyOn(TimeIndex.prototype, "lookup").mockImplementation(function (
        this: TimeIndex,
        timestamp: number,
      ) {
        expect(searches.mock.calls.length).toBeLessThan(10);
        return lookup.call(this, timestamp);
      });
      try {
        expect(await log.maxTimestampOffset()).toEqual({ offset: 0, timestamp: 50 });
      } finally {
        searches.mockRestore();
      }
      await manager.close();
    });
  });
});

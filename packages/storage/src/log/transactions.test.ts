// Transactions in a log, held against the plainest account of them, over restarts, power cuts, truncations and compaction.

import { type SimNode, Simulation } from "@millrace/simulation";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { LogManager } from "../log-manager.js";
import { createLog, openManager } from "../testdata/harness.js";
import {
  batchFor,
  committedIn,
  type Entry,
  nextEntry,
  readCommitted,
  stableOffsetOf,
} from "../testdata/transactional-log.js";
import type { Log } from "./log.js";

/** The last is also that of a marker: KAFKA-14055, in which a record with it made compaction remove markers. */
const keys = ["a", "b", "\0\0\0\u0001"];
const producerId = fc.constantFrom(-1, 0, 1, 2);
const trouble = ["truncate", "deleteRecords", "restart", "kill", "powerLoss", "clean"] as const;
const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      kind: fc.constant("record" as const),
      producerId,
      key: fc.constantFrom(...keys),
    }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constantFrom("commit" as const, "rollBack" as const),
      producerId,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constantFrom(...trouble), share: fc.nat(100) }),
  },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

class World {
  readonly #node: SimNode;
  readonly #config: Record<string, string>;
  entries: Entry[] = [];
  /** A truncation takes nothing back on which a deletion relied: what has ended there stays so. */
  #decidedTo = 0;
  manager!: LogManager;
  log!: Log;

  constructor(node: SimNode, config: Record<string, string>) {
    this.#node = node;
    this.#config = config;
  }

  async open(): Promise<void> {
    const config = { tailCacheBytes: 2_000 };
    this.manager = await openManager({ runtime: this.#node.runtime(), config });
    this.log = await createLog(this.manager, {
      "segment.bytes": "400",
      "index.interval.bytes": "100",
      ...this.#config,
    });
    expect(this.log.state).toBe("online");
    this.entries.length = this.log.logEndOffset;
  }

  async play(next: Step, serial: number): Promise<void> {
    const { log, manager } = this;
    if ("producerId" in next) {
      const what =
        next.kind === "record"
          ? { kind: next.kind, key: next.key, value: `value ${serial}` }
          : { kind: next.kind };
      const entry = nextEntry(this.entries, next.producerId, what);
      if (entry !== undefined) {
        const outcome = log.append(batchFor(this.entries, entry), { leaderEpoch: 0 });
        expect(outcome).toMatchObject({ ok: true, baseOffset: this.entries.length });
        this.entries.push(entry);
        await log.whenFlushed(log.logEndOffset - 1);
      }
      return;
    }
    const { logEndOffset, logStartOffset } = log;
    const offset =
      logStartOffset + Math.floor((next.share * (logEndOffset - logStartOffset)) / 100);
    switch (next.kind) {
      case "truncate":
        await log.truncateTo(Math.max(offset, this.#decidedTo));
        this.entries.length = log.logEndOffset;
        return;
      case "deleteRecords":
        this.#decidedTo = logEndOffset;
        await log.deleteRecordsBefore(Math.min(offset, stableOffsetOf(this.entries)));
        return;
      case "clean":
        await this.#node.runtime().clock.sleep(next.share);
        await manager.cleaner.clean({
          nowMs: this.#node.runtime().clock.nowMs(),
          stableOffsetOf: () => stableOffsetOf(this.entries),
        });
        return;
      case "restart":
        await manager.close();
        break;
      default:
        this.#node.crash({ powerLoss: next.kind === "powerLoss" });
    }
    await this.open();
  }
}

async function inWorld(
  seed: number,
  config: Record<string, string>,
  use: (world: World) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed });
  const node = simulation.node("broker");
  await simulation.run(async () => {
    const world = new World(node, config);
    await world.open();
    await use(world);
    await world.manager.close();
  });
}

it("shows each committed record and none that was rolled back", async () => {
  const schedule = fc.array(step, { maxLength: 30, size: "max" });
  await fc.assert(
    fc.property(fc.nat(1_000_000), schedule, async (seed, steps) =>
      inWorld(seed, {}, async (world) => {
        for (const [serial, next] of steps.entries()) {
          await world.play(next, serial);
          const { entries, log } = world;
          const { firstOpenOffset, visibleEnd } = log.producers.transactions;
          expect(Math.min(firstOpenOffset, log.logEndOffset)).toBe(stableOffsetOf(entries));
          const expected = committedIn(entries, log.logStartOffset);
          expect(briefly(await readCommitted(log))).toEqual(briefly(expected));
          const last = Math.max(-1, ...expected.keys());
          expect(Math.min(visibleEnd, log.logEndOffset)).toBeGreaterThan(last);
        }
      }),
    ),
    { numRuns: 40 },
  );
});

it("keeps the newest committed record of each key when it is compacted", async () => {
  const schedule = fc.array(
    step.filter(({ kind }) => kind !== "deleteRecords" && kind !== "truncate"),
    { minLength: 20, maxLength: 60, size: "max" },
  );
  const config = {
    "cleanup.policy": "compact",
    "min.cleanable.dirty.ratio": "0",
    "delete.retention.ms": "50",
  };
  await fc.assert(
    fc.property(fc.nat(1_000_000), schedule, async (seed, steps) =>
      inWorld(seed, config, async (world) => {
        for (const [serial, next] of steps.entries()) {
          await world.play(next, serial);
          const seen = await readCommitted(world.log);
          const expected = committedIn(world.entries);
          expect(tableOf(seen)).toEqual(tableOf(expected));
          expect([...seen.keys()].filter((offset) => !expected.has(offset))).toEqual([]);
        }
      }),
    ),
    { numRuns: 40 },
  );
});

const briefly = (records: ReadonlyMap<number, { readonly value: string }>): readonly string[] =>
  [...records].map(([offset, { value }]) => `${offset}: ${value}`);

const tableOf = (
  records: ReadonlyMap<number, { readonly key: string; readonly value: string }>,
): Record<string, string> =>
  Object.fromEntries([...records.values()].map(({ key, value }) => [key, value]));

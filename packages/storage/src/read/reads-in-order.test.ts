import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import type { Log } from "../log/log.js";
import { batchOf, createLog, openManager, valuesOf } from "../testdata/harness.js";

const VALUE = "v".repeat(40_000);
const COUNT = 30;
const MAX_BYTES = 100_000;

async function append(log: Log, text: string, leaderEpoch = 0): Promise<void> {
  const outcome = log.append(batchOf({ values: [text] }), { leaderEpoch });
  if (!outcome.ok) {
    throw new Error(outcome.message);
  }
  await log.whenFlushed(outcome.lastOffset);
}

/** A log of which nothing is in memory. */
function withLog(body: (log: Log) => Promise<void>): Promise<void> {
  const { simulation, runtime } = createSimRuntime();
  return simulation.run(async () => {
    const manager = await openManager({ runtime, config: { tailCacheBytes: 0 } });
    const log = await createLog(manager);
    for (let index = 0; index < COUNT; index++) {
      await append(log, `${index} ${VALUE}`);
    }
    await body(log);
    await manager.close();
  });
}

const next = async (log: Log, offset: number) =>
  await log.read({ offset, maxBytes: MAX_BYTES, endOffset: COUNT, minOneBatch: true });

it("does not read the disk again for a batch that is known not to fit", () =>
  withLog(async (log) => {
    const small = { maxBytes: 1_000, endOffset: COUNT, minOneBatch: false };
    expect((await log.read({ ...small, offset: 0 })).sizeBytes).toBe(0);
    const { nextOffset } = await next(log, 7);
    // A read from the disk would return a promise.
    expect(log.read({ ...small, offset: 0 })).toMatchObject({ sizeBytes: 0, nextOffset: 0 });
    expect(log.read({ ...small, offset: nextOffset })).toMatchObject({ sizeBytes: 0, nextOffset });
    for (const offset of [0, nextOffset]) {
      const slice = await log.read({ ...small, offset, minOneBatch: true });
      expect(slice.nextOffset).toBe(offset + 1);
    }
  }));

describe("a reader that goes through a log in order", () => {
  it("gets the same records as one that does not", () =>
    withLog(async (log) => {
      const values = await valuesOf(log, MAX_BYTES);
      expect(values.size).toBe(COUNT);
      expect([...values].every(([offset, value]) => value === `${offset} ${VALUE}`)).toBe(true);
      for (const offset of [7, 3, 29, 12]) {
        const slice = await next(log, offset);
        expect(new TextDecoder().decode(slice.chunks[0])).toContain(`${offset} v`);
      }
    }));

  it("gets nothing from where it was before a truncation", () =>
    withLog(async (log) => {
      let offset = 0;
      for (let read = 0; read < 4; read++) {
        offset = (await next(log, offset)).nextOffset;
      }
      await log.truncateTo(offset - 1);
      // Of another size, so that no batch begins where one did.
      for (let index = offset - 1; index < COUNT; index++) {
        await append(log, `again, and longer ${VALUE}`, 1);
      }
      const slice = await next(log, offset);
      expect(new TextDecoder().decode(slice.chunks[0])).toContain("again");
      const values = await valuesOf(log, MAX_BYTES);
      expect([...values].every(([at, text]) => text.startsWith("again") === at >= offset - 1)).toBe(
        true,
      );
    }));
});

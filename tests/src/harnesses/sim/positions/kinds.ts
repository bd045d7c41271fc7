// Each kind of position that is kept outside a log, with a reader that relies on it.

import { deepStrictEqual } from "node:assert";
import type { Simulation } from "@millrace/simulation";
import { defineQueue, Millrace, type SavedPosition } from "millrace";
import type { Site } from "../site.js";

export interface Stage {
  readonly simulation: Simulation;
  /** The cluster that serves the topic now. */
  site: Site;
  /** The time for which a reader runs. */
  settleMs: number;
}

export interface Kind {
  /** The topic that loses its end. */
  readonly topic: string;
  /** Writes these values, and moves the position behind them. */
  pass(values: readonly string[]): Promise<void>;
  /** Writes values that the position has not reached. */
  add(values: readonly string[]): Promise<void>;
  /** @throws AssertionError unless the reader continues with exactly the added values, or repeats kept ones behind a `gap` where it may */
  verify(added: readonly string[], leeway: { readonly mayRepeat: boolean }): Promise<void>;
}

const clientOf = ({ site: { client, host } }: Stage): Millrace =>
  new Millrace({ runtime: client.runtime, bootstrap: host.urls });

function assertSame(seen: readonly unknown[], expected: readonly unknown[]): void {
  deepStrictEqual(seen.toSorted(), expected.toSorted());
}

/** Runs a member of the group or the queue for a while, and returns the values that it has got. */
async function consume(stage: Stage, mode: "group" | "queue"): Promise<unknown[]> {
  await using client = clientOf(stage);
  const options = { group: "readers", topics: "orders", from: "earliest" } as const;
  const consumer =
    mode === "queue" ? client.consumer({ ...options, mode }) : client.consumer(options);
  const seen: unknown[] = [];
  const running = consumer.run((record) => void seen.push(record.text()));
  await stage.simulation.sleep(stage.settleMs);
  await consumer.close();
  await running;
  return seen;
}

const committed =
  (mode: "group" | "queue", how: "read" | "reset") =>
  (stage: Stage): Kind => {
    let isKnown = false;
    return {
      topic: "orders",
      async pass(values) {
        await stage.site.write("orders", values);
        if (how === "read" || !isKnown) {
          assertSame(await consume(stage, mode), values);
        } else {
          const [offset = 0] = await stage.site.endOffsets("orders");
          await stage.site.admin.alterGroupOffsets("readers", [
            { topic: "orders", partition: 0, offset },
          ]);
        }
        isKnown = true;
      },
      add: (values) => stage.site.write("orders", values),
      verify: async (added) => assertSame(await consume(stage, mode), added),
    };
  };

const saved =
  (from: "earliest" | "latest") =>
  (stage: Stage): Kind => {
    let text = "[]";
    let gapCount = 0;
    const read = async (start: Parameters<Millrace["consumer"]>[0]): Promise<unknown[]> => {
      await using client = clientOf(stage);
      await using consumer = client.consumer(start);
      consumer.on("gap", () => gapCount++);
      const seen: unknown[] = [];
      for await (const record of consumer.records({ until: "end" })) {
        seen.push(record.text());
      }
      text = JSON.stringify(consumer.processedPositions());
      return seen;
    };
    return {
      topic: "orders",
      async pass(values) {
        await stage.site.write("orders", values);
        await read({ topics: "orders", from });
      },
      add: (values) => stage.site.write("orders", values),
      async verify(added, { mayRepeat }) {
        const seen = await read({ partitions: JSON.parse(text) as SavedPosition[] });
        assertSame(
          seen.filter((value) => !(mayRepeat && gapCount > 0 && String(value).startsWith("kept"))),
          added,
        );
      },
    };
  };

const prices = defineQueue<string>("prices", { retry: { attempts: 1 } });

/** Adds the jobs in order while a worker runs, and returns the data of those that have succeeded. */
async function work(
  stage: Stage,
  jobs: readonly (readonly [id: string, data: string])[],
  { fails = false, retries = false } = {},
): Promise<string[]> {
  await using client = clientOf(stage);
  const queue = client.queue(prices);
  const done: string[] = [];
  const worker = queue.worker();
  const running = worker.run(({ data }) => {
    if (fails) {
      throw new Error("the shop is down");
    }
    done.push(data);
  });
  await queue.ready();
  for (const [id, data] of jobs) {
    await queue.add(data, { id, unique: true });
  }
  if (retries) {
    await queue.retryFailed();
  }
  await stage.simulation.sleep(stage.settleMs);
  await worker.close();
  await running;
  return done;
}

const ownIds = (values: readonly string[]) => values.map((value) => [value, value] as const);

const marks = (stage: Stage): Kind => ({
  topic: "prices-dead",
  async pass(values) {
    await work(stage, ownIds(values), { fails: true });
    assertSame(await work(stage, [], { retries: true }), values);
  },
  add: async (values) => void (await work(stage, ownIds(values), { fails: true })),
  async verify(added) {
    await using client = clientOf(stage);
    deepStrictEqual((await client.queue(prices).counts()).failed, added.length);
    assertSame(await work(stage, [], { retries: true }), added);
  },
});

/** Each added job is newer than the failed jobs of its id, so no retry may follow it. */
function origins(stage: Stage): Kind {
  const ids: string[] = [];
  return {
    topic: "prices",
    async pass(values) {
      ids.unshift(...values.toReversed());
      await work(stage, ownIds(values), { fails: true });
    },
    add: async () =>
      void (await work(
        stage,
        ids.map((id) => [id, "new"]),
      )),
    verify: async () => assertSame(await work(stage, [], { retries: true }), []),
  };
}

export const kinds: Readonly<Record<string, (stage: Stage) => Kind>> = {
  "a member's commit": committed("group", "read"),
  "a group's reset": committed("group", "reset"),
  "a queue's progress": committed("queue", "read"),
  "a queue's reset": committed("queue", "reset"),
  "a saved position": saved("earliest"),
  "a position that was saved at the end": saved("latest"),
  "the marks of letters": marks,
  "a letter's origin": origins,
};

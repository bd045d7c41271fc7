// Runs one case through all contenders at the same time, over the same input topics.

import { setTimeout as sleep } from "node:timers/promises";
import type { Millrace } from "millrace";
import { type Case, closersOf, type InputRecord, isWindowed, roundOf } from "./cases.js";
import type { Contender } from "./contenders.js";

const POLL_MS = 500;
const LIMIT_MS = 180_000;
const DAY_MS = 86_400_000;

/** The last result for each key and label. */
export type Results = Map<string, string>;

async function resultsIn(client: Millrace, topic: string, hasUpdates: boolean): Promise<Results> {
  const results: Results = new Map();
  await using consumer = client.consumer({ topics: topic, from: "earliest" });
  for await (const record of consumer.records({ until: "end" })) {
    const [label, result = ""] = (record.text() as string).split("=");
    const key = `${record.keyText()} ${label}`;
    if (result === "null" || key.startsWith("end-")) {
      results.delete(key);
    } else {
      results.set(key, results.has(key) && !hasUpdates ? `${result} again` : result);
    }
  }
  return results;
}

/** Kafka Streams can report "no partner" for a record that then finds one within the grace. */
function withoutEarlyNulls(results: Results): Results {
  for (const label of [...results.keys()].filter((each) => !each.endsWith(",null"))) {
    results.delete(label.replace(/,.*/, ",null"));
  }
  return results;
}

/** Resolves when the group has committed all records, and has stood still for three polls. */
async function caughtUp(
  client: Millrace,
  group: string,
  sent: ReadonlyMap<string, number>,
): Promise<void> {
  const untilMs = performance.now() + LIMIT_MS;
  for (let [before, polls] = ["", 0]; polls < 3; await sleep(POLL_MS)) {
    const rows = await client
      .admin()
      .groupLag(group)
      .catch(() => []);
    const committedIn = (name: string): number =>
      rows.reduce((sum, row) => sum + (row.topic === name ? (row.committedOffset ?? 0) : 0), 0);
    const isDone =
      [...sent].every(([topic, count]) => committedIn(topic) === count) &&
      // An internal topic may end with transaction markers.
      rows.every(({ committedOffset, endOffset }) => endOffset - (committedOffset ?? 0) <= 8);
    const state = JSON.stringify(rows.map(({ committedOffset }) => committedOffset));
    [before, polls] = [state, isDone && state === before ? polls + 1 : 0];
    if (performance.now() > untilMs) {
      throw new Error(`${group} has not caught up: ${JSON.stringify(rows)}`);
    }
  }
}

/**
 * Returns the results of each contender. The first is the reference, which reads all records as one
 * backlog: in bursts and restarts, the results of Kafka Streams depend on the timing.
 */
export async function runCase(
  client: Millrace,
  contenders: readonly Contender[],
  each: Case,
): Promise<Results[]> {
  const prefix = `case-${each.seed}`;
  const live = contenders.slice(1);
  const nameOf = (one: Contender): string => `${prefix}-app-${contenders.indexOf(one)}`;
  const sent = new Map<string, number>();
  const start = (some: readonly Contender[]): Promise<unknown> =>
    Promise.all(some.map((one) => one.start(each, nameOf(one), prefix)));
  const stop = (some: readonly Contender[], signal: "SIGTERM" | "SIGKILL"): Promise<unknown> =>
    Promise.all(some.map((one) => one.stop(signal)));
  const settle = (some: readonly Contender[]): Promise<unknown> =>
    Promise.all(some.map((one) => caughtUp(client, nameOf(one), sent)));
  await using producer = client.producer();
  const send = async (records: readonly InputRecord[]): Promise<void> => {
    const named = records.map((record) => ({ ...record, topic: `${prefix}-${record.topic}` }));
    await Promise.all(named.map((record) => producer.send(record)));
    for (const { topic } of named) {
      sent.set(topic, (sent.get(topic) ?? 0) + 1);
    }
  };

  for (const topic of ["a", "b", "rows"]) {
    await client.admin().createTopic(`${prefix}-${topic}`, { partitions: each.partitions });
  }
  for (const one of contenders) {
    await client.admin().createTopic(`${nameOf(one)}-out`, { partitions: 1 });
  }
  const startMs = (Math.floor(Date.now() / DAY_MS) - 1) * DAY_MS;
  await start(live);
  for (const [round, interruption] of each.interruptions.entries()) {
    if (interruption === "backlog") {
      await stop(live, "SIGTERM");
    }
    for (const records of roundOf(each, round, startMs)) {
      await send(records);
    }
    if (interruption === "stop" || interruption === "kill") {
      await stop(live, interruption === "stop" ? "SIGTERM" : "SIGKILL");
    }
    if (interruption !== "none") {
      await start(live);
    }
    await settle(live);
  }
  await start(contenders.slice(0, 1));
  await settle(contenders);
  await send(closersOf(each, startMs));
  await settle(contenders);
  await stop(contenders, "SIGTERM");
  return await Promise.all(
    contenders.map(async (one) => {
      const isFinal = !one.isKafka && each.output === "final";
      const hasUpdates = isWindowed(each) ? !isFinal : each.operator === "total";
      const results = await resultsIn(client, `${nameOf(one)}-out`, hasUpdates);
      return one.isKafka && each.operator === "left-join" ? withoutEarlyNulls(results) : results;
    }),
  );
}

// The rate of concurrent transactions and commits. Each caller awaits one call after the other. A
// transaction has two keyed records of 200 bytes for a topic of 12 partitions. Each checkout has its own
// broker and SDK.

import type { Millrace, ProducerRecord } from "millrace";
import { callsPerSecond } from "../calls-per-second.js";
import { compareInTurns } from "./turns.js";
import { type Workload, withCheckouts, withConnection } from "./workload.js";

/** The kinds of calls to compare, by name. */
type Calls = Record<string, (number: number) => Promise<unknown>>;

const topic = "bench";
const value = JSON.stringify({ text: "x".repeat(189) });

const recordsOf = (number: number): ProducerRecord[] =>
  [`from-${number}`, `to-${number}`].map((key) => ({ topic, key, value }));

const workloadOf =
  (prepare: (client: Millrace) => Promise<Calls>): Workload =>
  (title, settings) =>
    withCheckouts(settings, withConnection, async (connections) => {
      const { seconds, turns = 5 } = settings;
      const calls: Calls = {};
      for (const [checkout, { client }] of connections) {
        for (const [kind, call] of Object.entries(await prepare(client))) {
          calls[`${kind}, ${checkout}`] = call;
        }
      }
      for (const callers of settings.callers) {
        const sides = Object.entries(calls).map(([name, call]) => ({
          name,
          measure: async () => ({ "calls/s": await callsPerSecond(call, { callers, seconds }) }),
        }));
        await compareInTurns(`${title}, ${callers} at a time`, sides, { turns });
      }
    });

export const transactions: Workload = workloadOf(async (client) => {
  await client.admin().createTopic(topic, { partitions: 12 });
  const producer = client.producer();
  return {
    "plain sends": (number) => producer.send(recordsOf(number)),
    transactions: (number) =>
      client.transaction(({ send }) => void recordsOf(number).forEach(send)),
  };
});

export const commits: Workload = workloadOf(async (client) => {
  const admin = client.admin();
  await admin.createTopic(topic, { partitions: 12 });
  const offsets = Array.from({ length: 12 }, (_, partition) => ({ topic, partition, offset: 0 }));
  return { commits: () => admin.alterGroupOffsets("bench", offsets) };
});

export const appends: Workload = workloadOf(async (client) => {
  const config = { "key.index": "true", "retention.ms": -1 };
  await client.admin().createTopic(topic, { partitions: 12, config });
  await client.key(topic, "taken").append({ value }, { expect: "none" });
  let accounts = 0;
  const openAccounts = (isTaken: boolean): Promise<unknown> => {
    const keys = [`account-${accounts++}`, isTaken ? "taken" : `account-${accounts++}`];
    return client
      .transaction((tx) => {
        for (const key of keys) {
          tx.append(client.key(topic, key), { value }, { expect: "none" });
        }
      })
      .catch((error: unknown) => (isTaken ? undefined : Promise.reject(error)));
  };
  return {
    "no conflicts": () => openAccounts(false),
    "1 % of conflicts": (number) => openAccounts(number % 100 === 0),
  };
});

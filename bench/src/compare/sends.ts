// The rate and the CPU time of sends and of a queue. Each checkout has its own broker and SDK.

import { randomUUID } from "node:crypto";
import { cpuMicroseconds } from "@millrace/tests/proc";
import type { AddOptions, ProducerRecord } from "millrace";
import { compareInTurns, type Figures, type Side, type TurnCounts } from "./turns.js";
import {
  type Connection,
  type Settings,
  type Workload,
  withCheckouts,
  withConnection,
} from "./workload.js";

const topic = "bench";
const value = "v".repeat(100);
const LIST_RECORDS = 1_000;
const LISTS = 100;
const LISTS_IN_FLIGHT = 8;
const SINGLE_SENDS = 20_000;
const SENDERS = 200;

/** Prepares a client, and returns the function that measures one turn. */
type Load = (connection: Connection, settings: Settings) => Side["measure"];

async function repeat(count: number, atOnce: number, call: () => Promise<unknown>): Promise<void> {
  let left = count;
  const loop = async (): Promise<void> => {
    while (left-- > 0) {
      await call();
    }
  };
  await Promise.all(Array.from({ length: atOnce }, loop));
}

async function measure(
  brokerPid: number,
  records: number,
  work: () => Promise<unknown>,
): Promise<Figures> {
  const [brokerBefore, clientBefore] = [cpuMicroseconds(brokerPid), cpuMicroseconds(process.pid)];
  const startMs = performance.now();
  await work();
  const durationMs = performance.now() - startMs;
  const broker = (cpuMicroseconds(brokerPid) - brokerBefore) / records;
  const client = (cpuMicroseconds(process.pid) - clientBefore) / records;
  return {
    "records/s": (1_000 * records) / durationMs,
    "CPU µs/record, broker": broker,
    "CPU µs/record, client": client,
    "CPU µs/record, both": broker + client,
  };
}

/** One caller awaits each send. Making the records is not measured. */
const oneCaller =
  (sends: number, recordsPerSend: number): Load =>
  ({ broker, client }, { compression, ids }) => {
    const producer = client.producer({ compression });
    const plain = { topic, value };
    let idCount = 0;
    const next = (): ProducerRecord => (ids ? { ...plain, recordId: `order-${idCount++}` } : plain);
    return () => {
      const calls = Array.from({ length: sends }, () =>
        Array.from({ length: recordsPerSend }, next),
      );
      return measure(broker.pid, sends * recordsPerSend, async () => {
        for (const records of calls) {
          await (recordsPerSend === 1
            ? producer.send(records[0] as ProducerRecord)
            : producer.send(records));
        }
      });
    };
  };

const withId = (): ProducerRecord => ({ topic, value, recordId: randomUUID() });

const lists =
  (next: () => ProducerRecord): Load =>
  ({ broker, client }) => {
    const producer = client.producer();
    const send = (): Promise<unknown> => producer.send(Array.from({ length: LIST_RECORDS }, next));
    return () =>
      measure(broker.pid, LISTS * LIST_RECORDS, () => repeat(LISTS, LISTS_IN_FLIGHT, send));
  };

const sendsWithIds: Load = ({ broker, client }) => {
  const producer = client.producer();
  const send = (): Promise<unknown> => producer.send(withId());
  return () => measure(broker.pid, SINGLE_SENDS, () => repeat(SINGLE_SENDS, SENDERS, send));
};

const jobs =
  (settings: { readonly prioritized?: boolean }, optionsOf: (index: number) => AddOptions): Load =>
  ({ broker, client, sdk }) => {
    const queue = client.queue(sdk.defineQueue(topic, settings));
    let onJob = (): void => {};
    let added = 0;
    const add = (): Promise<unknown> => queue.add(value, optionsOf(added++));
    void queue.work(() => onJob(), { concurrency: 100 });
    return () =>
      measure(broker.pid, SINGLE_SENDS, () => {
        let left = SINGLE_SENDS;
        const handled = new Promise<void>((done) => {
          onJob = () => (--left === 0 ? done() : undefined);
        });
        return Promise.all([repeat(SINGLE_SENDS, SENDERS, add), handled]);
      });
  };

interface Setup extends TurnCounts {
  readonly config: Readonly<Record<string, string>>;
}

const synced: Setup = { config: {}, turns: 16 };
/** Many short turns without syncs show a small change of CPU time. */
const unsynced: Setup = { config: { flush: "os" }, turns: 40, warmUpTurns: 10 };

const workloadOf =
  (load: Load, setup: Setup): Workload =>
  (title, settings) =>
    withCheckouts(settings, withConnection, async (connections) => {
      const sides: Side[] = [];
      for (const [name, connection] of connections) {
        await connection.client.admin().createTopic(topic, { partitions: 1, config: setup.config });
        sides.push({ name, measure: load(connection, settings) });
      }
      await compareInTurns(title, sides, { ...setup, turns: settings.turns ?? setup.turns });
    });

export const sendWorkloads: Readonly<Record<string, Workload>> = {
  awaited: workloadOf(oneCaller(1_000, 1), unsynced),
  batched: workloadOf(oneCaller(50, LIST_RECORDS), unsynced),
  lists: workloadOf(
    lists(() => ({ topic, value })),
    synced,
  ),
  "lists-with-ids": workloadOf(lists(withId), synced),
  "sends-with-ids": workloadOf(sendsWithIds, synced),
  queue: workloadOf(
    jobs({}, () => ({})),
    synced,
  ),
  "queue-prioritized": workloadOf(
    jobs({ prioritized: true }, (index) => ({ priority: index % 10 })),
    synced,
  ),
  "queue-unique": workloadOf(
    jobs({}, (index) => ({ id: `job-${index}`, unique: true })),
    synced,
  ),
};

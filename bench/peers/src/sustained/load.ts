// The load of one application: a producer and a group member in one process. `java/Load.java` is
// the same for Kafka's Java client. Each line of input is a `Stretch`, and gets a line of `Outcome`.

import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { summarise } from "@millrace/tests/statistics";
import { createKeys, markPayload, readMark } from "../payload.js";

export interface LoadTask {
  readonly address: string;
  /** The checkout whose SDK makes the load. */
  readonly root: string;
  readonly topic: string;
  readonly partitions: number;
  readonly replicas: number;
  /** The size to which retention cuts the topic. */
  readonly keptBytes: number;
  readonly topicConfig: Readonly<Record<string, string>>;
  readonly recordBytes: number;
  /** The values that take turns, back to back. */
  readonly payloadFile: string;
  /** NATS' client has none. */
  readonly compression: "none" | "lz4";
  readonly keys: number;
  /** A saturating producer waits while this many records have not reached the consumer. */
  readonly window: number;
}

export interface Stretch {
  /** Records per second. 0: as many as possible. */
  readonly rate: number;
  readonly seconds: number;
  /** The producer saturates while the consumer rests, or the consumer reads what that has left. */
  readonly alone?: Side | undefined;
}

export type Side = "producer" | "consumer";

export interface Outcome {
  readonly records: number;
  /** The time until the consumer had the last record. */
  readonly seconds: number;
  /** Milliseconds from when a record was due until the consumer had it. Only a paced stretch has them. */
  readonly p50?: number | undefined;
  readonly p99?: number | undefined;
}

export interface KeyedValue {
  readonly topic: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Creates the topic and starts its consumer. Returns the function that sends with acknowledgements.
 * `resting` returns a promise while the consumer shall read nothing.
 */
export type Connect = (
  task: LoadTask,
  onValue: (value: Uint8Array) => void,
  resting: () => Promise<void> | undefined,
) => Promise<(records: readonly KeyedValue[]) => Promise<unknown>>;

const RECORDS_PER_CALL = 500;

const tick = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 1));

/** A failed send ends the process, as an unhandled rejection. */
export async function serveLoad(connect: Connect): Promise<void> {
  const task = JSON.parse(process.argv[2] ?? "") as LoadTask;
  const bytes = new Uint8Array(readFileSync(task.payloadFile));
  const payloads = Array.from({ length: bytes.length / task.recordBytes }, (_, index) =>
    bytes.slice(index * task.recordBytes, (index + 1) * task.recordBytes),
  );
  const nextKey = createKeys(task.keys);
  let [sent, acknowledged, received] = [0, 0, 0];
  let latencies: number[] | undefined;
  let rest: Promise<void> | undefined;
  let endRest = (): void => {};
  const onValue = (value: Uint8Array): void => {
    received++;
    latencies?.push(performance.now() - readMark(value));
  };
  const sendList = await connect(task, onValue, () => rest);
  const send = async (records: readonly KeyedValue[]): Promise<void> => {
    await sendList(records);
    acknowledged += records.length;
  };
  const next = (dueMs?: number): KeyedValue => {
    const value = payloads[sent++ % payloads.length] as Uint8Array;
    return {
      topic: task.topic,
      key: nextKey() as Uint8Array,
      value: dueMs === undefined ? value : markPayload(value, dueMs),
    };
  };

  /** Returns the count of the records that have gone the whole way of this stretch. */
  const done = (): number => (rest === undefined ? received : acknowledged);

  async function saturate(untilMs: number): Promise<void> {
    while (performance.now() < untilMs) {
      while (sent - done() + RECORDS_PER_CALL <= task.window) {
        const records: KeyedValue[] = [];
        while (records.length < RECORDS_PER_CALL) {
          records.push(next());
        }
        void send(records);
      }
      await tick();
    }
  }

  async function pace(startedMs: number, { rate, seconds }: Stretch): Promise<void> {
    const dueMs = (index: number): number => startedMs + (index * 1000) / rate;
    for (let index = 0; index < rate * seconds; await tick()) {
      const records: KeyedValue[] = [];
      for (const nowMs = performance.now(); index < rate * seconds && dueMs(index) <= nowMs;) {
        records.push(next(dueMs(index++)));
      }
      if (records.length > 0) {
        void send(records);
      }
    }
  }

  for await (const line of createInterface(process.stdin)) {
    const stretch = JSON.parse(line) as Stretch;
    const [before, startedMs] = [received, performance.now()];
    latencies = stretch.rate === 0 ? undefined : [];
    endRest();
    rest = stretch.alone === "producer" ? new Promise((end) => (endRest = end)) : undefined;
    if (stretch.alone !== "consumer") {
      await (stretch.rate === 0
        ? saturate(startedMs + stretch.seconds * 1000)
        : pace(startedMs, stretch));
    }
    while (done() < sent) {
      await tick();
    }
    const seconds = (performance.now() - startedMs) / 1000;
    const { p50, p99 } = summarise(latencies ?? []) ?? {};
    console.log(JSON.stringify({ records: sent - before, seconds, p50, p99 } satisfies Outcome));
  }
  process.exit(0);
}

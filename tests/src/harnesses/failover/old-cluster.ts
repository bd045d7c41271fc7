// Fills the internal topics as a long use would, and times the work that depends on a coordinator.

import { setTimeout as sleep } from "node:timers/promises";
import { groupPartition } from "@millrace/groups";
import { defineQueue, type Millrace } from "millrace";
import { until } from "../../support/process/until.js";

const MIB = 1024 * 1024;
/** The default `segment.bytes` of each topic, which compaction never touches. */
const OFFSETS_BYTES = 2 * MIB;
const SCHEDULE_BYTES = 8 * MIB;
const METADATA_BYTES = 2 * MIB;
/** A segment that was sealed would be compacted. */
const FULL_SHARE = 0.9;

const OFFSETS_TOPIC = "__consumer_offsets";
const OFFSETS_PARTITIONS = 16;
const SCHEDULE_TOPIC = "__millrace_scheduled";
const COMMITTED_PARTITIONS = 50;
const DELAYED_PER_SEND = 2_000;
const LANES = 20;
/** A long name makes a change of a setting large, so that few changes fill the metadata log. */
const SETTINGS_TOPIC = "settings".padEnd(240, "s");
const SETTING_BYTES = 300;
const settings = ["retention.ms", "retention.bytes", "segment.ms", "delete.retention.ms"];
const PAUSE_MS = 20;

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** Calls `work` for each number below `count`, several at a time. */
async function each(count: number, work: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) {
      await work(next++);
    }
  };
  await Promise.all(range(LANES).map(lane));
}

/** Returns the mean size of a topic's partitions, in bytes. */
async function bytesOf(client: Millrace, topic: string): Promise<number> {
  const { partitions } = await client.admin().describeTopic(topic);
  return partitions.reduce((sum, { sizeBytes }) => sum + (sizeBytes ?? 0), 0) / partitions.length;
}

/** @param history the number of default segments to write into each partition */
export async function writeHistory(client: Millrace, history: number): Promise<void> {
  const admin = client.admin();
  const topic = "history";
  await admin.createTopic(topic, { partitions: COMMITTED_PARTITIONS });
  const countFor = async (name: string, segmentBytes: number): Promise<number> =>
    Math.floor(((history - 1 + FULL_SHARE) * segmentBytes) / (await bytesOf(client, name))) - 1;

  const names = range(1_000).map((number) => `old-${number}`);
  const groups = range(OFFSETS_PARTITIONS).map(
    (partition) =>
      names.find((name) => groupPartition(name, OFFSETS_PARTITIONS) === partition) ?? "",
  );
  const offsets = range(COMMITTED_PARTITIONS).map((partition) => ({ topic, partition, offset: 0 }));
  const commit = (): Promise<unknown> =>
    Promise.all(groups.map((group) => admin.alterGroupOffsets(group, offsets)));
  // A repeated commit is larger than the first one.
  await each(LANES, commit);
  await each(LANES * (await countFor(OFFSETS_TOPIC, OFFSETS_BYTES)), commit);

  await using producer = client.producer();
  const records = range(DELAYED_PER_SEND).map(() => ({
    topic,
    partition: 0,
    value: "x",
    delayMs: 1,
  }));
  const delivered = (count: number): Promise<void> =>
    until(
      "the delayed records",
      async () => ((await admin.listOffsets(topic, "latest"))[0]?.offset ?? 0) >= count,
      { pollMs: 100, timeoutMs: 600_000 },
    );
  // The first lists show how many bytes one list adds to a partition.
  await each(LANES, () => producer.send(records));
  await delivered(LANES * DELAYED_PER_SEND);
  const sends = LANES * (await countFor(SCHEDULE_TOPIC, SCHEDULE_BYTES));
  await each(sends, () => producer.send(records));
  await delivered((LANES + sends) * DELAYED_PER_SEND);

  // Snapshots bound the metadata's history at once, so more of it would change nothing.
  await admin.createTopic(SETTINGS_TOPIC);
  await each((FULL_SHARE * METADATA_BYTES) / (SETTING_BYTES * settings.length), (number) => {
    const set = Object.fromEntries(settings.map((key) => [key, 10 ** 9 + number]));
    return admin.alterConfig({ topic: SETTINGS_TOPIC }, { set });
  });
}

/** Returns the mean megabytes of a partition of the coordinators' topics. */
export async function storedMegabytes(client: Millrace): Promise<Record<string, number>> {
  const megabytesOf = async (topic: string): Promise<number> =>
    Number(((await bytesOf(client, topic)) / 1e6).toFixed(1));
  return { offsets: await megabytesOf(OFFSETS_TOPIC), schedule: await megabytesOf(SCHEDULE_TOPIC) };
}

/** Does one call after the other of each kind of work, and notes the longest. One job runs all the time. */
export class CoordinatedWork {
  readonly errors: unknown[] = [];
  isJobAborted = false;
  readonly #longestMs = new Map<string, number>();
  /** When each kind's last finished call began. */
  readonly #begunAtMs = new Map<string, number>();
  /** Ends the wait for a record, by its value. */
  readonly #arrivals = new Map<string, () => void>();
  readonly #loops: Promise<void>[] = [];
  #isRunning = true;

  async start(client: Millrace): Promise<void> {
    const producer = client.producer();
    for (const topic of ["orders", "transfers", "reminders"]) {
      await client.admin().createTopic(topic, { partitions: 3 });
    }
    const note = (error: unknown): void => void (this.#isRunning && this.errors.push(error));
    const group = client.consumer({ group: "billing", topics: "orders", from: "earliest" });
    group.run((record) => this.#arrived(record.text())).catch(note);
    const reader = client.consumer({ topics: "reminders", from: "earliest" });
    reader.run((record) => this.#arrived(record.text())).catch(note);
    const jobs = client.queue(defineQueue("jobs"));
    jobs.work(({ data }) => this.#arrived(String(data))).catch(note);
    const long = client.queue(defineQueue("long-jobs"));
    long.work((_, { signal }) => this.#runLongJob(signal)).catch(note);
    await long.add("long");

    this.#repeat("group", async (value) => {
      await this.#awaited(value, () => producer.send({ topic: "orders", value }));
      await group.commit();
    });
    this.#repeat("queue", (value) => this.#awaited(value, () => jobs.add(value)));
    this.#repeat("transaction", (value) =>
      client.transaction((transaction) => void transaction.send({ topic: "transfers", value })),
    );
    this.#repeat("delayed", (value) =>
      this.#awaited(value, () => producer.send({ topic: "reminders", value, delayMs: 1 })),
    );
    await this.takeLongest();
  }

  /** Waits until each kind has done a new call. Returns their longest calls since the last time. */
  async takeLongest(): Promise<Record<string, number>> {
    const nowMs = performance.now();
    const haveGoneOn = (): boolean => [...this.#begunAtMs.values()].every((atMs) => atMs > nowMs);
    await until("all work to go on", haveGoneOn, { timeoutMs: 300_000 });
    const longest = Object.fromEntries(this.#longestMs);
    this.#longestMs.clear();
    return longest;
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  #repeat(kind: string, call: (value: string) => Promise<unknown>): void {
    const loop = async (): Promise<void> => {
      for (let number = 0; this.#isRunning; number++) {
        const begunAtMs = performance.now();
        await call(`${kind} ${number}`).catch((error: unknown) => this.errors.push(error));
        const tookMs = Math.round(performance.now() - begunAtMs);
        this.#longestMs.set(kind, Math.max(tookMs, this.#longestMs.get(kind) ?? 0));
        this.#begunAtMs.set(kind, begunAtMs);
        await sleep(PAUSE_MS);
      }
    };
    this.#begunAtMs.set(kind, 0);
    this.#loops.push(loop());
  }

  async #awaited(value: string, send: () => Promise<unknown>): Promise<void> {
    await Promise.all([new Promise<void>((resolve) => this.#arrivals.set(value, resolve)), send()]);
  }

  #arrived(value: string | null): void {
    this.#arrivals.get(value ?? "")?.();
    this.#arrivals.delete(value ?? "");
  }

  async #runLongJob(signal: AbortSignal): Promise<void> {
    while (this.#isRunning && !signal.aborted) {
      await sleep(PAUSE_MS);
    }
    this.isJobAborted ||= signal.aborted;
  }
}

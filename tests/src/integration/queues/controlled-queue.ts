// The queue "packers" on the topic "orders" of a simulated cluster, with workers that a test steers.

import { QueueConsumer, type QueueRecord } from "@millrace/client-consumer";
import { Producer } from "@millrace/client-producer";
import type { Site } from "../../harnesses/sim/site.js";

export const GROUP = "packers";
export const TOPIC = "orders";

export const at = (offset: number, topic: string = TOPIC) => ({ topic, partition: 0, offset });

/** Sends one job for each key, all at once. */
export async function sendKeys(site: Site, keys: readonly (string | null)[]): Promise<void> {
  await using producer = new Producer({ client: site.client });
  await producer.send(keys.map((key) => ({ topic: TOPIC, key, value: "job" })));
}

export const times = <T>(count: number, value: T): T[] =>
  Array.from({ length: count }, () => value);

export interface Run {
  readonly record: QueueRecord;
  readonly key: string | null;
  readonly signal: { readonly aborted: boolean };
  readonly atMs: number;
  isOver: boolean;
  end(): void;
}

/** The workers of one site. Each job runs until `onStart` or the test calls its `end`. */
export class Crew {
  readonly runs: Run[] = [];
  /** The most handlers that ever ran at once: by key, and under "*" in all. */
  readonly peaks = new Map<string | null, number>();
  onStart: (run: Run) => unknown = () => undefined;
  readonly #site: Site;
  readonly #running = new Set<Run>();
  readonly #workers: QueueConsumer[] = [];

  constructor(site: Site) {
    this.#site = site;
  }

  get running(): Run[] {
    return [...this.#running];
  }

  get offsets(): number[] {
    return this.runs.map(({ record }) => record.offset);
  }

  hire({ concurrency = 10, topics = TOPIC } = {}): this {
    const { client } = this.#site;
    const worker = new QueueConsumer({ client, mode: "queue", group: GROUP, topics });
    this.#workers.push(worker);
    void worker.run((record, { signal }) => this.#run(record, signal), { concurrency });
    return this;
  }

  async dismiss(): Promise<void> {
    await Promise.all(this.#workers.splice(0).map((worker) => worker.close()));
  }

  #run(record: QueueRecord, signal: Run["signal"]): Promise<void> {
    return new Promise((resolve) => {
      const key = record.key && new TextDecoder().decode(record.key);
      const atMs = this.#site.client.runtime.clock.monotonicMs();
      const end = (): void => {
        run.isOver = true;
        this.#running.delete(run);
        resolve();
      };
      const run: Run = { record, key, signal, atMs, isOver: false, end };
      this.runs.push(run);
      this.#running.add(run);
      const ofKey = this.running.filter((other) => other.key === key).length;
      this.peaks.set(key, Math.max(this.peaks.get(key) ?? 0, ofKey));
      this.peaks.set("*", Math.max(this.peaks.get("*") ?? 0, this.#running.size));
      this.onStart(run);
    });
  }
}

/** Runs all jobs that become available within ten seconds, and returns their offsets in order. */
export async function drain(site: Site, topics: string = TOPIC): Promise<number[]> {
  const crew = new Crew(site);
  crew.onStart = (run) => run.end();
  crew.hire({ concurrency: 100, topics });
  await site.client.runtime.clock.sleep(10_000);
  await crew.dismiss();
  return crew.offsets.sort((one, other) => one - other);
}

/** Creates the queue without running a job. */
export async function openQueue({ client }: Site): Promise<void> {
  await using member = new QueueConsumer({ client, mode: "queue", group: GROUP, topics: TOPIC });
  await member.ready();
}

/** Kills the broker that leads the topic. It starts again after `downMs`. */
export async function killLeader({ admin, host }: Site, downMs: number): Promise<void> {
  const [partition] = (await admin.describeTopic(TOPIC)).partitions;
  const { brokers } = await admin.describeCluster();
  const url = brokers.find(({ nodeId }) => nodeId === partition?.leaderId)?.url ?? "";
  host.hosts[host.urls.indexOf(url)]?.crash({ powerLoss: true }, downMs);
}

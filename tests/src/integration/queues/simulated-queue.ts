// The queue "mailers" on a simulated cluster, with the topics "urgent" and "bulk".

import {
  QueueConsumer,
  type QueueConsumerOptions,
  type QueueRecord,
} from "@millrace/client-consumer";
import { Producer } from "@millrace/client-producer";
import { Simulation } from "@millrace/simulation";
import { Site, type SiteOptions } from "../../harnesses/sim/site.js";

export const QUEUE = "mailers";

type WorkerOptions = Partial<QueueConsumerOptions> & { readonly concurrency?: number };

export class SimulatedQueue {
  readonly simulation: Simulation;
  readonly site: Site;
  /** The calls of all handlers. */
  readonly starts: { readonly atMs: number; readonly record: QueueRecord }[] = [];

  constructor(simulation: Simulation, site: Site) {
    this.simulation = simulation;
    this.site = site;
  }

  /** Each node leads one partition of each topic. */
  static run(options: SiteOptions, test: (queue: SimulatedQueue) => Promise<void>): Promise<void> {
    const simulation = new Simulation({ seed: 1, maxVirtualMs: 900_000 });
    return simulation.run(async () => {
      const site = await Site.start(simulation, "eu", options);
      await site.admin.createTopics(["urgent", "bulk"].map((name) => ({ name, partitions: 3 })));
      await test(new SimulatedQueue(simulation, site));
    });
  }

  /** Sends `count` jobs to each of the partitions. */
  async send(topic: string, count: number, partitions: number[] = [0, 1, 2]): Promise<void> {
    await using producer = new Producer({ client: this.site.client });
    await producer.send(
      partitions.flatMap((partition) =>
        Array.from({ length: count }, () => ({ topic, partition, value: "job" })),
      ),
    );
  }

  work(
    { concurrency = 10, ...options }: WorkerOptions = {},
    handler?: (record: QueueRecord) => unknown,
  ): Promise<void> {
    const { client } = this.site;
    const worker = new QueueConsumer({
      client,
      mode: "queue",
      group: QUEUE,
      topics: "bulk",
      ...options,
    });
    const note = (record: QueueRecord): unknown => {
      this.starts.push({ atMs: this.simulation.nowMs, record });
      return handler?.(record);
    };
    return worker.run(note, { concurrency });
  }

  /** Returns the jobs that start within the next milliseconds. */
  async during(durationMs: number): Promise<QueueRecord[]> {
    const before = this.starts.length;
    await this.simulation.sleep(durationMs);
    return this.starts.slice(before).map(({ record }) => record);
  }

  /** Returns the index of the machine that coordinates the queue. */
  async coordinator(): Promise<number> {
    const { admin, client, host } = this.site;
    const { body } = await client.request("any", "findCoordinator", { groupIds: [QUEUE] });
    const { brokers } = await admin.describeCluster();
    const broker = brokers.find(({ nodeId }) => nodeId === body.coordinators[0]?.nodeId);
    return host.urls.indexOf(broker?.url ?? "");
  }
}

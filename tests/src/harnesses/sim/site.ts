// A simulated cluster with a client of its own. A simulation can have several.

import { Admin, type MirrorDescription } from "@millrace/client-admin";
import { ClusterClient, errorFromItem } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { batchHeaders, MillraceError, readBatch, SCHEDULE_TIME_HEADER } from "@millrace/protocol";
import type { Logger, ObjectStore } from "@millrace/runtime";
import type { SimNode, Simulation } from "@millrace/simulation";
import { ClusterHost } from "./cluster/cluster-host.js";
import type { Planted } from "./cluster/planted-bugs.js";

export interface SiteOptions {
  readonly nodes?: number;
  readonly broker?: Readonly<Record<string, string>>;
  readonly planted?: Planted;
  readonly logger?: Logger | undefined;
  /** The store behind every `remote.storage.url`. */
  readonly objectStore?: ObjectStore;
}

/** A committed record as `PARTITION@OFFSET TIMESTAMP KEY=VALUE`. */
export type Line = string;

/** A committed record, with its key and value as text. */
export interface Stored {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: string | null;
  readonly value: string | null;
  /** For a schedule's run, the time at which it was due. */
  readonly runAt?: number;
}

const OPERATION_TIMEOUT_MS = 120_000;
const decoder = new TextDecoder();
const textOf = (bytes: Uint8Array | null): string | null => bytes && decoder.decode(bytes);

export class Site {
  readonly name: string;
  readonly host: ClusterHost;
  readonly client: ClusterClient;
  readonly admin: Admin;
  readonly machines: readonly SimNode[];
  readonly #simulation: Simulation;

  private constructor(simulation: Simulation, name: string, options: SiteOptions) {
    const { broker = {}, logger, nodes = 1, objectStore, planted = {} } = options;
    this.name = name;
    this.#simulation = simulation;
    this.host = new ClusterHost({
      simulation,
      name,
      nodes,
      broker,
      planted,
      decorate: (runtime) => ({
        ...runtime,
        logger: logger ?? runtime.logger,
        openObjectStore: objectStore && (() => Promise.resolve(objectStore)),
      }),
    });
    this.machines = this.host.urls.map((_, index) => simulation.node(`${name}-${index + 1}`));
    const runtime = simulation.node(`${name}-client`).runtime();
    this.client = new ClusterClient({ runtime, bootstrap: this.host.urls });
    this.admin = new Admin({ client: this.client, timeoutMs: OPERATION_TIMEOUT_MS });
  }

  static async start(simulation: Simulation, name: string, options: SiteOptions = {}) {
    const site = new Site(simulation, name, options);
    site.host.start();
    await site.until(() => site.host.hosts.every(({ isServing }) => isServing));
    await site.until(async () => {
      const { brokers } = await site.admin.describeCluster();
      return brokers.filter(({ state }) => state === "running").length === site.machines.length;
    });
    return site;
  }

  get address(): string {
    return this.host.urls.join(",");
  }

  /** Switches the brokers and the client off. */
  retire(): void {
    for (const host of this.host.hosts) {
      host.crash({ powerLoss: true }, Number.MAX_SAFE_INTEGER);
    }
    this.#simulation.node(`${this.name}-client`).crash();
  }

  /** @throws Error if the condition does not come true within two virtual minutes */
  async until(condition: () => unknown, describe = (): unknown => condition): Promise<void> {
    const deadlineMs = this.#simulation.nowMs + OPERATION_TIMEOUT_MS;
    while (!(await condition())) {
      if (this.#simulation.nowMs > deadlineMs) {
        throw new Error(`waited in vain: ${String(await describe())}`);
      }
      await this.#simulation.sleep(100);
    }
  }

  /** Waits until the site's first mirror meets a condition, and returns it. */
  async mirror(condition: (mirror: MirrorDescription) => unknown): Promise<MirrorDescription> {
    let mirror: MirrorDescription | undefined;
    const isMet = async (): Promise<unknown> => {
      [mirror] = await this.admin.mirrors.list();
      return mirror && condition(mirror);
    };
    await this.until(isMet, () => JSON.stringify(mirror));
    return mirror as MirrorDescription;
  }

  /** Waits until the first mirror has everything that its source had at the call. */
  async caughtUp(): Promise<MirrorDescription> {
    await this.#simulation.sleep(2_000);
    return await this.mirror(
      ({ problems, topics }) => problems.length === 0 && topics.every(({ lagMs }) => lagMs === 0),
    );
  }

  /** Writes each value as a batch of its own to partition 0. `KEY=VALUE` has a key. */
  async write(topic: string, values: readonly string[], partition = 0): Promise<void> {
    const producer = new Producer({ client: this.client });
    try {
      for (const text of values) {
        const [key = null, value = text] = text.includes("=") ? text.split("=") : [];
        await producer.send({ topic, partition, key, value });
      }
    } finally {
      await producer.close();
    }
  }

  /** Returns the log end of each partition, once all leaders respond. */
  async endOffsets(topic: string): Promise<number[]> {
    let ends: number[] = [];
    await this.until(async () => {
      const { partitions } = await this.admin.describeTopic(topic);
      ends = partitions.map(({ logEndOffset }) => logEndOffset);
      return ends.every((end) => end >= 0);
    });
    return ends;
  }

  /**
   * Reads a topic that has no writers, once all its records are readable. A new leader shows only
   * those before its own high watermark until enough replicas are in sync.
   */
  async readWhole(topic: string): Promise<Line[]> {
    await this.until(async () => {
      const { partitions } = await this.admin.describeTopic(topic);
      return partitions.every((it) => it.logEndOffset >= 0 && it.highWatermark === it.logEndOffset);
    });
    return await this.read(topic);
  }

  /** The first broker loses all that it has not synced, and starts again. */
  async cutPower(): Promise<void> {
    this.host.hosts[0]?.crash({ powerLoss: true, model: "nothing" }, 1_000);
    await this.#simulation.sleep(1_500);
  }

  /** Returns a topic's committed records as lines, once no transaction is open in it. */
  async read(topic: string): Promise<Line[]> {
    return (await this.records(topic)).map(
      ({ key, offset, partition, timestamp, value }) =>
        `${partition}@${offset} ${timestamp} ${key}=${value}`,
    );
  }

  /** Returns a topic's committed records, once no transaction is open in it. */
  async records(topic: string): Promise<Stored[]> {
    const stored: Stored[] = [];
    for (const { partition } of (await this.admin.describeTopic(topic)).partitions) {
      const read = (): Promise<Stored[]> => this.#readPartition(topic, partition);
      stored.push(...(await this.client.retry(read, { timeoutMs: OPERATION_TIMEOUT_MS })));
    }
    return stored;
  }

  async #readPartition(topic: string, partition: number): Promise<Stored[]> {
    const { partitions, topicId } = await this.admin.describeTopic(topic);
    const { leaderId: nodeId = -1, logStartOffset } = partitions[partition] ?? {};
    const limits = { compute: this.client.runtime.compute, maxDecompressedBytes: 1 << 26 };
    const stored: Stored[] = [];
    for (let offset = logStartOffset ?? -1; ;) {
      const unused = { currentLeaderEpoch: -1, lastFetchedEpoch: -1, flushedOffset: -1 };
      const place = {
        topicId,
        partition,
        fetchOffset: offset,
        maxBytes: 1 << 20,
        logStartOffset: -1,
      };
      const { body, records } = await this.client.request({ nodeId }, "fetch", {
        replicaId: -1,
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes: 1 << 20,
        isolationLevel: 1,
        sessionId: 0,
        sessionEpoch: -1,
        partitions: [{ ...place, ...unused }],
        forgotten: [],
        rack: null,
      });
      const [result] = body.partitions;
      if (result === undefined || result.errorCode !== 0) {
        const cause = result && errorFromItem(result);
        throw new MillraceError("LEADER_NOT_AVAILABLE", cause?.message);
      }
      if (result.lastStableOffset < result.highWatermark) {
        throw new MillraceError("OFFSET_NOT_AVAILABLE", `a transaction is open in ${topic}`);
      }
      // An empty response before the end waits for a download.
      if (records.length === 0 && offset >= result.lastStableOffset) {
        return stored;
      }
      for (const { header, position } of batchHeaders(records)) {
        const wanted = [...(await readBatch(records, position, limits))].filter(
          (record) => record.offset >= offset,
        );
        for (const { headers, key, offset: at, timestamp, value } of wanted) {
          const run = headers.find((header) => header.key === SCHEDULE_TIME_HEADER);
          stored.push({
            partition,
            offset: at,
            timestamp,
            key: textOf(key),
            value: textOf(value),
            ...(run && { runAt: Number(textOf(run.value)) }),
          });
        }
        offset = header.lastOffset + 1;
      }
    }
  }
}

/** Cuts the link between two sites. Returns the function that restores it. */
export function cutLink({ network }: Simulation, one: Site, other: Site): () => void {
  const pairs = one.machines.flatMap((near) => other.machines.map((far) => [near, far] as const));
  for (const [near, far] of pairs) {
    network.partition(near, far);
  }
  return () => {
    for (const [near, far] of pairs) {
      network.heal(near, far);
    }
  };
}

// The least of a Kafka client: one connection for each request to a leader. Records go to partition 0.

import {
  type ApiName,
  decodeResponse,
  encodeRequest,
  type RequestInput,
  type ResponseOf,
} from "@millrace/kafka-protocol";
import { batchHeaders, RecordBatchBuilder, type RecordInput, readBatch } from "@millrace/protocol";
import type { ClientRuntime } from "@millrace/runtime";
import type { Result } from "../../ledger/entries.js";

const TIMEOUT_MS = 3_000;
const BYTES_MAX = 1 << 20;
/** These versions name topics by their names. */
const versions = { metadata: 9, fetch: 11, produce: 9, listOffsets: 5 } satisfies Partial<
  Record<ApiName, number>
>;

export interface Fetched {
  readonly records: readonly Pick<Required<RecordInput>, "headers" | "value">[];
  readonly nextOffset: number;
}

export class KafkaClient {
  readonly #runtime: ClientRuntime;
  readonly #hosts: readonly string[];

  constructor(runtime: ClientRuntime, hosts: readonly string[]) {
    this.#runtime = runtime;
    this.#hosts = hosts;
  }

  /** @throws Error if no broker responds */
  async fetch(topic: string, offset: number): Promise<Fetched> {
    const partitions = [{ partition: 0, fetchOffset: offset, partitionMaxBytes: BYTES_MAX }];
    const { responses } = await this.#request(await this.#leaderOf(topic), "fetch", {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: BYTES_MAX,
      topics: [{ topic, partitions }],
    });
    const bytes = responses[0]?.partitions[0]?.records?.[0] ?? new Uint8Array();
    const limits = { compute: this.#runtime.compute, maxDecompressedBytes: BYTES_MAX };
    const records = [];
    let nextOffset = offset;
    for (const { header, position } of batchHeaders(bytes)) {
      const batch = [...(await readBatch(bytes, position, limits))];
      records.push(...batch.filter((record) => record.offset >= offset));
      nextOffset = header.lastOffset + 1;
    }
    return { records, nextOffset };
  }

  /** Sends one batch, without retries. */
  async produce(topic: string, records: readonly RecordInput[]): Promise<Result> {
    const builder = new RecordBatchBuilder();
    for (const record of records) {
      builder.append(record);
    }
    const batch = builder.build({ compute: this.#runtime.compute });
    const topicData = [{ name: topic, partitionData: [{ index: 0, records: [batch] }] }];
    const response = await this.#leaderOf(topic)
      .then((host) => this.#request(host, "produce", { acks: -1, timeoutMs: 2_000, topicData }))
      .catch(() => undefined);
    const isStored = response?.responses[0]?.partitionResponses[0]?.errorCode === 0;
    return { kind: isStored ? "acknowledged" : "unknown" };
  }

  /** @throws Error if the leader does not name the end */
  async endOffset(name: string, partitionIndex: number): Promise<number> {
    const { topics } = await this.#request(
      await this.#leaderOf(name, partitionIndex),
      "listOffsets",
      {
        replicaId: -1,
        topics: [{ name, partitions: [{ partitionIndex, timestamp: -1 }] }],
      },
    );
    const found = topics[0]?.partitions[0];
    if (found?.errorCode !== 0) {
      throw new Error(`listOffsets has the error ${found?.errorCode}`);
    }
    return found.offset;
  }

  async #leaderOf(name: string, partition = 0): Promise<string> {
    const any = this.#hosts[this.#runtime.random.below(this.#hosts.length)] ?? "";
    const request = { topics: [{ name }], allowAutoTopicCreation: false };
    const { brokers, topics } = await this.#request(any, "metadata", request);
    const leaderId = topics[0]?.partitions.find((it) => it.partitionIndex === partition)?.leaderId;
    const leader = brokers.find(({ nodeId }) => nodeId === leaderId);
    return leader === undefined ? any : `${leader.host}:${leader.port}`;
  }

  async #request<Name extends keyof typeof versions>(
    host: string,
    name: Name,
    body: RequestInput<Name>,
  ): Promise<ResponseOf<Name>> {
    const { clock, network } = this.#runtime;
    const apiVersion = versions[name];
    let respond: (message: Uint8Array | undefined) => void = () => {};
    const response = new Promise<Uint8Array | undefined>((resolve) => {
      respond = resolve;
    });
    const limits = { maxFrameBytes: 8 * BYTES_MAX, connectTimeoutMs: TIMEOUT_MS };
    const address = host.includes(":") ? host : `${host}:9092`;
    const connection = await network.dial(`tcp://${address}`, limits, () => ({
      onMessage: (message) => respond(message.slice()),
      onClose: () => respond(undefined),
    }));
    const timer = clock.setTimer(TIMEOUT_MS, () => respond(undefined));
    connection.send(encodeRequest(name, { apiVersion, correlationId: 1, clientId: "shop" }, body));
    const message = await response;
    timer.cancel();
    connection.terminate();
    if (message === undefined) {
      throw new Error(`${host} did not respond to ${name}`);
    }
    return decodeResponse(name, apiVersion, message).body;
  }
}

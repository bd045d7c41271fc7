// Holds `packages/protocol/vectors/session.json` against a broker: what authors of clients are told it answers. With
// `REWRITE=1` it is recorded again. What differs from cluster to cluster is replaced by fixed values.

import { readFileSync, writeFileSync } from "node:fs";
import {
  type ApiName,
  apis,
  batchHeaders,
  decodeCbor,
  decodeResponseFrame,
  encodeCbor,
  encodeRequest,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RequestOf,
  type ResponseOf,
  rewriteProducer,
  uuidToBytes,
} from "@millrace/protocol";
import { nodeCompute } from "@millrace/runtime/node";
import { createTestBroker } from "@millrace/testing";
import { expect, it } from "vitest";
import { diagnostic } from "../../../../packages/protocol/src/test-support/diagnostic.js";
import { RawClient } from "../../support/wire/raw-client.js";

const file = new URL("../../../../packages/protocol/vectors/session.json", import.meta.url);
const TOPIC_ID = "0194f3a2-5c1e-7b3a-9d42-0123456789ab";
const TIME_MS = 1_767_225_600_000;
const FIXED_FIELDS = { timeMs: TIME_MS, stamps: ["1h72gvl"] };
const PRODUCER_ID = 4_294_967_296;
/** Brokers list more APIs, and more with each version. */
const APIS_SHOWN = 5;

interface Message {
  readonly from: "client" | "broker";
  readonly says: string;
  readonly diagnostic: string;
  readonly hex: string;
}

class Recorder {
  readonly #client: RawClient;
  readonly #messages: { from: Message["from"]; says: string; bytes: Uint8Array }[] = [];
  /** By diagnostic notation. */
  readonly #fixed = new Map<string, unknown>();

  constructor(client: RawClient) {
    this.#client = client;
  }

  /** `actual` is recorded as `fixed`. */
  replace(actual: unknown, fixed: unknown): void {
    this.#fixed.set(diagnostic(actual), fixed);
  }

  async exchange<N extends ApiName>(
    says: string,
    api: N,
    request: RequestOf<N>,
    batch?: Uint8Array,
  ): Promise<ResponseOf<N>> {
    const correlationId = this.#messages.length / 2 + 1;
    const bytes = Buffer.concat(encodeRequest(api, correlationId, request, batch && [batch]));
    this.#client.send(bytes);
    const { payload } = await this.#client.nextFrame();
    this.#messages.push({ from: "client", says, bytes });
    this.#messages.push({ from: "broker", says: `answers ${api}`, bytes: payload });
    return decodeResponseFrame(payload).body.as(apis[api].response, "body") as ResponseOf<N>;
  }

  messages(): Message[] {
    return this.#messages.map(({ from, says, bytes }) => {
      const item = this.#fix(decodeCbor(bytes));
      const hex = Buffer.from(encodeCbor(item)).toString("hex");
      return { from, says, diagnostic: diagnostic(item), hex };
    });
  }

  #fix(value: unknown): unknown {
    const key = diagnostic(value);
    if (this.#fixed.has(key)) {
      return this.#fixed.get(key);
    }
    if (value instanceof Uint8Array) {
      return value.length > RECORD_BATCH_HEADER_BYTES ? withFixedProducer(value) : value;
    }
    if (Array.isArray(value)) {
      return value.map((item) => this.#fix(item));
    }
    return typeof value === "object" && value !== null
      ? Object.fromEntries(
          Object.entries(value).map(([name, item]) => [
            name,
            name in FIXED_FIELDS ? FIXED_FIELDS[name] : this.#fix(item),
          ]),
        )
      : value;
  }
}

function withFixedProducer(batches: Uint8Array): Uint8Array {
  const copy = batches.slice();
  for (const { position, header } of batchHeaders(copy)) {
    const { producerEpoch, baseSequence } = header;
    const producer = { producerId: PRODUCER_ID, producerEpoch, baseSequence };
    rewriteProducer(copy.subarray(position), producer, nodeCompute);
  }
  return copy;
}

interface Numbers {
  readonly producerEpoch: number;
  readonly baseSequence: number;
}

function batchOf(producerId: number, numbers: Numbers, values: readonly string[]): Uint8Array {
  const builder = new RecordBatchBuilder();
  for (const value of values) {
    builder.append({ key: "42", value, timestamp: 1_700_000_000_000 });
  }
  return builder.build({ compute: nodeCompute, producerId, ...numbers });
}

async function converse(recorder: Recorder, url: string): Promise<void> {
  recorder.replace(url, "ws://127.0.0.1:9092");
  const hello = { software: "example", softwareVersion: "1", clientId: null, clusterId: null };
  const told = await recorder.exchange("says hello", "hello", hello);
  recorder.replace(told.clusterId, "q2f7vbnmQ3K0sT1uXyZ4aA");
  recorder.replace(told.softwareVersion, "0.1.0");
  const listed = told.apis.map((entry) => Object.values(entry));
  recorder.replace(listed, listed.slice(0, APIS_SHOWN));
  // With a retention, these old batches would get the time of their arrival.
  const config = { "retention.ms": "-1" };
  const orders = { name: "orders", partitions: 1, replicationFactor: 1, config };
  const created = await recorder.exchange("creates a topic", "createTopics", {
    topics: [orders],
    validateOnly: false,
    timeoutMs: 10_000,
  });
  const topicId = created.topics[0]?.topicId ?? "";
  recorder.replace(uuidToBytes(topicId), uuidToBytes(TOPIC_ID));
  const names = { topics: ["orders", "ordrs"], topicIds: [] };
  await recorder.exchange("looks up two topics, one of them misspelt", "metadata", names);
  const init = {
    transactionalId: null,
    producerId: -1,
    producerEpoch: -1,
    transactionTimeoutMs: 0,
    groupId: null,
  };
  const { producerId } = await recorder.exchange("wants a producer id", "initProducerId", init);
  recorder.replace(producerId, PRODUCER_ID);
  const produce = async (
    says: string,
    [producerEpoch, baseSequence]: readonly [number, number],
    values: readonly string[],
  ) => {
    const batch = batchOf(producerId, { producerEpoch, baseSequence }, values);
    const partitions = [{ topicId, partition: 0, recordsLength: batch.length }];
    const request = { acks: -1, timeoutMs: 10_000, partitions };
    const { partitions: answers } = await recorder.exchange(says, "produce", request, batch);
    const message = answers[0]?.errorMessage ?? null;
    recorder.replace(message, message?.replace(`${producerId}`, `${PRODUCER_ID}`) ?? null);
  };
  await produce("sends two records", [0, 0], ["paid", "packed"]);
  await produce("sends them again, as if the answer had been lost", [0, 0], ["paid", "packed"]);
  await produce("sends sequence 7 where 2 comes next", [0, 7], ["shipped"]);
  await produce("sends it again from 0, in a new epoch", [1, 0], ["shipped"]);
  await produce("sends what comes next in the old epoch", [0, 2], ["late"]);
  const fetch = (says: string, fetchOffset: number) =>
    recorder.exchange(says, "fetch", {
      ...{ replicaId: -1, maxWaitMs: 500, minBytes: 1, maxBytes: 1_048_576, isolationLevel: 0 },
      ...{ sessionId: 0, sessionEpoch: -1, forgotten: [], rack: null },
      partitions: [
        {
          ...{ topicId, partition: 0, fetchOffset, maxBytes: 1_048_576, currentLeaderEpoch: -1 },
          ...{ lastFetchedEpoch: -1, flushedOffset: -1, logStartOffset: -1 },
        },
      ],
    });
  await fetch("reads from offset 1: the batch begins before it", 1);
  await fetch("reads behind the end", 9);
}

it("vectors/session.json is what a broker answers", async () => {
  const broker = await createTestBroker();
  try {
    const recorder = new Recorder(await RawClient.open(Number(new URL(broker.url).port)));
    await converse(recorder, broker.url);
    if (process.env["REWRITE"] === "1") {
      writeFileSync(file, `${JSON.stringify(recorder.messages(), null, 2)}\n`);
    }
    expect(JSON.parse(readFileSync(file, "utf8"))).toEqual(recorder.messages());
  } finally {
    await broker.close();
  }
});

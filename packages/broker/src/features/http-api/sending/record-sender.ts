// Partitions the records of one POST, and brings each partition's batch to its leader.

import type { DecodedRecord } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import {
  type Duplicates,
  decodeDuplicates,
  errorName,
  hasCopiedAppendId,
  isMillraceError,
  MillraceError,
  partitionForKey,
  provesNotAppended,
  RecordBatchBuilder,
  type ResponseOf,
} from "@millrace/protocol";
import { retry } from "@millrace/runtime";
import { topicNamed } from "../../../handlers/base/topic-named.js";
import { produceAt } from "../../../handlers/records/forward-produce.js";
import type { Call } from "../../../requests/operation.js";
import type { JsonEncoding } from "../../registry/shared.js";
import { invalid } from "../parameters.js";
import type { HttpApiBroker } from "../services.js";
import { assertPartition, byLeader, noLeader } from "../topic.js";
import { type ForwardedIds, RequestIds } from "./request-ids.js";
import { recordsOf } from "./schema-encoding.js";
import type { SendRequest } from "./send-request.js";

/** The outcome of one record. */
export type Sent = { readonly partition: number } & (
  | {
      readonly offset: number;
      readonly isDuplicate: boolean;
      readonly differs: boolean;
      readonly warning: string | null;
    }
  | { readonly error: MillraceError }
);

interface Batch {
  readonly partition: number;
  readonly builder: RecordBatchBuilder;
  /** The most bytes that record ids take in the batch. */
  idBytes: number;
  bytes?: Uint8Array;
  /** The acknowledgement, or the last error. */
  outcome?: Stored | MillraceError | undefined;
}

/** The time that a leader waits for its replicas. */
export const ACKS_TIMEOUT_MS = 15_000;
/** The time during which a batch that is surely not stored is sent again. */
export const RETRY_FOR_MS = 3_000;
export const RETRY_MS = 50;
const KEY_DOES_NOT_FIT =
  "the Idempotency-Key has no effect, because the records fit max.message.bytes only without it";

export class RecordSender {
  readonly #broker: HttpApiBroker;
  readonly #encoding: JsonEncoding;
  #turn = 0;

  constructor(broker: HttpApiBroker, encoding: JsonEncoding) {
    this.#encoding = encoding;
    this.#broker = broker;
  }

  /**
   * Returns the outcomes in the order of the records.
   * @throws MillraceError before anything is stored
   */
  async send(request: SendRequest, call: Call, appendIds: ForwardedIds = "mark"): Promise<Sent[]> {
    const topic = await topicNamed(this.#broker, request.topic);
    const ids = new RequestIds(this.#broker, request);
    const nowMs = this.#broker.runtime.clock.nowMs();
    const steps = call.caller.steps();
    const choose = this.#partitioner(topic);
    const batches = new Map<number, Batch>();
    const places: { readonly batch: Batch; readonly offsetDelta: number }[] = [];
    let totalBytes = 0;
    let hasMarks = false;
    for await (const record of recordsOf(this.#encoding, request, call)) {
      // The decoding of one long line can use up a turn.
      await steps.next();
      const { addedBytes, headers, placement } = ids.identify(record, appendIds);
      hasMarks ||= hasCopiedAppendId(headers);
      const partition = choose({ partition: record.partition, key: record.key ?? placement });
      const batch = batches.get(partition) ?? {
        partition,
        builder: new RecordBatchBuilder({ initialBytes: 0 }),
        idBytes: 0,
      };
      batches.set(partition, batch);
      totalBytes -= batch.builder.recordCount === 0 ? 0 : batch.builder.sizeBytes;
      const offsetDelta = batch.builder.append({
        ...record,
        headers,
        timestamp: record.timestamp ?? nowMs,
      });
      places.push({ batch, offsetDelta });
      batch.idBytes += addedBytes;
      totalBytes += batch.builder.sizeBytes - addedBytes;
      // A key or headers from the query are repeated in every record.
      if (totalBytes > this.#broker.maxFrameBytes()) {
        throw new MillraceError(
          "MESSAGE_TOO_LARGE",
          "the records exceed max.message.bytes: send fewer at once",
        );
      }
    }
    if (places.length === 0) {
      throw noRecords();
    }
    const fits = await this.#compressToFit(topic, batches.values());
    if (!fits && hasMarks && appendIds === "mark") {
      return await this.send(request, call, "drop");
    }
    if (!fits && request.idempotencyKey !== undefined) {
      const sent = await this.send({ ...request, idempotencyKey: undefined }, call);
      return sent.map((outcome) => ({ ...outcome, warning: KEY_DOES_NOT_FIT }));
    }
    await this.#deliver(topic, [...batches.values()], call);
    return places.map(({ batch: { outcome = noOutcome(), partition }, offsetDelta }) => {
      if (isMillraceError(outcome)) {
        return { partition, error: outcome };
      }
      const first = outcome.duplicates?.get(offsetDelta);
      return {
        partition: first?.partition ?? partition,
        offset: first?.offset ?? outcome.baseOffset + offsetDelta,
        isDuplicate: first !== undefined,
        differs: first?.differs === true,
        warning: ids.warning ?? outcome.warning,
      };
    });
  }

  /**
   * Compresses the batches that exceed the topic's limit only by their ids, which repeat one key.
   * Resolves to false if one of them stays too large.
   */
  async #compressToFit({ name }: TopicImage, batches: Iterable<Batch>): Promise<boolean> {
    const { partitions, runtime } = this.#broker;
    for (const batch of batches) {
      const { builder, idBytes } = batch;
      const excess = idBytes === 0 ? 0 : builder.sizeBytes - partitions.maxBatchBytes(name);
      if (excess > 0 && excess <= idBytes) {
        batch.bytes = await builder.buildCompressed({ compute: runtime.compute, codec: "gzip" });
        if (batch.bytes.length > partitions.maxBatchBytes(name)) {
          return false;
        }
      }
    }
    return true;
  }

  /** A request's records without a key go to one partition, so that they keep their order. */
  #partitioner(topic: TopicImage): (record: Pick<DecodedRecord, "key" | "partition">) => number {
    const { partitions } = topic;
    let keyless: number | undefined;
    return ({ key, partition }) => {
      if (partition !== undefined) {
        assertPartition(topic, partition);
        return partition;
      }
      if (key !== null) {
        return partitionForKey(key, partitions.length);
      }
      for (let tried = 1; keyless === undefined; tried++) {
        const next = this.#turn++ % partitions.length;
        if (partitions[next]?.leader !== -1 || tried === partitions.length) {
          keyless = next;
        }
      }
      return keyless;
    };
  }

  async #deliver(first: TopicImage, batches: readonly Batch[], call: Call): Promise<void> {
    const { controller, runtime } = this.#broker;
    let left = batches;
    const attempt = async (): Promise<void> => {
      const topic = controller.image.topicsById.get(first.topicId) ?? first;
      await Promise.all(
        Array.from(byLeader(topic, left), ([leader, led]) =>
          this.#attempt(topic, leader, led, call),
        ),
      );
      left = left.filter(({ outcome }) => isWorthRepeating(outcome));
      if (left.length > 0 && call.caller.isOpen) {
        throw left[0]?.outcome;
      }
    };
    const pacing = { clock: runtime.clock, pause: RETRY_MS, limitMs: RETRY_FOR_MS };
    await retry({ ...pacing, isRetriable: isWorthRepeating }, attempt).catch((error: unknown) => {
      // After the time limit each batch keeps its last refusal.
      if (!isWorthRepeating(error)) {
        throw error;
      }
    });
  }

  async #attempt(
    { name, topicId }: TopicImage,
    leader: number,
    batches: readonly Batch[],
    call: Call,
  ): Promise<void> {
    const { compute } = this.#broker.runtime;
    const targets = batches.map((batch) => {
      batch.bytes ??= batch.builder.build({ compute });
      return { topicId, partition: batch.partition, bytes: batch.bytes };
    });
    let outcomes: readonly (Stored | MillraceError)[];
    try {
      outcomes =
        leader < 0
          ? batches.map(({ partition }) => noLeader(name, partition))
          : (
              await produceAt(this.#broker, { leader, targets, timeoutMs: ACKS_TIMEOUT_MS }, call)
            ).map(outcomeOf);
    } catch (error) {
      if (!isMillraceError(error)) {
        throw error;
      }
      outcomes = batches.map(() => error);
    }
    for (const [index, batch] of batches.entries()) {
      batch.outcome = outcomes[index];
    }
  }
}

type Produced = ResponseOf<"produce">["partitions"][number];

interface Stored {
  readonly baseOffset: number;
  readonly duplicates: Duplicates | undefined;
  readonly warning: string | null;
}

const outcomeOf = (produced: Produced): Stored | MillraceError =>
  produced.errorCode === 0
    ? {
        baseOffset: produced.baseOffset,
        duplicates: produced.duplicates ? decodeDuplicates(produced.duplicates) : undefined,
        warning: produced.errorMessage,
      }
    : new MillraceError(errorName(produced.errorCode), produced.errorMessage ?? undefined);

export const noRecords = (): MillraceError =>
  invalid('the body has no record: send one JSON object per line, such as {"value":"a"}');

const noOutcome = (): MillraceError => new MillraceError("PROTOCOL_VIOLATION");

const isWorthRepeating = (outcome: unknown): boolean =>
  isMillraceError(outcome) &&
  outcome.retriable &&
  outcome.code !== "THROTTLING_QUOTA_EXCEEDED" &&
  provesNotAppended(outcome.code);

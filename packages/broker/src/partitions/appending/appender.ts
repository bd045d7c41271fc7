// Admits a producer's batch to a partition, and appends it. Most batches are appended synchronously.
// The others wait in one of three queues:
// - `inAppendOrder` orders one connection's batches for one partition, whatever they wait for.
// - `Sender.queue` checks one connection's compressed or schema-checked batches one at a time.
// - The deduplicator orders all connections' batches with record ids for one partition.

import {
  type BatchHeader,
  isMillraceError,
  type ProducedBatchLimits,
  readBatchHeader,
  reasonOf,
  validateProducedBatch,
  type WireErrorName,
  withMaxTimestamp,
  withPayload,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { AppendOutcome, LogConfig } from "@millrace/storage";
import { LASTING_PRODUCER_EPOCH } from "@millrace/storage";
import { NODE_PRINCIPAL } from "../../security/access.js";
import { BatchNames } from "../names/batch-names.js";
import type { BrokerNames } from "../names/broker-names.js";
import type { ProducerOwners } from "../producers/producer-owners.js";
import type { BrokerIds } from "../record-ids/broker-ids.js";
import { type Deduplicated, Deduplicator } from "../record-ids/deduplicator.js";
import { withCopies } from "../record-ids/id-batch.js";
import type { IdSender } from "../record-ids/id-sender.js";
import { type LedPartition, PartitionIds } from "../record-ids/partition-ids.js";
import { SentIds } from "../record-ids/sent-ids.js";
import type { Traffic } from "../traffic.js";
import { Admission } from "./admission.js";
import { withArrival } from "./arrival-time.js";
import type { CompressedContents } from "./compressed-contents.js";
import { checksSchemas, type SubjectLookup } from "./schema-check.js";
import type { Sender } from "./sender.js";

/** The low byte of a batch's attributes, whose lowest three bits name the codec (RecordBatch v2). */
const ATTRIBUTES_LOW_AT = 22;
const CODEC_MASK = 0b111;

export type Acks = 0 | 1 | -1;

export interface AppendRequest {
  /**
   * Exactly one batch. Looked at until the outcome is there; the log takes a copy if `isBorrowed`,
   * else the bytes.
   */
  readonly batch: Uint8Array;
  readonly isBorrowed: boolean;
  readonly acks: Acks;
  readonly nowMs: number;
  readonly sender: Sender;
  /** The writing principal, as `Access` names it. No other principal may use its producer ids. */
  readonly writer: string;
  /** Each key must begin with one of these. Undefined allows any key. */
  readonly keyPrefixes?: readonly Uint8Array[] | undefined;
  /** The coordinator knows that the batch's transaction writes here. */
  readonly hasJoined?: boolean;
  /** Undefined: the batch is stored whole, whatever record ids it has. */
  readonly idSender?: IdSender | undefined;
  /** Runs in one step with the append. If it returns false, the batch gets `KEY_PENDING`. */
  readonly precondition?: (() => boolean) | undefined;
}

/** The services that all appenders of a broker share. */
export interface AppendServices {
  readonly compute: Compute;
  readonly contents: CompressedContents;
  readonly producers: Pick<ProducerOwners, "problem" | "keep">;
  readonly schemas: { readonly subjects?: SubjectLookup };
  readonly recordIds: BrokerIds;
  readonly names: BrokerNames;
  /** Returns why a hold that fills a disk keeps new records out of the topic. */
  readonly holdRefusal: (topicId: string) => string | undefined;
  /** Returns why a mirror keeps producers out of the topic. */
  readonly readOnlyReason: (topicId: string) => string | undefined;
}

export interface AppendTarget extends LedPartition {
  readonly leaderEpoch: number;
  readonly replicaProblem: string | undefined;
  readonly traffic: Traffic;
}

/** The outcome of an append, with a warning for the sender of a stored batch. */
export type Appended = Deduplicated;

type Limits = ProducedBatchLimits & {
  readonly ids: SentIds | undefined;
  readonly names: BatchNames;
};

interface Validated {
  readonly header: BatchHeader;
  readonly limits: Limits;
}

type Refusal = Extract<AppendOutcome, { ok: false }>;

const refuse = (error: WireErrorName, message: string): Refusal => ({ ok: false, error, message });

export class Appender {
  readonly recordIds: PartitionIds;
  readonly #target: AppendTarget;
  readonly #services: AppendServices;
  readonly #deduplicator: Deduplicator;

  constructor(target: AppendTarget, services: AppendServices) {
    this.#target = target;
    this.#services = services;
    this.recordIds = new PartitionIds(target, services.recordIds);
    this.#deduplicator = new Deduplicator(target.log, this.recordIds, services.recordIds);
  }

  /** Forgets what it has derived from the log, because the log or its leader epoch changes. */
  reset(): void {
    this.#target.names.forgetVersions();
    this.recordIds.reset();
  }

  /** Runs before the log gets a new configuration. */
  reconfigure({ deduplicationWindowMs, hasKeyIndex }: LogConfig): void {
    if (hasKeyIndex !== this.#target.log.config.hasKeyIndex) {
      this.#target.names.forgetNames();
    }
    if (deduplicationWindowMs !== this.#target.log.config.deduplicationWindowMs) {
      this.recordIds.reset();
    }
  }

  /** Validates the batch and appends it. */
  append(request: AppendRequest): Appended | Promise<Appended> {
    const { batch, sender } = request;
    const repeated = request.writer === NODE_PRINCIPAL ? this.#repeatedDelivery(batch) : undefined;
    if (repeated !== undefined) {
      return repeated;
    }
    return sender.isWaiting || isCompressed(batch) || checksSchemas(this.#target.log.config)
      ? sender.queue(() => this.#validateContents(request))
      : this.#validate(request);
  }

  /**
   * Recognizes a stored batch of delayed records before the topic's rules apply, which may have
   * changed since. A refusal thus proves to the scheduler that the batch is not stored.
   */
  #repeatedDelivery(batch: Uint8Array): Appended | undefined {
    const { isLeading, log } = this.#target;
    const header = readBatchHeader(batch, 0);
    const isDelivery = isLeading && header.producerEpoch === LASTING_PRODUCER_EPOCH;
    const sequence = isDelivery ? log.producers.check(header) : undefined;
    if (sequence?.kind !== "duplicate") {
      return undefined;
    }
    const { baseOffset, lastOffset } = sequence.original;
    return { ok: true, baseOffset, lastOffset, logAppendTime: -1, isDuplicate: true };
  }

  /** Does the checks that take time: decompression, and asking the schema registry. */
  async #validateContents(request: AppendRequest): Promise<Appended> {
    const { acks, batch, sender } = request;
    const { config } = this.#target.log;
    const admission = this.#admission(request);
    if (!isCompressed(batch) && !admission.needsConfirmation) {
      return this.#validate(request);
    }
    // A producer with acks=0 may disconnect and still have its records written.
    const isUnwanted = (): boolean => sender.isGone && acks !== 0;
    const limits = this.#limits(request, admission);
    const { client } = sender;
    try {
      let header = validateProducedBatch(batch, 0, limits);
      let stored = batch;
      if (isCompressed(batch)) {
        const maxBytes = config.maxDecompressedBytes;
        const check = { batch, header, isUnwanted, limits, maxBytes, client };
        const { commonPayload, maxTimestamp } = await this.#services.contents.check(check);
        header = withMaxTimestamp(batch, { header, maxTimestamp }, limits);
        if (commonPayload !== undefined && header.sizeBytes === batch.length) {
          stored = withPayload(batch, commonPayload, limits.compute);
          header = readBatchHeader(stored, 0);
        }
      }
      if (admission.needsConfirmation) {
        await admission.confirm(this.#services.schemas.subjects);
      }
      return this.#validate({ ...request, batch: stored }, { header, limits });
    } catch (error) {
      return refusalOf(error);
    }
  }

  /**
   * Checks that this broker may take the batch and that the batch is valid, and passes it on.
   * @param validated the result of `#validateContents`, if that has run
   */
  #validate(request: AppendRequest, validated?: Validated): Appended | Promise<Appended> {
    const obstacle = this.#obstacle(request);
    if (obstacle !== undefined) {
      return obstacle;
    }
    try {
      const limits = validated?.limits ?? this.#limits(request, this.#admission(request));
      const header = validated?.header ?? validateProducedBatch(request.batch, 0, limits);
      if (header.sizeBytes !== request.batch.length) {
        return refuse("INVALID_RECORD", "a request carries exactly one batch per partition");
      }
      const problem = this.#services.producers.problem(header.producerId, request.writer);
      if (problem !== undefined) {
        return refuse("UNKNOWN_PRODUCER_ID", problem);
      }
      return limits.ids?.hasCopies === true
        ? this.#markForwarded(request, { header, limits }).catch(refusalOf)
        : this.#deduplicate(request, { header, limits });
    } catch (error) {
      return refusalOf(error);
    }
  }

  /** Marks the batch's forwarded records, so that a later leader does not deduplicate by their ids. */
  async #markForwarded(request: AppendRequest, { limits }: Validated): Promise<Appended> {
    const { config, topic } = this.#target.log;
    const marked = await withCopies(request.batch, limits.compute);
    // A compressed batch can grow by a few bytes, and its sender has done nothing wrong.
    const fits = marked.length <= new Admission(topic, config).maxBatchBytes;
    const batch = fits ? marked : request.batch;
    limits.names.isOutdated = true;
    const validated = { header: readBatchHeader(batch, 0), limits };
    return this.#obstacle(request) ?? (await this.#deduplicate({ ...request, batch }, validated));
  }

  /** Writes the batch without the records whose ids the topic already has. */
  #deduplicate(
    request: AppendRequest,
    { header, limits }: Validated,
  ): Appended | Promise<Appended> {
    const { ids: sent, names } = limits;
    if (sent === undefined || sent.hashes.length === 0) {
      return this.#write(request, header, names);
    }
    const outcome = this.#deduplicator.append({
      bytes: request.batch,
      header,
      idCount: sent.hashes.length,
      sent,
      store: (batch, stored) => {
        names.isOutdated ||= batch !== request.batch;
        return this.#obstacle(request) ?? this.#write({ ...request, batch }, stored, names);
      },
    });
    return outcome instanceof Promise ? outcome.catch(refusalOf) : outcome;
  }

  #write(request: AppendRequest, sent: BatchHeader, names: BatchNames): Appended {
    const { leaderEpoch, log, traffic } = this.#target;
    const { batch, isBorrowed, nowMs } = request;
    if ((names.placement !== undefined) !== (log.config.hasKeyIndex === true)) {
      return refuse("LEADER_NOT_AVAILABLE", "key.index has changed while the batch waited");
    }
    if (request.precondition?.() === false) {
      return refuse("KEY_PENDING", "a key has changed during the check of its version");
    }
    const header = withArrival(batch, sent, log.config, nowMs, this.#services.compute);
    const outcome = log.append(batch, { leaderEpoch, headers: [header], isBorrowed });
    if (!outcome.ok) {
      return outcome;
    }
    if (!outcome.isDuplicate) {
      this.#target.names.noteAppended(header, outcome, names);
      this.#services.producers.keep(header.producerId, request.writer);
      traffic.appended(header.recordCount, batch.length, nowMs);
    }
    return outcome;
  }

  #obstacle({ acks }: AppendRequest): Refusal | undefined {
    const target = this.#target;
    // Another broker may lead by now: the request waited for a coordinator, or to be unpacked.
    if (!target.isLeading) {
      return refuse("NOT_LEADER_OR_FOLLOWER", "another broker leads the partition by now");
    }
    const readOnly = this.#services.readOnlyReason(target.log.topicId);
    if (readOnly !== undefined) {
      return refuse("POLICY_VIOLATION", readOnly);
    }
    const lack = acks === -1 ? target.replicaProblem : undefined;
    return lack === undefined ? undefined : refuse("NOT_ENOUGH_REPLICAS", lack);
  }

  /** A broker writes only what was accepted before, such as a delayed record. */
  #admission({ writer }: AppendRequest): Admission {
    const { config, topic, topicId } = this.#target.log;
    const refusal = writer === NODE_PRINCIPAL ? undefined : this.#services.holdRefusal(topicId);
    return new Admission(topic, config, refusal);
  }

  #limits(request: AppendRequest, admission: Admission): Limits {
    const { compute, recordIds } = this.#services;
    const { hasJoined: mayBeTransactional, idSender, keyPrefixes, nowMs } = request;
    const ids = idSender && new SentIds(recordIds, idSender);
    const names = new BatchNames(recordIds.nameHash, ids, this.#target.names.keyPlacement);
    const rules = admission.batchLimits(nowMs);
    // A spread would cost as much as the validation of a small batch.
    return {
      maxMessageBytes: rules.maxMessageBytes,
      requireKeys: rules.requireKeys,
      visit: rules.visit,
      logAppendTimeMs: rules.logAppendTimeMs,
      minTimestampMs: rules.minTimestampMs,
      maxTimestampMs: rules.maxTimestampMs,
      compute,
      mayBeTransactional,
      keyPrefixes,
      ids,
      names,
      keyNames: names.placement && names,
    };
  }
}

const isCompressed = (batch: Uint8Array): boolean =>
  ((batch[ATTRIBUTES_LOW_AT] ?? 0) & CODEC_MASK) !== 0;

/** A refused batch; anything unexpected goes on as an exception. */
function refusalOf(error: unknown): Refusal {
  if (!isMillraceError(error)) {
    throw error;
  }
  return refuse(error.code as WireErrorName, reasonOf(error));
}

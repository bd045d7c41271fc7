// One HTTP reader's way through a key: first its history from the index, and then its new records.
// The leader is asked with a node's permissions, so each step checks the reader's own.

import { errorFromItem } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import {
  batchHeaders,
  isMillraceError,
  type MillraceError,
  type NodeId,
  RECORD_BATCH_HEADER_BYTES,
  RecordWalker,
} from "@millrace/protocol";
import { versionOfRecord } from "@millrace/protocol/internal";
import { topicNamed } from "../../../handlers/base/topic-named.js";
import { topicResource } from "../../../requests/authorization.js";
import type { Caller } from "../../../requests/caller.js";
import { execute } from "../../../requests/execute.js";
import { type Call, createCall, type Operation } from "../../../requests/operation.js";
import type { Access } from "../../../security/access.js";
import { encodeLine, type RecordAt } from "../encode-line.js";
import { noRoom } from "../large-lines.js";
import { LIMIT_MAX } from "../read-request.js";
import type { HttpApiBroker } from "../services.js";
import { POLL_MS, type SharedReads } from "../shared-reads.js";
import { assertLoggedIn, isPassing } from "../topic-reader.js";
import { leaderOfKey } from "./key-leader.js";
import type { KeyRead } from "./key-requests.js";
import type { KeyPosition, LeaderFeed } from "./leader-feed.js";

/** A leader waits less long for an open transaction or for its index. */
const READ_TIMEOUT_MS = 8_000;

export interface KeyLine {
  readonly version: string;
  /** The pieces of the record's JSON, which are made while the client reads them. */
  readonly json: Iterable<string>;
}

export interface KeyStep {
  readonly lines: readonly KeyLine[];
  readonly sizeBytes: number;
  /** The version of the last line; without one, that of the key. */
  readonly version: string;
  readonly hasMore: boolean;
  readonly mayBeIncomplete: boolean;
  /** The reason why the key cannot be read at the moment. */
  readonly problem?: MillraceError;
}

export interface ReaderParts {
  readonly broker: HttpApiBroker;
  readonly shared: SharedReads;
  feedOf(leader: NodeId): LeaderFeed;
}

export class KeyReader {
  readonly request: KeyRead;
  readonly #parts: ReaderParts;
  readonly #caller: Caller;
  readonly #operation: Operation<undefined, KeyStep> = {
    authorize: { topic: "read" },
    audit: "none",
    quota: "fetch",
    handle: (_broker, _request, call) => this.#step(call),
  };
  #after: string;
  /** The topic's part of its versions; undefined before the first read. */
  #origin: string | undefined;
  /** Undefined while the reader is in the history. */
  #position: KeyPosition | undefined;

  constructor(parts: ReaderParts, request: KeyRead, caller: Caller) {
    this.#parts = parts;
    this.request = request;
    this.#caller = caller;
    this.#after = request.after;
  }

  /** False once the client has left, or the broker stops. */
  get isOpen(): boolean {
    return this.#caller.isOpen && !this.#parts.shared.isClosed;
  }

  /**
   * Returns the next records. At the end of the history it waits a few seconds for them.
   * @throws MillraceError a failure that waiting does not cure
   */
  async step(): Promise<KeyStep> {
    const { broker } = this.#parts;
    return await execute(broker, this.#operation, {
      name: "http.readKey",
      request: undefined,
      call: createCall(broker, this.#caller),
      encode: (step) => step,
      sizeOf: ({ sizeBytes }) => sizeBytes,
    });
  }

  async #step({ access }: Call): Promise<KeyStep> {
    const { broker } = this.#parts;
    if (!access.may("describe", "topic", this.request.topic)) {
      access.demand([topicResource(this.request.topic)]);
    }
    const topic = await topicNamed(broker, this.request.topic);
    this.#assertAllowed(access, topic);
    try {
      const position = this.#position;
      const step = await (position?.topicId === topic.topicId
        ? this.#follow(topic, position)
        : this.#read(topic));
      this.#assertAllowed(access, topic);
      return step;
    } catch (error) {
      if (!isMillraceError(error) || !isPassing(error)) {
        throw error;
      }
      await broker.runtime.clock.sleep(POLL_MS);
      return { ...this.#take(0, new Uint8Array(0), ""), problem: error };
    }
  }

  #assertAllowed(access: Access, { topicId }: TopicImage): void {
    assertLoggedIn(this.#parts.broker, this.#caller);
    access.refresh();
    const problem = access.keyProblem(topicId, this.request.key);
    if (problem !== undefined) {
      throw problem;
    }
  }

  async #read(topic: TopicImage): Promise<KeyStep> {
    const { broker } = this.#parts;
    const { key, limit = LIMIT_MAX } = this.request;
    const { topicId } = topic;
    const { leader, partition } = leaderOfKey(broker, topic, key);
    const isLatest = this.request.isLatest && this.#origin === undefined;
    const request = { topicId, key, after: this.#after, limit, isLatest };
    const options = { channel: "clients", timeoutMs: READ_TIMEOUT_MS } as const;
    const { body, records } = await broker.nodes.request(leader, "readKey", request, options);
    const { hasMore, lastEpoch, nextOffset: fetchOffset, origin, version } = body;
    const step = this.#take(partition, records, origin);
    this.#origin = origin;
    this.#position = hasMore ? undefined : { topicId, partition, fetchOffset, lastEpoch };
    const mayBeIncomplete = isLatest
      ? body.mayBeOutdated === true || (step.lines.length === 0 && body.mayBeDeleted)
      : body.mayBeDeleted || body.mayBeCompacted;
    return { ...step, version, hasMore, mayBeIncomplete };
  }

  async #follow(topic: TopicImage, position: KeyPosition): Promise<KeyStep> {
    const { key, live } = this.request;
    const { leader } = leaderOfKey(this.#parts.broker, topic, key);
    const report = await this.#parts.feedOf(leader).next(key, position);
    const error = report.errorCode === 0 ? undefined : errorFromItem(report);
    // The index tells whether a break in the log concerns this key. It also serves a long poll,
    // whose page obeys its limit and has the key's confirmed version.
    const isBroken = report.isDiverging || error?.code === "OFFSET_OUT_OF_RANGE";
    if (isBroken || (live === "long-poll" && report.recordsLength > 0)) {
      return await this.#read(topic);
    }
    if (error !== undefined) {
      throw error;
    }
    const step = this.#take(position.partition, report.batches, this.#origin ?? "");
    this.#position = { ...position, fetchOffset: report.nextOffset, lastEpoch: report.lastEpoch };
    return step;
  }

  /** Moves the reader past a leader's batches, which are uncompressed. */
  #take(partition: number, batches: Uint8Array, origin: string): KeyStep {
    if (!this.#parts.shared.mayHold(batches.length)) {
      throw noRoom();
    }
    const lines: KeyLine[] = [];
    for (const { header, position } of batchHeaders(batches)) {
      const payload = batches.subarray(
        position + RECORD_BATCH_HEADER_BYTES,
        position + header.sizeBytes,
      );
      for (const walker = new RecordWalker(header, payload); walker.next(); ) {
        lines.push(lineOf(partition, walker, origin, this.request));
      }
    }
    this.#after = lines.at(-1)?.version ?? this.#after;
    return {
      lines,
      sizeBytes: batches.length,
      version: this.#after,
      hasMore: false,
      mayBeIncomplete: false,
    };
  }
}

function lineOf(
  partition: number,
  record: RecordAt,
  origin: string,
  { encoding }: KeyRead,
): KeyLine {
  const version = versionOfRecord(record, origin);
  // The walker moves on before the line is written.
  return { version, json: encodeLine(partition, { ...record }, encoding, version) };
}

// Reads a key for one HTTP client: first its history from the index, and then its new records.
// The leader is asked with a node's permissions, so each step checks the reader's own.

import type { Answer } from "@millrace/client-core";
import {
  type KeyAttempts,
  type KeyEvent,
  type KeyPoll,
  type KeyPosition,
  type KeyQuery,
  keyEventsIn,
  type PendingKeys,
  readKeyPage,
} from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import { isTopicReplaced } from "@millrace/controller";
import { isMillraceError, type MillraceError, type NodeId } from "@millrace/protocol";
import { topicNamed } from "../../../handlers/base/topic-named.js";
import { topicResource } from "../../../requests/authorization.js";
import type { Caller } from "../../../requests/caller.js";
import { execute } from "../../../requests/execute.js";
import { type Call, createCall, type Operation } from "../../../requests/operation.js";
import type { Access } from "../../../security/access.js";
import { encodeLine } from "../lines/encode-line.js";
import { noRoom } from "../lines/large-lines.js";
import { LIMIT_MAX } from "../reading/read-request.js";
import { POLL_MS, type SharedReads } from "../reading/shared-reads.js";
import { assertLoggedIn, isPassing } from "../reading/topic-reader.js";
import type { HttpApiBroker } from "../services.js";
import { leaderOfKey } from "./key-leader.js";
import type { KeyRead } from "./key-requests.js";

/** A leader waits less long for an open transaction or for its index. */
export const READ_TIMEOUT_MS = 8_000;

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
  readonly hasEarlier?: boolean | undefined;
  readonly mayBeIncomplete: boolean;
  /** A switch-over has moved the topic to another cluster. */
  readonly mayBeOutdated?: boolean;
  /** The reason why the key cannot be read at the moment. */
  readonly problem?: MillraceError;
}

export interface ReaderParts {
  readonly broker: HttpApiBroker;
  readonly shared: SharedReads;
  readonly pending: PendingKeys;
  pollAt(leader: NodeId): KeyPoll;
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
  readonly #attempt: KeyAttempts;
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
    this.#attempt = parts.pending.attemptsFor(request.topic, request.key);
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
      return isTopicReplaced(broker.controller.image, topic.topicId)
        ? { ...step, mayBeOutdated: true }
        : step;
    } catch (error) {
      if (!isMillraceError(error) || !isPassing(error)) {
        throw error;
      }
      await broker.runtime.clock.sleep(POLL_MS);
      return { ...this.#take(0, [], 0), problem: error };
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
    const { before, key, last, limit = LIMIT_MAX } = this.request;
    const { topicId } = topic;
    const { leader, partition } = leaderOfKey(broker, topic, key);
    const isLatest = this.request.isLatest && this.#origin === undefined;
    const query = { after: this.#after, limit, isLatest, ...(isLatest && { before, last }) };
    const options = { channel: "clients", timeoutMs: READ_TIMEOUT_MS } as const;
    const ask = (part: KeyQuery): Promise<Answer<"readKey">> =>
      broker.nodes.request(leader, "readKey", { topicId, key, ...part }, options);
    const source = { topic: topic.name, ask, compute: broker.runtime.compute };
    const page = await this.#attempt(() => readKeyPage(source, query));
    const { hasEarlier, hasMore, lastEpoch, mayBeIncomplete, nextOffset, version } = page;
    const step = this.#take(partition, page.events, page.sizeBytes);
    this.#after = page.sizeBytes > 0 ? version : this.#after;
    this.#origin = page.origin;
    this.#position = hasMore
      ? undefined
      : { key, topicId, partition, fetchOffset: nextOffset, lastEpoch };
    return { ...step, version, hasEarlier, hasMore, mayBeIncomplete };
  }

  async #follow(topic: TopicImage, position: KeyPosition): Promise<KeyStep> {
    const { broker } = this.#parts;
    const { key, partition } = position;
    const next = await this.#parts.pollAt(leaderOfKey(broker, topic, key).leader).next(position);
    // The index also serves a long poll, whose page obeys its limit and has the key's confirmed version.
    if (next === undefined || (this.request.live === "long-poll" && next.batches.length > 0)) {
      return await this.#read(topic);
    }
    const { batches, report } = next;
    const source = { topic: topic.name, partition, origin: this.#origin ?? "" };
    // A copy, because a slow client would otherwise keep the whole response in memory.
    const events = keyEventsIn(new Uint8Array(batches), source, broker.runtime.compute);
    const step = this.#take(partition, events, batches.length);
    this.#position = { ...position, fetchOffset: report.nextOffset, lastEpoch: report.lastEpoch };
    return step;
  }

  /** Moves the reader past the events. */
  #take(partition: number, events: readonly KeyEvent[], sizeBytes: number): KeyStep {
    if (!this.#parts.shared.mayHold(sizeBytes)) {
      throw noRoom();
    }
    const lines = events.map(({ record, version }) => ({
      version,
      json: encodeLine(partition, record, this.request.encoding, version),
    }));
    this.#after = lines.at(-1)?.version ?? this.#after;
    return { lines, sizeBytes, version: this.#after, hasMore: false, mayBeIncomplete: false };
  }
}

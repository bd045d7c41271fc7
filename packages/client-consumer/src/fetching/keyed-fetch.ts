// The fetch of a consumer with `keys`. The broker sends only those keys' records, and the offset up to
// which it has searched. An empty batch stands for the rest, as after compaction, so the other parts of
// the consumer see an ordinary response.

import type { Answer, RequestOptions } from "@millrace/client-core";
import { KEY_POLL_SESSION_ID, keyReportsIn } from "@millrace/client-core";
import {
  errorCode,
  isMillraceError,
  type NodeId,
  type Offset,
  placeholderBatches,
  type RequestOf,
  type WireErrorName,
} from "@millrace/protocol";
import { joined } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";
import type { FetchedPartition } from "./fetch-answer.js";
import type { FetchPartition } from "./fetch-session.js";

const SESSION_ID_MIN = KEY_POLL_SESSION_ID + 1;
const SESSION_IDS = 2 ** 31 - SESSION_ID_MIN;
/** A request that fails with one of these would always fail, so each partition gets the error. */
const lastingErrors: ReadonlySet<string> = new Set(["POLICY_VIOLATION", "UNSUPPORTED_VERSION"]);

export class KeyedFetch {
  readonly #client: ClusterPort;
  readonly #nodeId: NodeId;
  readonly #keys: readonly Uint8Array[];
  readonly #sessionId: number;
  #requestCount = 0;

  constructor(client: ClusterPort, nodeId: NodeId, keys: readonly Uint8Array[]) {
    this.#client = client;
    this.#nodeId = nodeId;
    this.#keys = keys;
    this.#sessionId = SESSION_ID_MIN + client.runtime.random.below(SESSION_IDS);
  }

  /** @param awaitedOffsets for each partition of the request */
  async fetch(
    request: RequestOf<"fetch">,
    awaitedOffsets: readonly Offset[],
    options: RequestOptions,
  ): Promise<Answer<"fetch">> {
    const { partitions } = request;
    const reads = partitions.map(
      ({ fetchOffset, lastFetchedEpoch: lastEpoch, partition, topicId }, id) => ({
        id,
        topicId,
        partition,
        keyIndex: -1,
        fetchOffset,
        lastEpoch,
        awaitedOffset: awaitedOffsets[id] ?? -1,
      }),
    );
    // The first partitions can fill the response, so each comes first in turn.
    reads.push(...reads.splice(0, this.#requestCount++ % reads.length));
    try {
      return this.#asFetch(partitions, await this.#request(request, reads, options));
    } catch (error) {
      if (!isMillraceError(error) || !lastingErrors.has(error.code)) {
        throw error;
      }
      const failure = {
        errorCode: errorCode(error.code as WireErrorName),
        errorMessage: error.reason,
      };
      const refused = partitions.map((wanted) => ({ ...nothingFor(wanted), ...failure }));
      return { body: { sessionId: 0, partitions: refused }, records: new Uint8Array(0) };
    }
  }

  /** Ends the long poll, which would use a credit of the connection until its time is over. */
  endPoll(options: RequestOptions): Promise<unknown> {
    return this.#request({ isolationLevel: 1, maxBytes: 0, maxWaitMs: 0 }, [], options);
  }

  #request(
    {
      isolationLevel,
      maxBytes,
      maxWaitMs,
    }: Pick<RequestOf<"fetch">, "isolationLevel" | "maxBytes" | "maxWaitMs">,
    reads: RequestOf<"fetchKeys">["reads"],
    options: RequestOptions,
  ): Promise<Answer<"fetchKeys">> {
    const body = {
      sessionId: this.#sessionId,
      sequence: -1,
      maxWaitMs,
      maxBytes,
      isolationLevel,
      keys: this.#keys,
      reads,
      forgotten: [],
    };
    return this.#client.request({ nodeId: this.#nodeId }, "fetchKeys", body, options);
  }

  #asFetch(asked: readonly FetchPartition[], answer: Answer<"fetchKeys">): Answer<"fetch"> {
    const chunks: Uint8Array[] = [];
    const partitions = keyReportsIn(answer).map(({ batches, report }): FetchedPartition => {
      const {
        errorCode: code,
        errorMessage,
        highWatermark,
        lastEpoch,
        logStartOffset,
        nextOffset,
      } = report;
      const wanted = asked[report.id] as FetchPartition;
      const fetched = {
        ...nothingFor(wanted),
        errorCode: code,
        errorMessage,
        highWatermark,
        logStartOffset,
      };
      if (report.isDiverging) {
        return { ...fetched, divergingEpoch: lastEpoch, divergingEndOffset: nextOffset };
      }
      if (code !== 0 || nextOffset <= wanted.fetchOffset) {
        return fetched;
      }
      const last = {
        firstOffset: nextOffset - 1,
        lastOffset: nextOffset - 1,
        leaderEpoch: lastEpoch,
        maxTimestamp: -1,
      };
      const own = [batches, ...placeholderBatches(last, this.#client.runtime.compute)];
      chunks.push(...own);
      return { ...fetched, recordsLength: own.reduce((sum, { length }) => sum + length, 0) };
    });
    return { body: { sessionId: 0, partitions }, records: joined(chunks) };
  }
}

const nothingFor = ({ partition, topicId }: FetchPartition): FetchedPartition => ({
  topicId,
  partition,
  errorCode: 0,
  highWatermark: -1,
  lastStableOffset: -1,
  logStartOffset: -1,
  recordsLength: 0,
  leaderId: -1,
  leaderEpoch: -1,
  divergingEpoch: -1,
  divergingEndOffset: -1,
  damageEndOffset: -1,
  errorMessage: null,
});

// Sends the envelopes of unique jobs to their queue's leader, which stores those whose ids are free.
// The jobs that arrive during one request share the next. The leader knows a repeated job by its token.

import { errorFromItem } from "@millrace/client-core";
import {
  isMillraceError,
  MillraceError,
  RecordBatchBuilder,
  type ResponseOf,
  reasonOf,
  type TopicId,
  UNIQUE_JOBS_MAX,
  wireErrors,
} from "@millrace/protocol";
import { deliveryError } from "../batches/delivery-errors.js";
import type { Enclosed, EnvelopesOptions } from "./envelopes.js";
import type { SingleCall } from "./send-calls.js";
import type { TakenRecord } from "./taken-record.js";

const REQUEST_BYTES = 512 * 1024;

type Options = Omit<EnvelopesOptions, "partitioner">;

interface Line {
  readonly topic: string;
  readonly topicId: TopicId;
  /** The unanswered calls with their envelopes, oldest first. */
  readonly calls: Map<SingleCall, TakenRecord>;
  /** The calls of the request that is under way. */
  sending: readonly SingleCall[];
}

/** Whether the request has certainly stored nothing. */
const isRefusal = (error: unknown): boolean =>
  isMillraceError(error) &&
  (error.code in wireErrors
    ? error.code !== "REQUEST_TIMED_OUT" && error.code !== "UNKNOWN_SERVER_ERROR"
    : error.code === "CONNECTION_FAILED");

/** Only fresh metadata shows whether the topic was deleted, or is too new for its leader. */
const afterRefresh = (cause: unknown): unknown =>
  isMillraceError(cause) && cause.code === "UNKNOWN_TOPIC_ID"
    ? new MillraceError("LEADER_NOT_AVAILABLE", reasonOf(cause), { cause })
    : cause;

export class UniqueSends {
  readonly #options: Options;
  readonly #lines = new Map<TopicId, Line>();
  /** The calls that an earlier attempt may have stored. */
  readonly #inDoubt = new WeakSet<SingleCall>();

  constructor(options: Options) {
    this.#options = options;
  }

  submit(call: SingleCall, { envelope, topic, topicId }: Enclosed): void {
    const line: Line = this.#lines.get(topicId) ?? {
      topic,
      topicId,
      calls: new Map(),
      sending: [],
    };
    line.calls.set(call, envelope);
    if (!this.#lines.has(topicId)) {
      void this.#drain(line);
    }
  }

  /** Ends the attempts for a call. Returns whether its job is certainly not stored. */
  withdraw(call: SingleCall): boolean {
    return [...this.#lines.values()].some(
      ({ calls, sending }) =>
        calls.delete(call) && !sending.includes(call) && !this.#inDoubt.has(call),
    );
  }

  async #drain(line: Line): Promise<void> {
    const { client, ...limits } = this.#options;
    const { calls, topic, topicId } = line;
    this.#lines.set(topicId, line);
    while (calls.size > 0) {
      const attempted: SingleCall[] = [];
      try {
        await client.retry(() => this.#attempt(line, attempted), {
          ...limits,
          operation: "adding unique jobs",
        });
      } catch (cause) {
        const code = isMillraceError(cause) && !limits.signal?.aborted ? cause.code : "CLOSED";
        // A refusal concerns one request. An outage would fail the calls behind it too.
        const isOfRequest =
          attempted.length > 0 && isMillraceError(cause) && isRefusal(cause) && !cause.retriable;
        for (const call of isOfRequest ? attempted : [...calls.keys()]) {
          calls.delete(call);
          const definite = !this.#inDoubt.has(call) && !line.sending.includes(call);
          call.reject(deliveryError({ code, message: reasonOf(cause), cause, topic, definite }));
        }
      }
    }
    this.#lines.delete(topicId);
  }

  /** @param sent is filled with the calls of the request */
  async #attempt(line: Line, sent: SingleCall[]): Promise<void> {
    const { client, signal } = this.#options;
    sent.length = 0;
    const nodeId = await this.#leaderOf(line);
    const builder = new RecordBatchBuilder();
    let bytes = 0;
    for (const [call, envelope] of line.calls) {
      bytes += RecordBatchBuilder.estimateBytes(envelope);
      if (sent.length === UNIQUE_JOBS_MAX || (sent.length > 0 && bytes > REQUEST_BYTES)) {
        break;
      }
      builder.append(envelope);
      sent.push(call);
    }
    if (sent.length === 0) {
      return;
    }
    const options = { records: [builder.build({ compute: client.runtime.compute })], signal };
    let body: ResponseOf<"addUniqueJobs"> | undefined;
    line.sending = sent;
    try {
      ({ body } = await client.request(
        { nodeId },
        "addUniqueJobs",
        { topicId: line.topicId },
        options,
      ));
      settle(line, body);
    } catch (error) {
      for (const call of (body?.isInDoubt ?? !isRefusal(error)) ? sent : []) {
        this.#inDoubt.add(call);
      }
      throw afterRefresh(error);
    } finally {
      line.sending = [];
    }
  }

  async #leaderOf({ topic, topicId }: Line): Promise<number> {
    const { client, signal } = this.#options;
    const current = await client.metadata.topic(topic, { signal });
    if (current.topicId !== topicId) {
      const message = "the topic has been deleted";
      throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", message, { retriable: false });
    }
    const nodeId = current.partitions[0]?.leaderId ?? -1;
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE");
    }
    return nodeId;
  }
}

/** Resolves the calls that have an outcome. @throws MillraceError the error of the others */
function settle({ calls, sending, topic }: Line, body: ResponseOf<"addUniqueJobs">): void {
  const { fsynced, outcomes, replicas } = body;
  for (const [index, call] of sending.entries()) {
    const outcome = outcomes[index];
    if (outcome && calls.delete(call)) {
      const { differs, isDuplicate: duplicate, offset, scheduledId: id, timestamp } = outcome;
      const stored = { topic, partition: 0, offset, timestamp, replicas, fsynced, duplicate };
      call.resolve(Object.assign(stored, id === null ? {} : { id }, differs ? { differs } : {}));
    }
  }
  if (sending.some((call) => calls.has(call))) {
    throw body.errorCode === 0
      ? new MillraceError("PROTOCOL_VIOLATION", "the response lacks the outcome of a job")
      : errorFromItem(body);
  }
}

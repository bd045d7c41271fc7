// Sends conditional appends. Those that begin together share a request to their leader. Every attempt
// of an append has the same id, by which a leader recognizes one that is stored.

import {
  AbortSource,
  abortedError,
  type ClusterClient,
  errorFromItem,
  throwIfAborted,
  type Warn,
  warnerOf,
} from "@millrace/client-core";
import type { ProducerRecord } from "@millrace/client-producer";
import { BrokerWarnings, takeGuarded } from "@millrace/client-producer";
import {
  isMillraceError,
  keyLimits,
  MillraceError,
  type NodeId,
  provesNotAppended,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RecordInput,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import type { SendTracer } from "../../send-tracer.js";
import type { KeyAppended } from "../key-options.js";
import {
  atKeyLeader,
  type Deadline,
  KEYS_CHANNEL,
  type KeyLeader,
  type NamedKey,
  withDeadline,
} from "./key-leader.js";

const SHARED_BYTES_MAX = new Budget("appends.request.bytes", 256 * 1024);
const SHARED_APPENDS_MAX = new Budget("appends.request.appends", 256);
/** The connection for appends that wait for a transaction, so that they hold up no others. */
const WAITS_CHANNEL = "key-waits";
const ID_WORDS = 3;

type Result = ResponseOf<"appendKeys">["results"][number];

interface AppendCall extends Deadline {
  readonly expect: string;
  readonly appendId: string | undefined;
}

interface Attempt {
  readonly entry: RequestOf<"appendKeys">["appends"][number];
  readonly records: readonly RecordInput[];
  readonly signal: AbortSignalLike;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
}

/** The attempts that will share a request. */
interface AppendBatch {
  readonly attempts: Attempt[];
  /** A request that no caller waits for must not leave later, when its connection comes back. */
  readonly unwanted: AbortSource;
  bytes: number;
  recordCount: number;
}

export class KeyAppends {
  readonly #cluster: ClusterClient;
  readonly #aroundSend: SendTracer | undefined;
  readonly #warn: Warn;
  readonly #warnings = new BrokerWarnings();
  readonly #open = new Map<NodeId, AppendBatch>();
  readonly #idPrefix: string;
  #idCount = 0;

  constructor(cluster: ClusterClient, aroundSend: SendTracer | undefined) {
    const { logger, random } = cluster.runtime;
    this.#cluster = cluster;
    this.#aroundSend = aroundSend;
    this.#warn = warnerOf(logger);
    this.#idPrefix = Array.from({ length: ID_WORDS }, () =>
      random.below(2 ** 31).toString(36),
    ).join("");
  }

  append(
    named: NamedKey,
    records: readonly ProducerRecord[],
    call: AppendCall,
  ): Promise<KeyAppended> {
    return (
      this.#aroundSend?.(records, (traced) => this.#append(named, [traced].flat(), call)) ??
      this.#append(named, records, call)
    );
  }

  async #append(
    named: NamedKey,
    given: readonly ProducerRecord[],
    call: AppendCall,
  ): Promise<KeyAppended> {
    const cluster = this.#cluster;
    const write = { expect: call.expect, nowMs: cluster.runtime.clock.nowMs(), warn: this.#warn };
    const records = given.map((record, index) => {
      const { headers, timestamp, value } = takeGuarded(record, write, index);
      return { key: null, value, headers, timestamp };
    });
    const { key } = named;
    const { expect } = call;
    const isNamed = call.appendId !== undefined;
    const appendId = call.appendId ?? `${this.#idPrefix}.${(this.#idCount++).toString(36)}`;
    let mayBeStored = false;
    let isAlone = false;
    const attempt = async (leader: KeyLeader, signal: AbortSignalLike): Promise<KeyAppended> => {
      const { nodeId, topicId } = leader;
      const entry = {
        topicId,
        key,
        expect,
        recordCount: records.length,
        appendId,
        isNamed,
        isRepeat: mayBeStored,
      };
      throwIfAborted(signal);
      const sent = new Promise<Result>((resolve, reject) => {
        const { attempts, unwanted } = this.#enqueue(
          nodeId,
          { entry, records, signal, resolve, reject },
          isAlone,
        );
        // The signal ends with this append, so its listener need not be removed.
        signal.addEventListener("abort", () => {
          reject(abortedError(signal));
          if (attempts.every((each) => each.signal.aborted)) {
            unwanted.abort(signal.reason);
          }
        });
      });
      try {
        const { isDuplicate, version } = await sent;
        return { version: version as string, ...(isNamed && { duplicate: isDuplicate }) };
      } catch (error) {
        mayBeStored ||= !isMillraceError(error) || !provesNotAppended(error.code);
        if (isAlone || !isMillraceError(error) || error.code !== "KEY_PENDING") {
          throw error;
        }
        isAlone = true;
        return await attempt(leader, signal);
      }
    };
    try {
      return await withDeadline(cluster, call, (signal) =>
        atKeyLeader(cluster, named, { signal, operation: "appending to a key" }, (leader) =>
          attempt(leader, signal),
        ),
      );
    } catch (error) {
      throw isMillraceError(error) ? withOutcome(error, named, mayBeStored) : error;
    }
  }

  #enqueue(nodeId: NodeId, attempt: Attempt, isAlone: boolean): AppendBatch {
    const { key, recordCount } = attempt.entry;
    const bytes = attempt.records.reduce(
      (sum, record) => sum + RecordBatchBuilder.estimateBytes(record),
      key.length,
    );
    const open = this.#open.get(nodeId);
    const fits =
      open !== undefined &&
      !open.unwanted.signal.aborted &&
      open.attempts.length < SHARED_APPENDS_MAX.limit &&
      open.bytes + bytes <= SHARED_BYTES_MAX.limit &&
      open.recordCount + recordCount <= keyLimits.recordsPerRequest;
    if (fits && !isAlone) {
      open.attempts.push(attempt);
      open.bytes += bytes;
      open.recordCount += recordCount;
      return open;
    }
    const batch = { attempts: [attempt], unwanted: new AbortSource(), bytes, recordCount };
    if (isAlone) {
      void this.#send(nodeId, batch, WAITS_CHANNEL);
      return batch;
    }
    this.#open.set(nodeId, batch);
    this.#cluster.runtime.clock.defer(() => {
      if (this.#open.get(nodeId) === batch) {
        this.#open.delete(nodeId);
      }
      void this.#send(nodeId, batch, KEYS_CHANNEL);
    });
    return batch;
  }

  /** Settles each attempt that is still wanted, and never rejects. */
  async #send(nodeId: NodeId, batch: AppendBatch, channel: string): Promise<void> {
    const cluster = this.#cluster;
    const { compute, logger } = cluster.runtime;
    const attempts = batch.attempts.filter(({ signal }) => !signal.aborted);
    if (attempts.length === 0) {
      return;
    }
    try {
      const builder = new RecordBatchBuilder({
        initialBytes: RECORD_BATCH_HEADER_BYTES + batch.bytes,
      });
      for (const { records } of attempts) {
        for (const record of records) {
          builder.append(record);
        }
      }
      const request = {
        timeoutMs: cluster.requestTimeoutMs,
        appends: attempts.map(({ entry }) => entry),
      };
      const options = {
        channel,
        records: [builder.build({ compute })],
        signal: batch.unwanted.signal,
      };
      const { results } = (await cluster.request({ nodeId }, "appendKeys", request, options)).body;
      this.#warnings.log(logger, results);
      for (const [index, { reject, resolve }] of attempts.entries()) {
        const result = results[index];
        if (result?.errorCode === 0) {
          resolve(result);
        } else {
          reject(
            result
              ? errorFromItem(result)
              : new MillraceError("PROTOCOL_VIOLATION", "the response lacks an append"),
          );
        }
      }
    } catch (error) {
      for (const { reject } of attempts) {
        reject(error);
      }
    }
  }
}

/** A leader reports a conflict only if no attempt is stored. */
function withOutcome(
  error: MillraceError,
  { topic }: NamedKey,
  mayBeStored: boolean,
): MillraceError {
  const { code, reason, retriable } = error;
  const definite = !mayBeStored || code === "VERSION_CONFLICT";
  const advice =
    code === "MESSAGE_TOO_LARGE"
      ? "; all records of an append must fit into one batch of its topic"
      : "";
  const subject = code === "VERSION_CONFLICT" ? "" : `${topic}: `;
  const message = `${subject}${reason}${advice} (${definite ? "nothing was stored" : "the append may or may not be stored"})`;
  return new MillraceError(code, message, {
    cause: error.cause,
    retriable,
    fatal: false,
    details: { ...error.details, topic, definite },
  });
}

// Brings the conditional append of one POST to its key's leader. Each append has an id, so this node
// can repeat it after a lost response, and so can a client with an Idempotency-Key.

import { errorFromItem, textBytes, toBase64 } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import {
  headersOfCopy,
  isMillraceError,
  keyLimits,
  MillraceError,
  NO_VERSION,
  type NodeId,
  provesNotAppended,
  RecordBatchBuilder,
  type RequestOf,
} from "@millrace/protocol";
import type { HttpResponse } from "@millrace/runtime";
import { retry } from "@millrace/runtime";
import { topicNamed } from "../../../handlers/base/topic-named.js";
import { errorResponse, failure, json } from "../../../http/responses.js";
import type { Call } from "../../../requests/operation.js";
import { forwardedUserOf } from "../../../security/login.js";
import { demandWritableKey } from "../../../security/writable-key.js";
import { sameBytes } from "../../../util/same-bytes.js";
import type { JsonEncoding } from "../../registry/shared.js";
import { invalid } from "../parameters.js";
import { TRAVEL_MS } from "../reading/leader-reads.js";
import { MAY_BE_STORED } from "../responses/errors.js";
import { expectationFor, WILDCARD } from "../sending/preconditions.js";
import { ACKS_TIMEOUT_MS, noRecords, RETRY_FOR_MS, RETRY_MS } from "../sending/record-sender.js";
import { digestOf } from "../sending/request-ids.js";
import { recordsOf } from "../sending/schema-encoding.js";
import type { SentRecord } from "../sending/send-request.js";
import type { HttpApiBroker } from "../services.js";
import { leaderOfKey } from "./key-leader.js";
import { READ_TIMEOUT_MS } from "./key-reader.js";
import type { KeyAppend } from "./key-requests.js";

const PRECONDITION_REQUIRED = 428;
const ID_BYTES = 18;

interface Prepared {
  readonly topic: TopicImage;
  readonly entry: Omit<RequestOf<"appendKeys">["appends"][number], "isRepeat">;
  readonly records: Uint8Array;
}

export class KeyAppender {
  readonly #broker: HttpApiBroker;
  readonly #encoding: JsonEncoding;

  constructor(broker: HttpApiBroker, encoding: JsonEncoding) {
    this.#broker = broker;
    this.#encoding = encoding;
  }

  /** @throws MillraceError only if nothing was stored */
  async append(request: KeyAppend, call: Call): Promise<HttpResponse> {
    const { allowed, idempotencyKey, key } = request;
    const topic = await topicNamed(this.#broker, request.topic);
    if (allowed.length === 0) {
      return failure(
        PRECONDITION_REQUIRED,
        'an append needs the header If-Match: with the ETag of a read, "none" for a new key, or "any" for no check',
      );
    }
    const builder = await this.#batchOf(request, call);
    const entry = {
      topicId: topic.topicId,
      key,
      expect: await expectationFor(allowed, key, () => this.#readVersion(topic, key, call)),
      recordCount: builder.recordCount,
      appendId: this.#idOf(request),
      isNamed: idempotencyKey !== undefined,
    };
    const records = builder.build({ compute: this.#broker.runtime.compute });
    try {
      return await this.#deliver({ topic, entry, records }, call);
    } catch (error) {
      const isConflict = isMillraceError(error) && error.code === "VERSION_CONFLICT";
      throw isConflict && allowed.includes(WILDCARD)
        ? new MillraceError(
            "VERSION_CONFLICT",
            "If-Match: * needs a key with records, and this key has none",
          )
        : error;
    }
  }

  /** Reads with a node's permissions. The caller learns no more than the outcome of its append. */
  async #readVersion(topic: TopicImage, key: Uint8Array, call: Call): Promise<string> {
    const { topicId } = topic;
    demandWritableKey(call.access, topicId, key);
    const request = { topicId, key, after: NO_VERSION, limit: 1, isLatest: true };
    const options = { channel: "clients", timeoutMs: READ_TIMEOUT_MS } as const;
    const { body } = await this.#retry(
      call,
      async () =>
        await this.#broker.nodes.request(this.#leaderOf(topic, key), "readKey", request, options),
    );
    return body.version;
  }

  #leaderOf(topic: TopicImage, key: Uint8Array): NodeId {
    const current = this.#broker.controller.image.topicsById.get(topic.topicId) ?? topic;
    return leaderOfKey(this.#broker, current, key).leader;
  }

  #retry<T>({ caller }: Call, attempt: () => Promise<T>): Promise<T> {
    const isRetriable = (error: unknown): boolean =>
      isMillraceError(error) && error.retriable && caller.isOpen;
    const { clock } = this.#broker.runtime;
    return retry({ clock, pause: RETRY_MS, limitMs: RETRY_FOR_MS, isRetriable }, attempt);
  }

  /** As for a topic, an Idempotency-Key with other content names another request. */
  #idOf(request: KeyAppend): string {
    const { compute, random } = this.#broker.runtime;
    const { idempotencyKey } = request;
    return toBase64(
      idempotencyKey === undefined
        ? random.fill(new Uint8Array(ID_BYTES))
        : compute
            .sha256(textBytes(digestOf(request, compute) + idempotencyKey))
            .subarray(0, ID_BYTES),
    );
  }

  async #batchOf(request: KeyAppend, call: Call): Promise<RecordBatchBuilder> {
    const builder = new RecordBatchBuilder({ initialBytes: 0 });
    const nowMs = this.#broker.runtime.clock.nowMs();
    const maxBytes = this.#broker.partitions.maxBatchBytes(request.topic);
    const steps = call.caller.steps();
    for await (const record of recordsOf(this.#encoding, request, call, false)) {
      // The decoding of one long line can use up a turn.
      await steps.next();
      assertBelongs(record, request.key);
      const { headers, timestamp = nowMs, value } = record;
      builder.append({ key: request.key, value, timestamp, headers: headersOfCopy(headers) });
      if (builder.sizeBytes > maxBytes || builder.recordCount > keyLimits.recordsPerRequest) {
        const message = `an append holds at most ${keyLimits.recordsPerRequest} records within max.message.bytes: send fewer at once`;
        throw new MillraceError("MESSAGE_TOO_LARGE", message);
      }
    }
    if (builder.recordCount === 0) {
      throw noRecords();
    }
    return builder;
  }

  async #deliver(prepared: Prepared, call: Call): Promise<HttpResponse> {
    let mayBeStored = false;
    const attempt = (): Promise<HttpResponse> =>
      this.#attempt(prepared, mayBeStored, call).catch((error: unknown) => {
        mayBeStored ||= !isMillraceError(error) || !provesNotAppended(error.code);
        throw error;
      });
    try {
      return await this.#retry(call, attempt);
    } catch (error) {
      // The leader reports a conflict only after it has searched for the earlier attempts.
      if (mayBeStored && isMillraceError(error) && error.code !== "VERSION_CONFLICT") {
        return errorResponse(error, { status: MAY_BE_STORED });
      }
      throw error;
    }
  }

  async #attempt(
    { entry, records, topic }: Prepared,
    isRepeat: boolean,
    { caller }: Call,
  ): Promise<HttpResponse> {
    const { nodes } = this.#broker;
    const leader = this.#leaderOf(topic, entry.key);
    const forwarded = {
      user: forwardedUserOf(caller.credentials.user),
      request: { timeoutMs: ACKS_TIMEOUT_MS, appends: [{ ...entry, isRepeat }] },
    };
    const options = {
      channel: "clients",
      records,
      timeoutMs: ACKS_TIMEOUT_MS + TRAVEL_MS,
    } as const;
    const { body } = await nodes.request(leader, "forwardAppend", forwarded, options);
    const [result] = body.response.results;
    if (result === undefined || result.errorCode !== 0) {
      throw result === undefined ? new MillraceError("PROTOCOL_VIOLATION") : errorFromItem(result);
    }
    const { errorMessage, isDuplicate, version } = result;
    const duplicate = isDuplicate && entry.isNamed ? true : undefined;
    return json(
      200,
      { version, duplicate, warning: errorMessage ?? undefined },
      { etag: `"${version}"` },
    );
  }
}

function assertBelongs({ key, line, partition, recordId }: SentRecord, own: Uint8Array): void {
  if (key !== null && !sameBytes(key, own)) {
    throw invalid(`line ${line} has another key than the URL: leave the field key out`);
  }
  if (partition !== undefined) {
    throw invalid(`line ${line} has a partition, which the key chooses: leave the field out`);
  }
  if (recordId !== undefined) {
    throw invalid(`line ${line} has a recordId: name the whole append with an Idempotency-Key`);
  }
}

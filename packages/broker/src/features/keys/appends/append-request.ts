// Serves a request with several appends. Each succeeds or fails by itself.

import {
  APPEND_ID_HEADER,
  type DecodedRecord,
  decodeRecords,
  expectationProblem,
  isMillraceError,
  keptBy,
  keyLimits,
  MillraceError,
  pasteable,
  RECORD_BATCH_HEADER_BYTES,
  type RecordInput,
  type RequestOf,
  type ResponseOf,
  type TopicId,
  utf8Of,
  validateProducedBatch,
} from "@millrace/protocol";
import type { Log, LogConfig } from "@millrace/storage";
import type { HandlerResponse } from "../../../handlers/base/handler.js";
import type { Services as ProduceServices } from "../../../handlers/records/produce.js";
import type { Call } from "../../../requests/operation.js";
import type { Access } from "../../../security/access.js";
import { demandWritableKey } from "../../../security/writable-key.js";
import { itemError } from "../../../util/wire-error.js";
import { type KeyFigures, type TargetServices, targetOf } from "../log/key-target.js";
import { KEY_WAIT_TIMEOUT_MS } from "../log/leader-log.js";
import { AppendWriter } from "./append-writer.js";
import { appendToKey } from "./key-append.js";

/** The other appends of a request wait at most this long for one whose index is being built. */
const SHARED_INDEX_TIMEOUT_MS = 250;

export type AppendServices = ProduceServices & TargetServices & { readonly keyFigures: KeyFigures };

type Entry = RequestOf<"appendKeys">["appends"][number];
type Result = ResponseOf<"appendKeys">["results"][number];

export async function appendAll(
  broker: AppendServices,
  { appends, timeoutMs }: RequestOf<"appendKeys">,
  call: Call,
): Promise<HandlerResponse<"appendKeys">> {
  const sent = recordsOf(broker, appends, call.records);
  const isAlone = appends.length === 1;
  const checkOptions = {
    producerId: -1,
    indexTimeoutMs: isAlone ? KEY_WAIT_TIMEOUT_MS : SHARED_INDEX_TIMEOUT_MS,
    transactionWaitMs: () => (isAlone ? KEY_WAIT_TIMEOUT_MS : 0),
  };
  const context = { broker, checkOptions, writer: new AppendWriter(broker, call, timeoutMs) };
  const counts = broker.keyFigures.appends;
  const warned = new Set<TopicId>();
  const serve = async (entry: Entry, given: readonly DecodedRecord[]): Promise<Result> => {
    const { expect, isNamed, isRepeat, key, topicId } = entry;
    try {
      demandExpectation(call.access, topicId, entry);
      const found = targetOf(broker, topicId, key);
      const target = found instanceof Promise ? await found : found;
      const appendId = utf8Of(entry.appendId);
      const records = storedForm(given, key, appendId);
      const append = { key, expect, appendId, isNamed, isRepeat, records };
      const { isDuplicate, version, warning } = await appendToKey(context, target, append);
      counts[isDuplicate ? "repeated" : "stored"] += 1;
      const isFirst = warned.size < warned.add(topicId).size;
      const errorMessage = warning ?? (isFirst ? retentionWarning(target.log.partition.log) : null);
      return { errorCode: 0, version, isDuplicate, errorMessage };
    } catch (error) {
      if (!isMillraceError(error)) {
        throw error;
      }
      counts.conflict += error.code === "VERSION_CONFLICT" ? 1 : 0;
      return { ...itemError(error), version: null, isDuplicate: false };
    }
  };
  let end = 0;
  const results = appends.map((entry) => {
    end += entry.recordCount;
    return serve(entry, sent.slice(end - entry.recordCount, end));
  });
  context.writer.flush();
  return { body: { results: await Promise.all(results) } };
}

/** A conflict tells something about a key, so the rights are checked before the version. */
export function demandExpectation(
  access: Access,
  topicId: TopicId,
  { expect, key }: Pick<Entry, "expect" | "key">,
): void {
  demandWritableKey(access, topicId, key);
  const problem = expectationProblem(expect, key);
  if (problem !== undefined) {
    throw new MillraceError("INVALID_REQUEST", `expect: ${problem}`);
  }
}

function recordsOf(
  { runtime: { compute } }: AppendServices,
  appends: readonly Entry[],
  batch: Uint8Array,
): DecodedRecord[] {
  const count = appends.reduce((sum, { recordCount }) => sum + recordCount, 0);
  if (count > keyLimits.recordsPerRequest) {
    const message = `the appends have ${count} records, and a request takes ${keyLimits.recordsPerRequest}`;
    throw new MillraceError("INVALID_REQUEST", message);
  }
  const header = validateProducedBatch(batch, 0, { compute, maxMessageBytes: batch.length });
  if (
    header.codec !== "none" ||
    header.recordCount !== count ||
    header.sizeBytes !== batch.length
  ) {
    throw new MillraceError(
      "INVALID_REQUEST",
      `the appends need one uncompressed batch with ${count} records`,
    );
  }
  return [...decodeRecords(header, batch.subarray(RECORD_BATCH_HEADER_BYTES))];
}

/** Gives the records their key, and the last one the id. They inherit nothing that steered another record. */
function storedForm(
  given: readonly DecodedRecord[],
  key: Uint8Array,
  appendId: Uint8Array,
): RecordInput[] {
  if (appendId.length === 0) {
    throw new MillraceError("INVALID_REQUEST", "an append needs an id");
  }
  return given.map(({ headers: all, timestamp, value }, index) => {
    const headers = [...keptBy("append", all)];
    if (index === given.length - 1) {
      headers.push({ key: APPEND_ID_HEADER, value: appendId });
    }
    return { key, value, timestamp, headers };
  });
}

/** Such a topic has a `retention.ms` only by choice, but it inherits `retention.bytes`. */
const deletes = ({ cleanupPolicy, retentionBytes }: LogConfig): boolean =>
  cleanupPolicy !== "compact" && retentionBytes >= 0;

const warnings = new WeakMap<Log, string>();

/** A client logs each warning once. */
export function retentionWarning(log: Log): string | null {
  if (!deletes(log.config)) {
    return null;
  }
  const warning =
    warnings.get(log) ??
    `retention.bytes of topic ${log.topic} deletes old records, so its keys lose their history. To keep it: ${pasteable`millrace topics alter ${log.topic} --set retention.bytes=-1`}`;
  warnings.set(log, warning);
  return warning;
}

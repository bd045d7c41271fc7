// Stores a transaction's batch if its keys have their expected versions. Until the transaction ends,
// its records make other appends of those keys wait.
//
// Two transactions can each hold a key that the other needs. So only the one with the lower producer
// id waits for long. The other gets `KEY_PENDING`, and its client rolls it back and stores it again.

import {
  type BatchHeader,
  errorCode,
  isMillraceError,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  readBatchHeader,
} from "@millrace/protocol";
import { ANY_VERSION, nameKinds } from "@millrace/protocol/internal";
import type { Answer } from "../../../handlers/base/handler.js";
import { appendBatches, refuse } from "../../../handlers/records/produce.js";
import type { Call } from "../../../requests/operation.js";
import { wireErrorOf } from "../../../util/wire-error.js";
import { confirmLeader, type KeyTarget, targetOf } from "../log/key-target.js";
import { PATIENCE_MS } from "../log/led-log.js";
import { type AppendServices, demandExpectation, retentionWarning } from "./append-request.js";
import { checkVersion, conflictError, type Expectation } from "./version-check.js";

/** Even the higher id waits this long, because the holder is often about to commit. */
const YIELD_AFTER_MS = 50;
const ALL_REPLICAS = -1;

type Request = RequestOf<"produceExpecting">;

/** Reports an error in the partition's entry, as `produce` does. */
export async function appendInTransaction(
  broker: AppendServices,
  request: Request,
  call: Call,
): Promise<Answer<"produceExpecting">> {
  const produced = await checkAndAppend(broker, request, call).catch((error: unknown) => {
    if (!isMillraceError(error)) {
      throw error;
    }
    const { error: name, message } = wireErrorOf(error);
    return refuse({ ...request, recordsLength: 0 }, name, message);
  });
  return { body: { response: { partitions: [produced] } } };
}

async function checkAndAppend(
  broker: AppendServices,
  request: Request,
  call: Call,
): Promise<ResponseOf<"produce">["partitions"][number]> {
  const { deduplicate, partition, timeoutMs, topicId } = request;
  const target = await targetOfAll(broker, request, call);
  const header = readBatchHeader(call.records);
  if (!header.isTransactional) {
    throw new MillraceError(
      "INVALID_REQUEST",
      "the batch belongs to no transaction; use appendKeys",
    );
  }
  const { log, names } = target.log.partition;
  const expectations = request.expectations.map(({ expect, key }) => ({
    key,
    expect,
    hash: names.hashOf(key, nameKinds.key),
  }));
  const partitions = [{ topicId, partition, recordsLength: call.records.length }];
  const produce = { acks: ALL_REPLICAS, timeoutMs, partitions, deduplicate, knowsDiffers: true };
  // The log answers a repeated or fenced batch by its sequence number, and stores nothing.
  const isDecided = (): boolean => log.producers.check(header).kind !== "in order";
  for (;;) {
    target.log.assertCurrent();
    const observations = expectations
      .filter(({ expect }) => expect !== ANY_VERSION)
      .map(({ hash }) => names.heads.observe(hash));
    try {
      const areMet = !isDecided() && (await checkAll(broker, target, expectations, header));
      if (!areMet && !isDecided()) {
        continue;
      }
      const isUnchanged = (): boolean =>
        areMet && target.log.isCurrent && observations.every(({ changes }) => changes === 0);
      // The bytes are not released, because another attempt may need them.
      const attempt = {
        ...call,
        releaseRecords: () => {},
        precondition: () => isDecided() || isUnchanged(),
      };
      const [produced] = (await appendBatches(broker, produce, attempt)).body.partitions;
      if (produced?.errorCode === 0) {
        broker.keyFigures.appends[areMet ? "stored" : "repeated"] += expectations.length;
        const errorMessage = produced.errorMessage ?? retentionWarning(log);
        return { ...produced, errorMessage };
      }
      if (produced !== undefined && produced.errorCode !== errorCode("KEY_PENDING")) {
        return produced;
      }
    } finally {
      for (const observation of observations) {
        names.heads.end(observation);
      }
    }
  }
}

async function targetOfAll(
  broker: AppendServices,
  { expectations, partition, topicId }: Request,
  { access }: Call,
): Promise<KeyTarget> {
  const targets: KeyTarget[] = [];
  for (const expectation of expectations) {
    demandExpectation(access, topicId, expectation);
    targets.push(await targetOf(broker, topicId, expectation.key));
  }
  if (
    targets[0] === undefined ||
    targets.some(({ log }) => log.partition.partition !== partition)
  ) {
    const message = `the request needs one or more expectations, all for keys of partition ${partition}`;
    throw new MillraceError("INVALID_REQUEST", message);
  }
  return targets[0];
}

/** Resolves to false if the check must begin again. */
async function checkAll(
  broker: AppendServices,
  target: KeyTarget,
  expectations: readonly Expectation[],
  { producerId }: BatchHeader,
): Promise<boolean> {
  const patienceFor = (holder: BatchHeader): number =>
    producerId < holder.producerId ? PATIENCE_MS : YIELD_AFTER_MS;
  const asker = { producerId, patienceMs: PATIENCE_MS, patienceFor };
  for (const expectation of expectations) {
    const verdict = await checkVersion(target, expectation, asker);
    if (verdict === "changed") {
      return false;
    }
    if (verdict === "mismatch") {
      await confirmLeader(broker, target.log);
      broker.keyFigures.appends.conflict += 1;
      throw conflictError(target, expectation);
    }
  }
  return true;
}

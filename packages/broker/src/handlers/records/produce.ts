// The handler of produce requests. A request has one batch for each of several partitions, and each
// batch succeeds or fails by itself. A batch passes these steps:
//
//   1. authorize  `authorizeAll` checks that the caller may write to the topic.
//   2. order      `inAppendOrder` makes it wait for the connection's earlier batches for that partition.
//   3. route      `routeToPartition` finds the partition, and checks with the coordinator if it is transactional.
//   4. write      The partition's `Appender` validates it, drops duplicates, and appends it to the log.
//   5. wait       A `DurabilityWait` waits until it is as durable as `acks` asks. With `acks=all` that is when
//                 every in-sync follower has fetched and synced it.
//
// The response leaves when every batch has an outcome, or when the request's timeout is over. With
// `acks=0` it does not wait for step 5.
//
// Most batches pass steps 1 to 4 synchronously. The functions therefore return a value or a promise,
// which saves several promises for each batch.
//
// Invariants:
//   1. One connection's batches for one partition are appended in the order in which they arrived.
//   2. The wait of step 5 begins in the same turn of the event loop as the append.
//   3. The request's buffer is released only when the logs have copied all its batches.

import {
  encodeDuplicates,
  errorCode,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  type WireErrorName,
} from "@millrace/protocol";
import type { FlushWaiter } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import type { Acks, Appended, AppendRequest } from "../../partitions/appending/appender.js";
import type { Durability, Partition } from "../../partitions/partition.js";
import type { IdSender } from "../../partitions/record-ids/id-sender.js";
import type { Call } from "../../requests/operation.js";
import { inRequestOrder } from "../../requests/request-order.js";
import { mapSliced } from "../../requests/slices.js";
import { wireErrorOf } from "../../util/wire-error.js";
import type { HandlerResponse, NativeOperation } from "../base/handler.js";
import { refuseRepeats } from "../base/repeats.js";
import { joinTransaction } from "../transactions/transactions.js";
import { inAppendOrder } from "./append-order.js";
import { refuseIfReplaced } from "./replaced-leader.js";

export type Services = Needs<
  | "extensions"
  | "controller"
  | "figures"
  | "fitness"
  | "groups"
  | "partitions"
  | "registration"
  | "runtime"
  | "shards"
>;

type Target = RequestOf<"produce">["partitions"][number];
type BatchResponse = ResponseOf<"produce">["partitions"][number];
type StoredBatch = Extract<Appended, { ok: true }>;

/** A batch in the log. Its outcome is there once it is as durable as asked, or never will be. */
class DurabilityWait implements FlushWaiter {
  readonly target: Target;
  readonly #partition: Partition;
  readonly #stored: StoredBatch;
  readonly #acks: Acks;
  outcome: BatchResponse | undefined;
  /** Called once, when `outcome` is there; not if it is there already. */
  onOutcome: (() => void) | undefined;

  constructor({ entry, target }: IncomingBatch, partition: Partition, stored: StoredBatch) {
    this.target = target;
    this.#partition = partition;
    this.#stored = stored;
    // A duplicate is reported only when the first record is committed.
    this.#acks = stored.duplicates?.size ? -1 : entry.acks;
    // The wait begins synchronously with the append: another batch may get the offsets after a
    // rollback.
    partition.awaitDurability(stored.lastOffset, this.#acks, this);
  }

  flushed(isSynced: boolean): void {
    this.#settle(this.acknowledged(this.#partition.durability(isSynced, this.#acks)));
  }

  failed(reason: Error): void {
    const { error, message } = wireErrorOf(this.#partition.durabilityError(reason));
    const { leaderId, leaderEpoch } = this.#partition;
    const currentLeader = leaderId < 0 ? null : { leaderId, leaderEpoch };
    this.#settle({ ...refuse(this.target, error, message), currentLeader });
  }

  acknowledged(durability: Durability): BatchResponse {
    const { duplicates } = this.#stored;
    return {
      topicId: this.target.topicId,
      partition: this.target.partition,
      errorCode: 0,
      baseOffset: this.#stored.baseOffset,
      logAppendTime: this.#stored.logAppendTime,
      logStartOffset: this.#partition.logStartOffset,
      replicas: durability.replicas,
      fsynced: durability.fsynced,
      errorMessage: this.#stored.warning ?? null,
      currentLeader: null,
      duplicates: duplicates === undefined ? null : encodeDuplicates(duplicates),
    };
  }

  #settle(outcome: BatchResponse): void {
    this.outcome = outcome;
    this.onOutcome?.();
  }
}

export interface ProduceCall
  extends Pick<Call, "access" | "caller" | "holdUntil" | "records" | "releaseRecords"> {
  /** Returns a promise when a batch shall wait for its partition's log instead of being refused. */
  readonly logReady?: (target: Target) => Promise<unknown> | undefined;
  /** Default: the SDK, if the request asks for deduplication. */
  readonly idSender?: IdSender;
  readonly precondition?: AppendRequest["precondition"];
}

export const produce: NativeOperation<"produce", Services> = {
  authorize: { topic: "write" },
  audit: "none",
  quota: "produce",
  handle: appendBatches,
};

export function appendBatches(
  broker: Services,
  request: RequestOf<"produce">,
  call: ProduceCall,
): ResponseOrPromise {
  checkLengths(request, call.records);
  const answer = (appended: readonly WaitOrRefusal[]): ResponseOrPromise => {
    // The logs have their copies.
    call.releaseRecords?.();
    return answerFor(broker, appended, { request, call });
  };
  const whenAppended = (started: readonly BatchInProgress[]): ResponseOrPromise =>
    areAppended(started)
      ? answer(started)
      : Promise.all(started.map((entry) => Promise.resolve(entry))).then(answer);
  const started = inRequestOrder(call.caller.sender, () => authorizeAll(broker, request, call));
  return started instanceof Promise ? started.then(whenAppended) : whenAppended(started);
}

type ResponseOrPromise = HandlerResponse<"produce"> | Promise<HandlerResponse<"produce">>;

/** A batch after step 4: it waits to become durable, or it was refused. */
type WaitOrRefusal = DurabilityWait | BatchResponse;

/** A batch that has begun its steps. It is a promise while one of steps 2 to 4 waits. */
type BatchInProgress = WaitOrRefusal | Promise<WaitOrRefusal>;

/** Whether all appends were synchronous. One is not if its batch must be decompressed first, for example. */
function areAppended(started: readonly BatchInProgress[]): started is readonly WaitOrRefusal[] {
  return started.every((entry) => !(entry instanceof Promise));
}

function answerFor(
  broker: Services,
  started: readonly WaitOrRefusal[],
  { request, call }: { readonly request: RequestOf<"produce">; readonly call: ProduceCall },
): ResponseOrPromise {
  if (request.acks === 0) {
    call.holdUntil(new Promise<void>((resolve) => whenDecided(started, resolve)));
    return {
      body: {
        partitions: started.map((entry) =>
          entry instanceof DurabilityWait ? takenWithoutAcks(entry) : entry,
        ),
      },
    };
  }
  return started.every((entry) => outcomeOf(entry) !== undefined)
    ? { body: { partitions: outcomesOf(started, request.timeoutMs) } }
    : answerWhenDurable(broker, started, { timeoutMs: request.timeoutMs, call });
}

const outcomeOf = (entry: WaitOrRefusal): BatchResponse | undefined =>
  entry instanceof DurabilityWait ? entry.outcome : entry;

/** Calls back once, when the last of them has its outcome; each has only this waiter. */
function whenDecided(started: readonly WaitOrRefusal[], callback: () => void): void {
  let left = 0;
  const onOutcome = (): void => {
    left -= 1;
    if (left === 0) {
      callback();
    }
  };
  for (const entry of started) {
    if (entry instanceof DurabilityWait && entry.outcome === undefined) {
      left += 1;
      entry.onOutcome = onOutcome;
    }
  }
  if (left === 0) {
    callback();
  }
}

/** The byte string must match the list, and each partition stands in it once. */
function checkLengths(request: RequestOf<"produce">, records: Uint8Array): void {
  let total = 0;
  for (const { recordsLength } of request.partitions) {
    total += recordsLength;
  }
  refuseRepeats(request.partitions);
  if (total !== records.length) {
    throw new MillraceError(
      "INVALID_REQUEST",
      `the partitions claim ${total} bytes of records, but the request has ${records.length}`,
    );
  }
}

/** Checks the rights for each batch, and starts the append of those that are allowed. */
function authorizeAll(
  broker: Services,
  request: RequestOf<"produce">,
  call: ProduceCall,
): BatchInProgress[] | Promise<BatchInProgress[]> {
  const { access, caller, logReady, precondition, records } = call;
  const isBorrowed = call.releaseRecords !== undefined;
  const acks = request.acks as Acks;
  const { sender } = caller;
  const nowMs = broker.runtime.clock.nowMs();
  const { principal: owner, writer } = access;
  let position = 0;
  return mapSliced(request.partitions, caller, (target) => {
    const batch = records.subarray(position, position + target.recordsLength);
    position += target.recordsLength;
    // A feature that owns an internal topic checks the rights for its batches itself.
    const admit = broker.extensions.admissionOf?.(target.topicId);
    if (admit !== undefined) {
      const entry = { batch, isBorrowed, acks, owner, sender, writer, nowMs };
      const incoming = { broker, target, logReady, entry, mayBeInternal: true };
      return inAppendOrder(sender, incoming, () =>
        admit(batch, access, target.partition).then(
          () => routeWhenLogIsReady(incoming),
          (reason: unknown) => refusedFor(broker, target, reason),
        ),
      );
    }
    const forbidden = access.topicProblem(target.topicId);
    if (forbidden !== undefined) {
      return refusedFor(broker, target, forbidden);
    }
    const idSender = idSenderOf(request, call);
    const keyPrefixes = access.keyPrefixes(target.topicId);
    const incoming = {
      broker,
      target,
      logReady,
      entry: {
        batch,
        isBorrowed,
        acks,
        owner,
        sender,
        writer,
        nowMs,
        idSender,
        keyPrefixes,
        precondition,
      },
      mayBeInternal: caller.isNode,
    };
    return inAppendOrder(sender, incoming, routeWhenLogIsReady);
  });
}

/** An SDK without ids of its own does not ask, because it may pass others' on unknowingly. */
function idSenderOf(request: RequestOf<"produce">, call: ProduceCall): IdSender | undefined {
  if (call.caller.isNode) {
    return "broker";
  }
  return call.idSender ?? (request.deduplicate === true ? "sdk" : undefined);
}

/** One batch of a request, with all that its steps need. */
interface IncomingBatch {
  readonly broker: Services;
  readonly target: Target;
  readonly logReady: ProduceCall["logReady"];
  readonly entry: AppendRequest & { readonly owner: string };
  readonly mayBeInternal: boolean;
}

function refusedFor(broker: Services, target: Target, reason: unknown): BatchResponse {
  const { error, message } = wireErrorOf(reason);
  broker.figures.refused("produce", error);
  return refuse(target, error, message);
}

function routeWhenLogIsReady(incoming: IncomingBatch): BatchInProgress {
  const ready = incoming.logReady?.(incoming.target);
  return ready === undefined
    ? routeToPartition(incoming)
    : ready.then(routeToPartition.bind(undefined, incoming));
}

/** Finds the partition, joins the batch's transaction if it has one, and calls the appender. */
function routeToPartition(incoming: IncomingBatch): BatchInProgress {
  const { broker, entry, mayBeInternal, target } = incoming;
  const lookup = broker.partitions[mayBeInternal ? "find" : "findWritable"](
    target.topicId,
    target.partition,
  );
  if (!lookup.ok) {
    broker.figures.refused("produce", lookup.error);
    const currentLeader = broker.partitions.currentLeader(target.topicId, target.partition);
    return { ...refuse(target, lookup.error, null), currentLeader };
  }
  if (!broker.registration.isDone) {
    return refuse(target, "STORAGE_FULL", "the disk is so full that this broker only reads");
  }
  const refusal = refuseIfReplaced(broker, target);
  if (refusal !== undefined) {
    return refuse(target, refusal.error, refusal.message);
  }
  const { partition } = lookup;
  const { appender } = partition;
  const joined = joinTransaction(broker, partition, entry);
  if (joined instanceof Promise) {
    return joined.then(
      async () =>
        beginDurabilityWait(
          incoming,
          partition,
          await appender.append({ ...entry, hasJoined: true }),
        ),
      (reason: unknown) => refusedFor(broker, target, reason),
    );
  }
  const outcome = appender.append(joined === true ? { ...entry, hasJoined: true } : entry);
  return outcome instanceof Promise
    ? outcome.then((later) => beginDurabilityWait(incoming, partition, later))
    : beginDurabilityWait(incoming, partition, outcome);
}

/** Begins the wait for a batch that the log has taken, or converts the appender's refusal. */
function beginDurabilityWait(
  incoming: IncomingBatch,
  partition: Partition,
  outcome: Appended,
): WaitOrRefusal {
  const { broker, target } = incoming;
  if (!outcome.ok) {
    // Another replica takes the records soon: worth another try.
    const isReplaced = partition.leader?.handsOver() === true;
    const error = isReplaced ? "KAFKA_STORAGE_ERROR" : outcome.error;
    broker.figures.refused("produce", error);
    return refuse(target, error, outcome.message);
  }
  return new DurabilityWait(incoming, partition, outcome);
}

/**
 * One wait for the whole request: until all of it is as durable as asked, or failed, or the time is
 * over.
 */
function answerWhenDurable(
  broker: Services,
  started: readonly WaitOrRefusal[],
  { timeoutMs, call }: { readonly timeoutMs: number; readonly call: ProduceCall },
): Promise<HandlerResponse<"produce">> {
  return new Promise((resolve) => {
    let releaseRequest = (): void => {};
    const answer = (): void => resolve({ body: { partitions: outcomesOf(started, timeoutMs) } });
    const timer = broker.runtime.clock.setTimer(timeoutMs, () => {
      call.holdUntil(
        new Promise<void>((done) => {
          releaseRequest = done;
        }),
      );
      answer();
    });
    whenDecided(started, () => {
      timer.cancel();
      answer();
      releaseRequest();
    });
  });
}

function outcomesOf(started: readonly WaitOrRefusal[], timeoutMs: number): BatchResponse[] {
  return started.map((entry) =>
    entry instanceof DurabilityWait ? (entry.outcome ?? timedOut(entry, timeoutMs)) : entry,
  );
}

function timedOut({ target }: DurabilityWait, timeoutMs: number): BatchResponse {
  return refuse(
    target,
    "REQUEST_TIMED_OUT",
    `not done within ${timeoutMs} ms; the operation continues and may still take effect`,
  );
}

/** With `acks=0` the response says only that the batch was taken. It has no offset. */
function takenWithoutAcks(entry: DurabilityWait): BatchResponse {
  return {
    ...entry.acknowledged({ replicas: 0, fsynced: false }),
    baseOffset: -1,
    logAppendTime: -1,
    duplicates: null,
  };
}

export function refuse(
  target: Target,
  error: WireErrorName,
  errorMessage: string | null,
): BatchResponse {
  return {
    topicId: target.topicId,
    partition: target.partition,
    errorCode: errorCode(error),
    baseOffset: -1,
    logAppendTime: -1,
    logStartOffset: -1,
    replicas: 0,
    fsynced: false,
    errorMessage,
    currentLeader: null,
    duplicates: null,
  };
}

// Producing. The batches of one connection and partition are appended in the order in which they
// came. The handler then waits until every batch is as durable as `acks` asks.

import {
  errorCode,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  type WireErrorName,
} from "@millrace/protocol";
import { encodeDuplicates } from "@millrace/protocol/internal";
import type { FlushWaiter } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import type {
  Acks,
  Appended,
  AppendRequest,
  Deduplication,
  Durability,
  Partition,
} from "../../partitions/partition.js";
import type { Call } from "../../requests/operation.js";
import { wireErrorOf } from "../../util/wire-error.js";
import type { Answer, NativeOperation } from "../base/handler.js";
import { refuseRepeats } from "../base/repeats.js";
import { joinTransaction } from "../transactions/transactions.js";
import { inAppendOrder } from "./append-order.js";

type Services = Needs<
  "extensions" | "figures" | "groups" | "partitions" | "registration" | "runtime" | "shards"
>;

type Target = RequestOf<"produce">["partitions"][number];
type Produced = ResponseOf<"produce">["partitions"][number];
type Accepted = Extract<Appended, { ok: true }>;

/** A batch in the log. Its outcome is there once it is as durable as asked, or never will be. */
class Pending implements FlushWaiter {
  readonly target: Target;
  readonly #partition: Partition;
  readonly #accepted: Accepted;
  readonly #acks: Acks;
  outcome: Produced | undefined;
  /** Called once, when `outcome` is there; not if it is there already. */
  onOutcome: (() => void) | undefined;

  constructor(
    target: Target,
    partition: Partition,
    { acks, accepted }: { readonly acks: Acks; readonly accepted: Accepted },
  ) {
    this.target = target;
    this.#partition = partition;
    this.#accepted = accepted;
    // A duplicate is reported only when the first record is committed.
    this.#acks = accepted.duplicates?.size ? -1 : acks;
    // The wait begins synchronously with the append: another batch may get the offsets after a
    // rollback.
    partition.awaitDurability(accepted.lastOffset, this.#acks, this);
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

  acknowledged(durability: Durability): Produced {
    const { duplicates } = this.#accepted;
    return {
      topicId: this.target.topicId,
      partition: this.target.partition,
      errorCode: 0,
      baseOffset: this.#accepted.baseOffset,
      logAppendTime: this.#accepted.logAppendTime,
      logStartOffset: this.#partition.logStartOffset,
      replicas: durability.replicas,
      fsynced: durability.fsynced,
      errorMessage: this.#accepted.warning ?? null,
      currentLeader: null,
      duplicates: duplicates === undefined ? null : encodeDuplicates(duplicates),
    };
  }

  #settle(outcome: Produced): void {
    this.outcome = outcome;
    this.onOutcome?.();
  }
}

export interface ProduceCall
  extends Pick<Call, "access" | "caller" | "holdUntil" | "records" | "releaseRecords"> {
  /** Returns a promise when a batch shall wait for its partition's log instead of being refused. */
  readonly logReady?: (target: Target) => Promise<unknown> | undefined;
  /** Default: as the request asks. */
  readonly deduplication?: Deduplication;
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
): MaybeAnswer {
  checkLengths(request, call.records);
  const started = appendAll(broker, request, call);
  const answer = (appended: readonly (Pending | Produced)[]): MaybeAnswer => {
    // The logs have their copies.
    call.releaseRecords?.();
    return answerFor(broker, appended, { request, call });
  };
  return areAppended(started)
    ? answer(started)
    : Promise.all(started.map((entry) => Promise.resolve(entry))).then(answer);
}

type MaybeAnswer = Answer<"produce"> | Promise<Answer<"produce">>;

type Started = Pending | Produced | Promise<Pending | Produced>;

/** Some compressed batches are looked into first. */
function areAppended(started: readonly Started[]): started is readonly (Pending | Produced)[] {
  return started.every((entry) => !(entry instanceof Promise));
}

function answerFor(
  broker: Services,
  started: readonly (Pending | Produced)[],
  { request, call }: { readonly request: RequestOf<"produce">; readonly call: ProduceCall },
): MaybeAnswer {
  if (request.acks === 0) {
    call.holdUntil(new Promise<void>((resolve) => whenDecided(started, resolve)));
    return {
      body: {
        partitions: started.map((entry) =>
          entry instanceof Pending ? promisedNothing(entry) : entry,
        ),
      },
    };
  }
  return started.every((entry) => outcomeOf(entry) !== undefined)
    ? { body: { partitions: outcomesOf(started, request.timeoutMs) } }
    : answerWhenDurable(broker, started, { timeoutMs: request.timeoutMs, call });
}

const outcomeOf = (entry: Pending | Produced): Produced | undefined =>
  entry instanceof Pending ? entry.outcome : entry;

/** Calls back once, when the last of them has its outcome; each has only this waiter. */
function whenDecided(started: readonly (Pending | Produced)[], callback: () => void): void {
  let left = 0;
  const onOutcome = (): void => {
    left -= 1;
    if (left === 0) {
      callback();
    }
  };
  for (const entry of started) {
    if (entry instanceof Pending && entry.outcome === undefined) {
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

function appendAll(
  broker: Services,
  request: RequestOf<"produce">,
  { access, caller, deduplication, releaseRecords, logReady, records }: ProduceCall,
): Started[] {
  const isBorrowed = releaseRecords !== undefined;
  const acks = request.acks as Acks;
  const { sender } = caller;
  const nowMs = broker.runtime.clock.nowMs();
  const { writer } = access;
  const scheduleId = broker.extensions.schedule?.topicId();
  // A node's batches are deliveries of delayed records, or have no ids.
  const asked = request.deduplicate === true || caller.isNode ? "placed by id" : undefined;
  let position = 0;
  return request.partitions.map((target) => {
    const batch = records.subarray(position, position + target.recordsLength);
    position += target.recordsLength;
    // Delayed records are checked against their own topics instead.
    const isDelayed = target.topicId === scheduleId;
    const forbidden = isDelayed ? undefined : access.topicProblem(target.topicId);
    if (forbidden !== undefined) {
      const { error, message } = wireErrorOf(forbidden);
      broker.figures.refused("produce", error);
      return refuse(target, error, message);
    }
    const appending: Appending = {
      broker,
      target,
      logReady,
      entry: {
        batch,
        isBorrowed,
        acks,
        owner: access.principal,
        sender,
        writer,
        nowMs,
        deduplication: isDelayed ? undefined : (deduplication ?? asked),
        keyPrefixes: isDelayed ? undefined : access.keyPrefixes(target.topicId),
      },
      mayBeInternal: caller.isNode || isDelayed,
    };
    return isDelayed
      ? inAppendOrder(sender, appending, (delayed) => appendDelayed(delayed, access))
      : inAppendOrder(sender, appending, appendWhenReady);
  });
}

/** One batch that is being appended. */
interface Appending {
  readonly broker: Services;
  readonly target: Target;
  readonly logReady: ProduceCall["logReady"];
  readonly entry: AppendRequest & { readonly owner: string };
  readonly mayBeInternal: boolean;
}

async function appendDelayed(
  appending: Appending,
  access: Call["access"],
): Promise<Pending | Produced> {
  const { broker, entry, target } = appending;
  try {
    await broker.extensions.schedule?.check(entry.batch, access, target.partition);
  } catch (reason) {
    const { error, message } = wireErrorOf(reason);
    broker.figures.refused("produce", error);
    return refuse(target, error, message);
  }
  return await appendWhenReady(appending);
}

function appendWhenReady(appending: Appending): Started {
  const ready = appending.logReady?.(appending.target);
  return ready === undefined ? append(appending) : ready.then(append.bind(undefined, appending));
}

function append({ broker, entry, mayBeInternal, target }: Appending): Started {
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
  const { partition } = lookup;
  const { acks } = entry;
  const joined = joinTransaction(broker, partition, entry);
  if (joined instanceof Promise) {
    return joined.then(
      async () => {
        const outcome = await partition.append({ ...entry, hasJoined: true });
        return appended(broker, { target, partition, acks }, outcome);
      },
      (reason: unknown) => {
        const { error, message } = wireErrorOf(reason);
        broker.figures.refused("produce", error);
        return refuse(target, error, message);
      },
    );
  }
  const outcome = partition.append(joined === true ? { ...entry, hasJoined: true } : entry);
  return outcome instanceof Promise
    ? outcome.then((later) => appended(broker, { target, partition, acks }, later))
    : appended(broker, { target, partition, acks }, outcome);
}

function appended(
  broker: Services,
  {
    target,
    partition,
    acks,
  }: { readonly target: Target; readonly partition: Partition; readonly acks: Acks },
  outcome: Appended,
): Pending | Produced {
  if (!outcome.ok) {
    // Another replica takes the records soon: worth another try.
    const isReplaced = partition.leader?.handsOver() === true;
    const error = isReplaced ? "KAFKA_STORAGE_ERROR" : outcome.error;
    broker.figures.refused("produce", error);
    return refuse(target, error, outcome.message);
  }
  return new Pending(target, partition, { acks, accepted: outcome });
}

/**
 * One wait for the whole request: until all of it is as durable as asked, or failed, or the time is
 * over.
 */
function answerWhenDurable(
  broker: Services,
  started: readonly (Pending | Produced)[],
  { timeoutMs, call }: { readonly timeoutMs: number; readonly call: ProduceCall },
): Promise<Answer<"produce">> {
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

function outcomesOf(started: readonly (Pending | Produced)[], timeoutMs: number): Produced[] {
  return started.map((entry) =>
    entry instanceof Pending ? (entry.outcome ?? timedOut(entry, timeoutMs)) : entry,
  );
}

function timedOut({ target }: Pending, timeoutMs: number): Produced {
  return refuse(
    target,
    "REQUEST_TIMED_OUT",
    `not done within ${timeoutMs} ms; the operation continues and may still take effect`,
  );
}

/** acks 0: the batch was taken, and that is all that is said. */
function promisedNothing(entry: Pending): Produced {
  return {
    ...entry.acknowledged({ replicas: 0, fsynced: false }),
    baseOffset: -1,
    logAppendTime: -1,
    duplicates: null,
  };
}

function refuse(target: Target, error: WireErrorName, errorMessage: string | null): Produced {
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

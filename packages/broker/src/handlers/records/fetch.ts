// Reading: a long poll over many partitions. First what is asked for (whole list, or the
// session's), then a wait until enough is there, then one reading pass within the byte bounds.
// Records go out as the log's own chunks.

import { MillraceError } from "@millrace/protocol";
import type { LogSlice } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import {
  FetchReader,
  NO_RECORDS,
  type ReadPartition,
  type ReadPass,
  resolveTarget,
} from "../../fetching/fetch-reader.js";
import type { FetchPartition, FetchSession } from "../../fetching/fetch-session.js";
import { endsWith, type WatchedPartition } from "../../fetching/parked-fetches.js";
import { chunksOf } from "../../fetching/slice-chunks.js";
import { ensureDownload } from "../../partitions/ensure-download.js";
import type { Isolation, Partition } from "../../partitions/partition.js";
import type { Steps } from "../../requests/caller.js";
import type { Call } from "../../requests/operation.js";
import type { ConnectionOperation, HandlerResponse } from "../base/handler.js";
import { refuseRepeats } from "../base/repeats.js";
import { fetchAsReplica } from "../cluster/followers.js";
import { fetchMetadata, isMetadataFetch } from "../cluster/nodes.js";
import { pushWhileCrowded } from "./pushed-fetch.js";

export type FetchServices = Needs<
  | "brokerWatch"
  | "config"
  | "controller"
  | "controllerLink"
  | "figures"
  | "newestReplicaSession"
  | "nodeId"
  | "parkedFetches"
  | "partitions"
  | "pushes"
  | "quotas"
  | "replicaSessions"
  | "responses"
  | "runtime"
  | "sessions"
>;

const SESSION_ID_BOUND = 0x7fffffff;
/** The approximate memory of one entry of a sessionless request. */
const WANTED_PARTITION_BYTES = 256;
/** A fetch that would return nothing waits this long for tiered records, whatever its own limit. */
const DOWNLOAD_WAIT_MS = 2_000;

/** With data at hand all of it is one step, and so is what follows a wait. */
export const fetch: ConnectionOperation<"fetch", FetchServices> = {
  authorize: { topic: "read" },
  audit: "none",
  quota: "fetch",
  handle(broker, request, call) {
    if (request.replicaId !== -1) {
      if (!call.caller.isNode) {
        throw new MillraceError(
          "CLUSTER_AUTHORIZATION_FAILED",
          "this connection is not a replica's",
        );
      }
      return isMetadataFetch(request)
        ? fetchMetadata(broker, request, call)
        : fetchAsReplica(broker, request, call);
    }
    refuseRepeats(request.partitions);
    const outcome = broker.sessions.resolve(request, {
      owner: call.caller,
      nowMs: broker.runtime.clock.monotonicMs(),
      newId: () => 1 + broker.runtime.random.below(SESSION_ID_BOUND),
    });
    if (!outcome.ok) {
      throw new MillraceError(outcome.error);
    }
    const { session, isNew } = outcome;
    // While it waits, nothing may keep the whole request in memory.
    const { isolationLevel: isolation, maxBytes, maxWaitMs, minBytes } = request;
    const wanted = session === undefined ? request.partitions : [];
    session?.supersede?.();
    const answer = ({ answers, slices }: ReadPass): HandlerResponse<"fetch"> => {
      const changed = session?.changed(answers) ?? answers;
      const told = isNew ? answers : changed;
      return {
        body: { sessionId: session?.id ?? 0, partitions: told },
        records: chunksOf(told.map((partition) => slices.get(partition))),
        release: slices.size === 0 ? undefined : () => releaseAll(slices),
      };
    };
    const poll = {
      isolation,
      minBytes,
      maxBytes,
      maxWaitMs,
      wanted,
      session,
      sessionEpoch: session?.epoch,
      read: readVisible,
    };
    const pushing = request.takesPushes ? pushWhileCrowded(broker, poll, call) : undefined;
    // After a push the request's offsets are outdated, so only the next fetch reads again.
    const pass =
      pushing?.then((hasPushed) =>
        hasPushed ? nothingRead : longPoll(broker, { ...poll, maxWaitMs: 0 }, call),
      ) ?? longPoll(broker, poll, call);
    return pass instanceof Promise ? pass.then(answer) : answer(pass);
  },
};

const nothingRead: ReadPass = { answers: [], slices: new Map() };

const readVisible: ReadPartition<LogSlice> = (partition, range) => partition.read(range);

interface Poll<Slice> extends Wait {
  readonly maxBytes: number;
  readonly read: ReadPartition<Slice>;
}

/** Waits for enough data and reads it, within the client's quota. Both protocols fetch with it. */
export function longPoll<Slice extends LogSlice>(
  broker: FetchServices,
  poll: Poll<Slice>,
  call: Call,
): ReadPass<Slice> | Promise<ReadPass<Slice>> {
  const { mayRead = true } = call;
  const maxBytes = mayRead
    ? Math.min(poll.maxBytes, broker.quotas.maxAnswerBytes(call.caller))
    : NO_RECORDS;
  const readAll = (): ReadPass<Slice> | Promise<ReadPass<Slice>> =>
    call.caller.inTurn(() => {
      let steps: Steps | undefined;
      const nextStep = (): Promise<void> | undefined => {
        steps ??= call.caller.steps();
        return steps.next();
      };
      const { isolation, read } = poll;
      const wanted = toVisit(broker, poll);
      const { access } = call;
      const { responses } = call.caller;
      const options = { wanted, maxBytes, access, isolation, read, responses };
      return new FetchReader(broker, options, nextStep).run();
    });
  const wait = waitForData(broker, call, mayRead ? poll : { ...poll, maxWaitMs: 0 });
  const readAfterWait = (): ReturnType<typeof readAll> => {
    call.access.refresh();
    call.startedAtMs = broker.runtime.clock.monotonicMs();
    return readAll();
  };
  return wait === undefined ? readAll() : wait.then(readAfterWait);
}

export function releaseAll(slices: ReadPass["slices"]): void {
  for (const slice of slices.values()) {
    slice.release?.();
  }
}

interface Wait {
  readonly isolation: Isolation;
  readonly minBytes: number;
  readonly maxWaitMs: number;
  /** Empty in a session, which knows its partitions. */
  readonly wanted: readonly FetchPartition[];
  readonly session: FetchSession | undefined;
  /** The session's epoch after this fetch has changed it. */
  readonly sessionEpoch?: number | undefined;
}

/** A superseded fetch visits nothing, because its session has the next one's offsets. */
function toVisit({ runtime }: FetchServices, wait: Wait): readonly FetchPartition[] {
  const { session, sessionEpoch, wanted } = wait;
  if (session === undefined) {
    return wanted;
  }
  return session.epoch === sessionEpoch ? session.due(runtime.clock.monotonicMs()) : [];
}

/** Notes the session's partitions that have no news for the reader, and returns the others. */
function withoutIdle(broker: FetchServices, call: Call, wait: Wait): readonly FetchPartition[] {
  const { isolation, minBytes, session } = wait;
  if (session === undefined || minBytes > 1) {
    // A wait for several bytes counts them in all partitions.
    session?.idle.clear();
    return toVisit(broker, wait);
  }
  session.idle.readWith(isolation);
  const others: FetchPartition[] = [];
  for (const entry of toVisit(broker, wait)) {
    const marks = session.offsetsAtEnd(entry);
    const target = marks && resolveTarget(broker, entry, call.access);
    if (
      target?.ok === true &&
      target.partition.highWatermark === marks?.highWatermark &&
      target.partition.logStartOffset === marks.logStartOffset
    ) {
      session.idle.add(marks, target.partition);
    } else {
      others.push(entry);
    }
  }
  return others;
}

/** Waits unless there is enough already, or something to say that cannot wait: an error. */
function waitForData(broker: FetchServices, call: Call, wait: Wait): Promise<void> | undefined {
  const { isolation, session } = wait;
  const wanted = withoutIdle(broker, call, wait);
  const watched: WatchedPartition[] = [];
  let available = 0;
  for (const entry of wanted) {
    const target = resolveTarget(broker, entry, call.access);
    if (!target.ok) {
      return undefined;
    }
    const { partition } = target;
    available += partition.availableBytes(entry.fetchOffset, isolation);
    if (available >= Math.max(1, wait.minBytes)) {
      break;
    }
    watched.push({ partition, offset: entry.fetchOffset, leaderEpoch: partition.leaderEpoch });
  }
  const awaitsDownload =
    available === 0 &&
    call.mayRead !== false &&
    watched.some(({ offset, partition }) => partition.wholeLog.needsDownload(offset));
  if (awaitsDownload) {
    ensureDownload(watched);
  }
  const { maxWaitMs, minBytes } = awaitsDownload
    ? { minBytes: 1, maxWaitMs: Math.max(wait.maxWaitMs, DOWNLOAD_WAIT_MS) }
    : wait;
  if (available >= minBytes) {
    return undefined;
  }
  call.releaseRequest(session === undefined ? wanted.length * WANTED_PARTITION_BYTES : 0);
  return broker.parkedFetches.park({
    watched,
    isolation,
    minBytes,
    maxWaitMs,
    onCancel: (end) => endsWith(call.caller, session, end),
    findWork: () => partitionWithRecords(broker, wait),
  });
}

function partitionWithRecords({ partitions }: FetchServices, wait: Wait): Partition | undefined {
  for (const { fetchOffset, partition, topicId } of wait.session?.wanted() ?? wait.wanted) {
    const found = partitions.find(topicId, partition);
    const isLocal = found.ok && !found.partition.wholeLog.isRemote(fetchOffset);
    if (isLocal && found.partition.availableBytes(fetchOffset, wait.isolation) >= wait.minBytes) {
      return found.partition;
    }
  }
  return undefined;
}

// Followers on other nodes: they fetch with the ordinary `fetch`, and say how far they have flushed
// with `replicaProgress`.

import { MillraceError, type NodeId, type RequestOf } from "@millrace/protocol";
import { encodeProducerSnapshot } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import { REPLICA_SESSION_ID, ReplicaSession } from "../../fetching/replica-session.js";
import { chunksOf } from "../../fetching/slice-chunks.js";
import { answerComparison } from "../../replication/comparing/answer-comparison.js";
import type { ComparisonResult, Question } from "../../replication/comparing/comparisons.js";
import { mayJoin } from "../../replication/isr-changes.js";
import { allSliced } from "../../requests/slices.js";
import { wireErrorOf } from "../../util/wire-error.js";
import {
  type CallConnection,
  type ConnectionCall,
  type ConnectionOperation,
  type HandlerResponse,
  wireResult,
} from "../base/handler.js";

type Services = Needs<"newestReplicaSession" | "partitions" | "replicaSessions" | "runtime">;

/** The number of most recently active producers that a new replica learns. It bounds the response. */
const SENT_PRODUCERS_MAX = 20_000;

export const describeLocalStart: ConnectionOperation<"describeLocalStart", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle({ partitions, runtime }, { currentLeaderEpoch, partition, topicId }) {
    const led = partitions.led(topicId, partition);
    const problem = led.epochProblem(currentLeaderEpoch);
    if (problem !== undefined) {
      throw new MillraceError(problem);
    }
    const { logStartOffset: offset, producers } = led.log;
    const snapshot = { offset, producers: producers.before(offset).slice(-SENT_PRODUCERS_MAX) };
    return { body: { offset, producers: encodeProducerSnapshot(snapshot, runtime.compute) } };
  },
};

export const describeCleaning: ConnectionOperation<"describeCleaning", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: ({ partitions }, request) => ({ body: partitions.cleaning.describe(request) }),
};

export const compareLogs: ConnectionOperation<"compareLogs", Services & Needs<"controller">> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle({ controller, partitions }, request, { caller }) {
    const member = { nodeId: request.replicaId, brokerEpoch: request.replicaEpoch };
    const verdictOn = async (question: Question): Promise<ComparisonResult> => {
      const { leader } = partitions.led(question.topicId, question.partition);
      if (leader?.epoch !== question.currentLeaderEpoch) {
        throw new MillraceError("NOT_LEADER_OR_FOLLOWER");
      }
      const follower = { ...member, mayJoin: mayJoin(controller.image, leader, member) };
      return await answerComparison(leader, follower, question);
    };
    const answers = await allSliced(request.partitions, caller, (question) =>
      verdictOn(question).then(
        (verdict) => ({ verdict, errorCode: 0, errorMessage: null }),
        (cause: unknown) => ({ verdict: "unknown" as const, ...wireResult(wireErrorOf(cause)) }),
      ),
    );
    return { body: { partitions: answers } };
  },
};

export const replicaProgress: ConnectionOperation<"replicaProgress", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle(broker, request, { caller }) {
    const session = sessionOf(broker, caller, {
      nodeId: request.replicaId,
      brokerEpoch: request.replicaEpoch,
    });
    const startAnew = request.partitions
      .filter((progress) => session.flushed(progress))
      .map(({ topicId, partition }) => ({ topicId, partition }));
    if (request.endFetch) {
      session.endWait();
    }
    return { body: { startAnew } };
  },
};

/** A new incarnation announces itself before it fetches: nothing of the one before it counts. */
function sessionOf(
  broker: Services,
  caller: CallConnection,
  follower: { readonly nodeId: NodeId; readonly brokerEpoch: number },
): ReplicaSession {
  const { partitions, replicaSessions, newestReplicaSession } = broker;
  const known = replicaSessions.get(caller);
  if (known?.nodeId === follower.nodeId && known.brokerEpoch === follower.brokerEpoch) {
    return known;
  }
  known?.close();
  const { number } = caller;
  const session = new ReplicaSession(partitions, newestReplicaSession, { ...follower, number });
  replicaSessions.set(caller, session);
  caller.whenClosed(() => session.close());
  return session;
}

export async function fetchAsReplica(
  broker: Services,
  request: RequestOf<"fetch">,
  call: ConnectionCall,
): Promise<HandlerResponse<"fetch">> {
  const session = broker.replicaSessions.get(call.caller);
  if (session?.nodeId !== request.replicaId) {
    throw new MillraceError(
      "FETCH_SESSION_ID_NOT_FOUND",
      "a follower must send replicaProgress before it fetches",
    );
  }
  session.update(request);
  const news = session.wait();
  if (news !== undefined) {
    const { clock } = broker.runtime;
    const timer = clock.setTimer(request.maxWaitMs, () => session.endWait());
    call.releaseRequest(0);
    await news;
    timer.cancel();
    call.startedAtMs = clock.monotonicMs();
  }
  const { partitions, slices } = await session.read(
    request.maxBytes,
    broker.runtime.clock.monotonicMs(),
  );
  return {
    body: { sessionId: REPLICA_SESSION_ID, partitions },
    records: chunksOf(slices),
    release: () => {
      for (const { release } of slices) {
        release?.();
      }
    },
  };
}

// Committed offsets. They are those of Millrace's own consumers: a group may change from one kind
// of client to the other.

import type { RequestOf, ResponseInput } from "@millrace/kafka-protocol";
import { errorCode } from "@millrace/protocol";
import type { TransactionName } from "@millrace/transactions";
import type { Needs } from "../../broker-services.js";
import { refuseRepeats } from "../../handlers/base/repeats.js";
import { commitOffsets as commitNatively } from "../../handlers/groups/groups.js";
import type { HistoryServices } from "../../handlers/groups/position-history.js";
import { namedTopic, ofGroup } from "../../requests/authorization.js";
import { kafkaCode, problemOf } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation, Problem } from "../translation/handler.js";
import { ask, validateSliced } from "../translation/native.js";
import { identifierProblem } from "../translation/text-limits.js";
import { forAllPartitions, topicOf, translated, UNKNOWN_TOPIC } from "../translation/topics.js";

type Services = HistoryServices &
  Needs<"advertisedUrl" | "controller" | "groups" | "nodeId" | "nodes" | "partitions" | "runtime">;

type Committed = RequestOf<"offsetCommit">["topics"][number];

/**
 * Some clients commit "the end" (-1) or "the start" (-2) to reset a group (kafkajs does, also by
 * itself when an offset is out of range). The offset is resolved at the partition's leader before
 * it is stored.
 */
async function definite(broker: Services, { name, partitions }: Committed): Promise<Committed> {
  const topic = topicOf(broker, name);
  const resolve = async (entry: Committed["partitions"][number]): Promise<typeof entry> => {
    const leader = topic?.partitions[entry.partitionIndex]?.leader ?? -1;
    if (entry.committedOffset >= 0 || topic === undefined || leader < 0) {
      return entry;
    }
    const wanted = {
      topicId: topic.topicId,
      partition: entry.partitionIndex,
      timestamp: entry.committedOffset,
      currentLeaderEpoch: -1,
    };
    const request = { isolationLevel: 0, partitions: [wanted] };
    const { body } = await broker.nodes.request(leader, "listOffsets", request, {
      channel: "control",
    });
    return { ...entry, committedOffset: body.partitions[0]?.offset ?? entry.committedOffset };
  };
  return { name, partitions: await Promise.all(partitions.map(resolve)) };
}

const isDefinite = ({ partitions }: Committed): boolean =>
  partitions.every(({ committedOffset }) => committedOffset >= 0);

const FENCED_MEMBER_EPOCH = errorCode("FENCED_MEMBER_EPOCH");
const ILLEGAL_GENERATION = errorCode("ILLEGAL_GENERATION");
/** Only commits of Kafka's clients are told so; they then look which partitions they have. */
const STALE_MEMBER_EPOCH = 113;
const MEMBER_EPOCHS_FROM = 9;

/** The partition is another member's by now. */
function commitCode(code: number, version: number): number {
  if (code !== FENCED_MEMBER_EPOCH) {
    return kafkaCode(code);
  }
  return version < MEMBER_EPOCHS_FROM ? ILLEGAL_GENERATION : STALE_MEMBER_EPOCH;
}

type Commit = Pick<
  RequestOf<"offsetCommit">,
  "generationIdOrMemberEpoch" | "groupId" | "groupInstanceId" | "memberId"
> & { readonly topics: readonly Committed[] };

/** `transaction`: the offsets count once it is committed. */
export async function commitOffsets(
  broker: Services,
  request: Commit,
  { call, transaction }: { readonly call: KafkaCall; readonly transaction?: TransactionName },
) {
  const { groupId, generationIdOrMemberEpoch: epoch, groupInstanceId, memberId } = request;
  const member = memberId === "" ? {} : { memberId, instanceId: groupInstanceId };
  const topics = request.topics.every(isDefinite)
    ? request.topics
    : await Promise.all(request.topics.map((topic) => definite(broker, topic)));
  return await translated(
    broker,
    { topics, caller: call.caller },
    {
      ask: (topicId, { partitionIndex: partition, ...committed }) => ({
        topicId,
        partition,
        epoch: memberId === "" ? -1 : epoch,
        offset: committed.committedOffset,
        leaderEpoch: committed.committedLeaderEpoch,
        metadata: committed.committedMetadata,
        progress: null,
      }),
      request: async (partitions) => {
        const commit = { groupId, memberId: null, ...member, partitions };
        await validateSliced("offsetCommit", commit, call);
        refuseRepeats(partitions);
        return (await commitNatively(broker, commit, call, transaction)).body.partitions;
      },
      answer: ({ partition, errorCode: code }) => ({
        partitionIndex: partition,
        errorCode: commitCode(code, call.version),
      }),
      unknown: ({ partitionIndex }) => ({ partitionIndex, errorCode: UNKNOWN_TOPIC }),
    },
  );
}

/** Kafka's clients know a commit from outside a group with members as one of an unknown member. */
const HAS_MEMBERS = errorCode("NON_EMPTY_GROUP");
const UNKNOWN_MEMBER_ID = errorCode("UNKNOWN_MEMBER_ID");

export const refusedOffsets = (
  { topics }: { readonly topics: readonly Committed[] },
  problem: Problem,
) => ({
  topics: forAllPartitions(topics, {
    errorCode: problem.errorCode === HAS_MEMBERS ? UNKNOWN_MEMBER_ID : problem.errorCode,
  }),
});

export const offsetCommit: KafkaOperation<"offsetCommit", Services> = {
  authorize: {
    group: "read",
    topic: "read",
    whole: ofGroup,
    entries: [{ list: "topics", answers: "topics", resource: namedTopic }],
  },
  audit: "none",
  quota: "exempt",
  handle: async (broker, request, call) => ({
    topics: await commitOffsets(broker, request, { call }),
  }),
  refuse: refusedOffsets,
};

type Topics = RequestOf<"offsetFetch">["topics"];
type Group = NonNullable<ResponseInput<"offsetFetch">["groups"]>[number];

/** A partition without a commit has the offset -1, which is not an error. */
const nothing = (partitionIndex: number) => ({
  partitionIndex,
  committedOffset: -1,
  metadata: "",
  errorCode: 0,
});

async function committed(
  broker: Services & Needs<"extensions">,
  {
    groupId,
    requireStable,
    topics,
  }: { readonly groupId: string; readonly requireStable: boolean; readonly topics: Topics },
  call: KafkaCall,
): Promise<Group> {
  const { access } = call;
  access.demand([{ type: "group", name: groupId }]);
  const tooLong = identifierProblem({ groupId });
  if (tooLong !== undefined) {
    call.logRefusal(tooLong.reason);
    throw tooLong;
  }
  const wanted = topics?.flatMap(({ name, partitionIndexes }) => {
    const isAllowed = access.problem("topic", name) === undefined;
    const topicId = isAllowed ? topicOf(broker, name)?.topicId : undefined;
    return topicId === undefined
      ? []
      : [...new Set(partitionIndexes)].map((partition) => ({ topicId, partition }));
  });
  const request = { groupId, partitions: wanted ?? null, withProgress: requireStable };
  const { partitions } = await ask(broker, "offsetFetch", request, call);
  const found = new Map<string, Map<number, ReturnType<typeof nothing>>>();
  for (const entry of partitions) {
    const name = broker.controller.image.topicsById.get(entry.topicId)?.name;
    if (name !== undefined) {
      const topic = found.get(name) ?? new Map();
      topic.set(entry.partition, {
        partitionIndex: entry.partition,
        committedOffset: entry.offset,
        committedLeaderEpoch: entry.leaderEpoch,
        metadata: entry.metadata ?? "",
        errorCode: kafkaCode(entry.errorCode),
      });
      found.set(name, topic);
    }
  }
  const asked =
    topics ??
    [...found].map(([name, entries]) => ({ name, partitionIndexes: [...entries.keys()] }));
  return {
    groupId,
    topics: asked.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((index) =>
        access.problem("topic", name) === undefined
          ? (found.get(name)?.get(index) ?? nothing(index))
          : { ...nothing(index), errorCode: errorCode("TOPIC_AUTHORIZATION_FAILED") },
      ),
    })),
  };
}

const LISTS_GROUPS_FROM = 8;

export const offsetFetch: KafkaOperation<"offsetFetch", Services & Needs<"extensions">> = {
  authorize: { group: "describe", topic: "describe" },
  audit: "none",
  quota: "exempt",
  sliced: { lists: [{ list: "groups" }] },
  async handle(broker, request, call) {
    if (call.version < LISTS_GROUPS_FROM) {
      const { groupId: _, ...answer } = await committed(broker, request, call);
      return answer;
    }
    const { requireStable } = request;
    const groups: Group[] = [];
    for (const group of request.groups) {
      try {
        groups.push(await committed(broker, { requireStable, ...group }, call));
      } catch (error) {
        const problem = problemOf(error);
        groups.push({ groupId: group.groupId, topics: [], errorCode: problem.errorCode });
      }
    }
    return { groups };
  },
  refuse: ({ groups, topics }, { errorCode: code }) => ({
    errorCode: code,
    topics: (topics ?? []).map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((index) => ({ ...nothing(index), errorCode: code })),
    })),
    groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode: code })),
  }),
};

// Transactions of Kafka's clients. They have a transactional id, by which a client takes over from
// a former instance of itself. Those that know `transaction.version` 2 (KIP-890) get another epoch
// for each transaction; the others say which partitions they write to.

import { CONSUMER_OFFSETS_TOPIC } from "@millrace/controller";
import {
  errorCode,
  isMillraceError,
  MillraceError,
  type ProducerId,
  type WireErrorName,
} from "@millrace/protocol";
import { EPOCH_MAX, type TopicPartitions, type TransactionName } from "@millrace/transactions";
import type { Needs } from "../../broker-services.js";
import type { HistoryServices } from "../../handlers/groups/position-history.js";
import {
  clusterResource,
  groupResource,
  namedTopic,
  transactionResource,
} from "../../requests/authorization.js";
import { commitOffsets, refusedOffsets } from "../groups/offsets.js";
import { problemOf } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";
import { topicOf, UNKNOWN_TOPIC } from "../translation/topics.js";

type Services = Needs<
  "advertisedUrl" | "controller" | "groups" | "nodeId" | "nodes" | "partitions" | "producerIds"
>;

/** Another partition of the request was refused. */
const OPERATION_NOT_ATTEMPTED = 55;

/** From which versions on the clients know an error. */
interface Known {
  readonly fenced: number;
  readonly abortable: number;
}

/** Runs a request to the coordinator, and maps its errors for older clients. */
async function coordinated<T>(
  { version }: KafkaCall,
  known: Known,
  request: () => Promise<T>,
): Promise<T> {
  try {
    return await request();
  } catch (error) {
    const isAbortable = isMillraceError(error) && error.code === "TRANSACTION_ABORTABLE";
    const isFenced = isMillraceError(error) && error.code === "INVALID_PRODUCER_EPOCH";
    if (!(isFenced || (isAbortable && version < known.abortable))) {
      throw error;
    }
    const name: WireErrorName =
      version < known.fenced ? "INVALID_PRODUCER_EPOCH" : "PRODUCER_FENCED";
    throw new MillraceError(name, error.reason);
  }
}

function nameOf(producerId: ProducerId, epoch: number): TransactionName {
  if (!Number.isSafeInteger(producerId) || producerId < 0) {
    throw new MillraceError("INVALID_PRODUCER_ID_MAPPING", `no producer has the id ${producerId}`);
  }
  return { producerId, epoch };
}

/** The first epoch of a transactional id, or the next one after another client had it. */
export async function takeOver(
  broker: Services,
  request: {
    readonly transactionalId: string;
    readonly former: TransactionName | null;
    /** null: as before. */
    readonly timeoutMs: number | null;
  },
  call: KafkaCall,
): Promise<TransactionName> {
  const { groups, producerIds } = broker;
  const newId = await producerIds.allocate((id) => groups.fits(id, request.transactionalId));
  return await groups.transactions.submit<"takeOver">(newId, {
    kind: "takeOver",
    newId,
    ...request,
    owner: call.access.principal,
    clientId: call.caller.clientId,
  });
}

interface Topic {
  readonly name: string;
  readonly partitions: readonly number[];
}

/** All partitions are added, or none. */
async function add(
  broker: Services,
  {
    topics,
    ...name
  }: TransactionName & { readonly transactionalId: string; readonly topics: readonly Topic[] },
  call: KafkaCall,
) {
  const problems = topics.map((topic) => problemWith(broker, topic, call));
  const isRefused = problems.some((code) => code !== 0);
  if (!isRefused) {
    const named = topics.filter((topic) => topic.partitions.length > 0);
    const partitions = named.map(({ name: topic, partitions: some }) => ({
      topicId: topicOf(broker, topic)?.topicId ?? "",
      partitions: [...new Set(some)],
    }));
    await announce(broker, { ...name, partitions }, call);
  }
  return topics.map(({ name: topic, partitions }, index) =>
    outcome(topic, partitions, problems[index] || (isRefused ? OPERATION_NOT_ATTEMPTED : 0)),
  );
}

/** Tells for each partition whether the open transaction has it, and adds none (KIP-890). */
const verify: typeof add = async (broker, { epoch, producerId, topics, transactionalId }, call) => {
  const coordinator = broker.groups.transactionsIn(broker.groups.partitionOf(transactionalId));
  const [found] = await coordinator.submit<"list">({ kind: "list", transactionalId });
  if (found?.producerId !== producerId || found.owner !== call.access.principal) {
    throw new MillraceError(
      "INVALID_PRODUCER_ID_MAPPING",
      "the transactional id has another producer",
    );
  }
  if (found.producerEpoch !== epoch) {
    throw new MillraceError("INVALID_PRODUCER_EPOCH", "the transactional id has another epoch");
  }
  return topics.map(({ name, partitions }) => {
    const topicId = found.state === "open" ? topicOf(broker, name)?.topicId : undefined;
    const added = new Set(found.partitions.find((one) => one.topicId === topicId)?.partitions);
    const resultsByPartition = partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: added.has(partitionIndex) ? 0 : errorCode("TRANSACTION_ABORTABLE"),
    }));
    return { name, resultsByPartition };
  });
};

const outcome = (name: string, partitions: readonly number[], partitionErrorCode: number) => ({
  name,
  resultsByPartition: partitions.map((partitionIndex) => ({ partitionIndex, partitionErrorCode })),
});

function problemWith(broker: Services, { name, partitions }: Topic, call: KafkaCall): number {
  const forbidden = call.access.problem("topic", name);
  if (forbidden !== undefined) {
    return problemOf(forbidden).errorCode;
  }
  const count = topicOf(broker, name)?.partitions.length ?? 0;
  return partitions.every((partition) => partition >= 0 && partition < count) ? 0 : UNKNOWN_TOPIC;
}

/** The client announces its partitions itself. */
const announce = (
  broker: Services,
  request: TransactionName & {
    readonly transactionalId: string;
    readonly partitions: readonly TopicPartitions[];
  },
  { access }: KafkaCall,
): Promise<undefined> =>
  broker.groups.transactions.submit<"join">(request.producerId, {
    kind: "join",
    ...request,
    owner: access.principal,
    isAnnounced: true,
  });

const ADD_PARTITIONS = { fenced: 2, abortable: 5 };
const LISTS_TRANSACTIONS_FROM = 4;

export const addPartitionsToTxn: KafkaOperation<"addPartitionsToTxn", Services> = {
  // The handler checks each topic.
  authorize: {
    cluster: "idempotentWrite",
    transactionalId: "write",
    topic: "write",
    whole: ({ transactions, v3AndBelowTransactionalId: id }) => [
      clusterResource,
      ...(id === ""
        ? transactions.map((each) => transactionResource(each.transactionalId))
        : [transactionResource(id)]),
    ],
  },
  audit: "none",
  quota: "time",
  sliced: { lists: [{ list: "transactions", answers: "resultsByTransaction" }] },
  async handle(broker, request, call) {
    if (call.version < LISTS_TRANSACTIONS_FROM) {
      const { v3AndBelowProducerEpoch: epoch, v3AndBelowProducerId: producerId } = request;
      const name = nameOf(producerId, epoch);
      const { v3AndBelowTopics: topics, v3AndBelowTransactionalId: transactionalId } = request;
      const results = await coordinated(call, ADD_PARTITIONS, () =>
        add(broker, { ...name, transactionalId, topics }, call),
      );
      return { resultsByTopicV3AndBelow: results };
    }
    const resultsByTransaction = [];
    for (const {
      producerEpoch,
      producerId,
      topics,
      transactionalId,
      verifyOnly,
    } of request.transactions) {
      const work = verifyOnly ? verify : add;
      const topicResults = await coordinated(call, ADD_PARTITIONS, () =>
        work(broker, { ...nameOf(producerId, producerEpoch), transactionalId, topics }, call),
      ).catch((error: unknown) => {
        const { errorCode: code } = problemOf(error);
        return topics.map((topic) => outcome(topic.name, topic.partitions, code));
      });
      resultsByTransaction.push({ transactionalId, topicResults });
    }
    return { resultsByTransaction };
  },
  refuse: ({ v3AndBelowTopics: topics }, { errorCode: code }) => ({
    errorCode: code,
    resultsByTopicV3AndBelow: topics.map(({ name, partitions }) => outcome(name, partitions, code)),
  }),
};

/** Where the offsets of a group are: one more partition that the transaction writes to. */
async function offsetsOf(broker: Services, groupId: string): Promise<readonly TopicPartitions[]> {
  await broker.groups.locate(groupId);
  const topic = topicOf(broker, CONSUMER_OFFSETS_TOPIC);
  return [{ topicId: topic?.topicId ?? "", partitions: [broker.groups.partitionOf(groupId)] }];
}

export const addOffsetsToTxn: KafkaOperation<"addOffsetsToTxn", Services> = {
  authorize: {
    cluster: "idempotentWrite",
    transactionalId: "write",
    group: "read",
    whole: ({ groupId, transactionalId: id }) => [
      clusterResource,
      transactionResource(id),
      groupResource(groupId),
    ],
  },
  audit: "none",
  quota: "time",
  async handle(broker, { groupId, producerEpoch, producerId, transactionalId }, call) {
    const name = nameOf(producerId, producerEpoch);
    const partitions = await offsetsOf(broker, groupId);
    await coordinated(call, { fenced: 2, abortable: 4 }, () =>
      announce(broker, { ...name, transactionalId, partitions }, call),
    );
    return { errorCode: 0 };
  },
  refuse: (_, problem) => ({ errorCode: problem.errorCode }),
};

export const txnOffsetCommit: KafkaOperation<
  "txnOffsetCommit",
  Services & HistoryServices & Needs<"runtime">
> = {
  authorize: {
    transactionalId: "write",
    group: "read",
    topic: "read",
    whole: ({ groupId, transactionalId: id }) => [transactionResource(id), groupResource(groupId)],
    entries: [{ list: "topics", answers: "topics", resource: namedTopic }],
  },
  audit: "none",
  quota: "time",
  async handle(broker, request, call) {
    const { groupId, producerEpoch, producerId } = request;
    if (request.topics.length === 0) {
      // The client may commit for none of those that it named.
      return { topics: [] };
    }
    const name = nameOf(producerId, producerEpoch);
    const partitions = await offsetsOf(broker, groupId);
    const join = { kind: "join", ...name, partitions, owner: call.access.principal } as const;
    await coordinated(call, { fenced: Number.POSITIVE_INFINITY, abortable: 4 }, () =>
      broker.groups.transactions.submit<"join">(producerId, join),
    );
    return { topics: await commitOffsets(broker, request, { call, transaction: name }) };
  },
  refuse: refusedOffsets,
};

const GIVES_EPOCHS_FROM = 5;

export const endTxn: KafkaOperation<"endTxn", Services> = {
  authorize: {
    cluster: "idempotentWrite",
    transactionalId: "write",
    whole: ({ transactionalId: id }) => [clusterResource, transactionResource(id)],
  },
  audit: "none",
  quota: "time",
  async handle(broker, { committed: isCommit, transactionalId, ...request }, call) {
    const name = nameOf(request.producerId, request.producerEpoch);
    const owner = call.access.principal;
    return await coordinated(call, { fenced: 2, abortable: 4 }, async () => {
      const { nextEpoch } = await broker.groups.transactions.submit<"end">(name.producerId, {
        kind: "end",
        ...name,
        transactionalId,
        isCommit,
        keepsEpoch: call.version < GIVES_EPOCHS_FROM,
        owner,
      });
      if (call.version < GIVES_EPOCHS_FROM && nextEpoch !== name.epoch) {
        throw new MillraceError("INVALID_PRODUCER_EPOCH", "the transaction was rolled back");
      }
      const former = { ...name, epoch: EPOCH_MAX };
      const next =
        nextEpoch === null
          ? await takeOver(broker, { transactionalId, former, timeoutMs: null }, call)
          : { ...name, epoch: nextEpoch };
      return { errorCode: 0, producerId: next.producerId, producerEpoch: next.epoch };
    });
  },
  refuse: (_, problem) => ({ errorCode: problem.errorCode }),
};

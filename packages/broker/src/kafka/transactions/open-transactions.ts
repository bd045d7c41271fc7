// Which transactions there are, and who writes to a partition: for Kafka's tools and consoles.

import { errorCode } from "@millrace/protocol";
import type { Log } from "@millrace/storage";
import type { ListedTransaction } from "@millrace/transactions";
import type { Needs } from "../../broker-services.js";
import { namedTopic, onCluster } from "../../requests/authorization.js";
import type { Access } from "../../security/access.js";
import { problemOf } from "../translation/errors.js";
import type { KafkaOperation } from "../translation/handler.js";
import { compileRegex } from "../translation/regular-expressions.js";
import { topicOf, UNKNOWN_TOPIC } from "../translation/topics.js";

type Services = Needs<"controller" | "groups" | "partitions" | "runtime">;

const TRANSACTIONAL_ID_NOT_FOUND = 105;

const states: Readonly<Record<string, string>> = {
  idle: "Empty",
  open: "Ongoing",
  committing: "PrepareCommit",
  aborting: "PrepareAbort",
};
const stateOf = ({ state, wasCommitted }: ListedTransaction): string =>
  state === "idle" && wasCommitted ? "CompleteCommit" : (states[state] ?? state);

/** Filters may name these; no transaction is ever in the last three here. */
const knownStates = [
  ...Object.values(states),
  "CompleteCommit",
  "CompleteAbort",
  "Dead",
  "PrepareEpochFence",
];

/** Lists the transactional ids that this broker coordinates. */
export const listTransactions: KafkaOperation<"listTransactions", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle(broker, request, { access, caller }) {
    const { durationFilter, producerIdFilters, stateFilters, transactionalIdPattern } = request;
    const matches = transactionalIdPattern
      ? await compileRegex(transactionalIdPattern)
      : () => true;
    const producerIds = new Set(producerIdFilters);
    const wantedStates = new Set(stateFilters);
    const openedBefore = broker.runtime.clock.nowMs() - durationFilter;
    const steps = caller.steps();
    const found = [];
    for (const coordinator of broker.groups.allTransactions()) {
      for (const each of await coordinator.submit<"list">({ kind: "list", allIds: true })) {
        const { openedAtMs, producerId, transactionalId } = each;
        const isWanted =
          (durationFilter < 0 || (each.state !== "idle" && openedAtMs <= openedBefore)) &&
          (producerIds.size === 0 || producerIds.has(producerId)) &&
          (wantedStates.size === 0 || wantedStates.has(stateOf(each)));
        const isShown =
          transactionalId !== null && access.may("describe", "transactionalId", transactionalId);
        if (isWanted && isShown && matches(transactionalId)) {
          found.push({ transactionalId, producerId, transactionState: stateOf(each) });
        }
        await steps.next();
      }
    }
    const unknown = stateFilters.filter((state) => !knownStates.includes(state));
    return { errorCode: 0, unknownStateFilters: unknown, transactionStates: found };
  },
  refuse: (_, problem) => ({
    errorCode: problem.errorCode,
    unknownStateFilters: [],
    transactionStates: [],
  }),
};

const nothing = (transactionalId: string, code: number) => ({
  errorCode: code,
  transactionalId,
  transactionState: "",
  transactionTimeoutMs: 0,
  transactionStartTimeMs: 0,
  producerId: 0,
  producerEpoch: 0,
  topics: [],
});

async function describe(broker: Services, transactionalId: string, access: Access) {
  const coordinator = broker.groups.transactionsIn(broker.groups.partitionOf(transactionalId));
  const [found] = await coordinator.submit<"list">({ kind: "list", transactionalId });
  if (found === undefined) {
    return nothing(transactionalId, TRANSACTIONAL_ID_NOT_FOUND);
  }
  const { topicsById } = broker.controller.image;
  return {
    errorCode: 0,
    transactionalId,
    transactionState: stateOf(found),
    transactionTimeoutMs: found.timeoutMs,
    transactionStartTimeMs: found.openedAtMs > 0 ? found.openedAtMs : -1,
    producerId: found.producerId,
    producerEpoch: found.producerEpoch,
    topics: found.partitions.flatMap(({ partitions, topicId }) => {
      const topic = topicsById.get(topicId)?.name;
      const isShown = topic !== undefined && access.may("describe", "topic", topic);
      return isShown ? [{ topic, partitions }] : [];
    }),
  };
}

export const describeTransactions: KafkaOperation<"describeTransactions", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  sliced: { lists: [{ list: "transactionalIds", answers: "transactionStates" }] },
  handle: async (broker, { transactionalIds }, { access }) => ({
    transactionStates: await Promise.all(
      transactionalIds.map((id) =>
        describe(broker, id, access).catch((error: unknown) =>
          nothing(id, problemOf(error).errorCode),
        ),
      ),
    ),
  }),
  refuse: ({ transactionalIds }, problem) => ({
    transactionStates: transactionalIds.map((id) => nothing(id, problem.errorCode)),
  }),
};

export const describeProducers: KafkaOperation<"describeProducers", Services> = {
  authorize: {
    topic: "read",
    entries: [{ list: "topics", answers: "topics", resource: namedTopic }],
  },
  audit: "none",
  quota: "time",
  sliced: { lists: [{ list: "topics", inner: "partitionIndexes" }] },
  handle: (broker, { topics }) => ({
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => {
        const topicId = topicOf(broker, name)?.topicId;
        if (topicId === undefined) {
          return { partitionIndex, errorCode: UNKNOWN_TOPIC, activeProducers: [] };
        }
        const lookup = broker.partitions.find(topicId, partitionIndex);
        return lookup.ok
          ? { partitionIndex, errorCode: 0, activeProducers: producersOf(lookup.partition.log) }
          : { partitionIndex, errorCode: errorCode(lookup.error), activeProducers: [] };
      }),
    })),
  }),
  refuse: ({ topics }, problem) => ({
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        ...problem,
        activeProducers: [],
      })),
    })),
  }),
};

function producersOf({ producers }: Pick<Log, "producers">) {
  return [...producers.entries()].map(([producerId, { batches, lastWriteMs, producerEpoch }]) => ({
    producerId,
    producerEpoch,
    lastSequence: batches.at(-1)?.lastSequence ?? -1,
    lastTimestamp: lastWriteMs,
    coordinatorEpoch: -1,
    currentTxnStartOffset: producers.transactions.open.get(producerId)?.firstOffset ?? -1,
  }));
}

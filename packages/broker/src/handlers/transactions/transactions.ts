// Transactions of clients, and what the nodes say to each other about them.

import { isMillraceError, MillraceError, readBatchHeader } from "@millrace/protocol";
import { type ListedTransaction, oldest } from "@millrace/transactions";
import type { Needs } from "../../broker-services.js";
import type { AppendRequest } from "../../partitions/appending/appender.js";
import type { Partition } from "../../partitions/partition.js";
import { hasJoined, isTransactional } from "../../partitions/producers/transaction-records.js";
import { clusterResource, groupResource, onCluster } from "../../requests/authorization.js";
import type { Access } from "../../security/access.js";
import type { NativeOperation } from "../base/handler.js";
import { refuseRepeats } from "../base/repeats.js";

type Services = Needs<"groups" | "shards">;

export const endTxn: NativeOperation<"endTxn", Services> = {
  // The coordinator checks who owns the transaction.
  authorize: {
    cluster: "idempotentWrite",
    group: "read",
    topic: "read",
    whole: ({ offsets }) =>
      offsets === null
        ? [clusterResource]
        : [clusterResource, groupResource(offsets.groupId), ...offsets.partitions],
  },
  audit: "none",
  quota: "time",
  async handle(broker, request, { access }) {
    const { committed: isCommit, offsets, producerEpoch: epoch, producerId } = request;
    refuseRepeats(offsets?.partitions ?? []);
    const command = { kind: "end", producerId, epoch, isCommit, owner: access.principal } as const;
    const { nextEpoch } = await broker.groups.transactions.submit<"end">(
      producerId,
      command,
      isCommit ? offsets : null,
    );
    return { body: { producerEpoch: nextEpoch ?? -1 } };
  },
};

export const renewTxn: NativeOperation<"renewTxn", Services> = {
  // The coordinator checks who owns the transaction.
  authorize: onCluster("idempotentWrite"),
  audit: "none",
  quota: "time",
  async handle(broker, { producerEpoch: epoch, producerId }, { access }) {
    const command = { kind: "renew", producerId, epoch, owner: access.principal } as const;
    await broker.groups.transactions.submit<"renew">(producerId, command);
    return { body: {} };
  },
};

/**
 * Those that this node coordinates, and that have not ended. `producers`: as in `listTransactions`.
 */
export async function transactionsOf(
  { groups }: Needs<"groups">,
  producers: readonly string[],
): Promise<readonly ListedTransaction[]> {
  const coordinators = groups.allTransactions();
  // One set for all coordinators, because the list can have 100,000 entries.
  const names = new Set(producers);
  const lists = await Promise.all(
    coordinators.map((each) => each.submit<"list">({ kind: "list", producers: names })),
  );
  return lists.flat();
}

export const listTransactions: NativeOperation<"listTransactions", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  handle: (broker, { producers }, { access, caller }) =>
    caller.inTurn(async () => {
      const listed = oldest(await transactionsOf(broker, producers));
      return { body: { transactions: listed.map((each) => withShownId(each, access)) } };
    }),
};

/** The transaction stays in the list, because it may be the one that holds up the caller's readers. */
function withShownId(transaction: ListedTransaction, access: Access): ListedTransaction {
  const { transactionalId: id } = transaction;
  const isShown = id === null || access.may("describe", "transactionalId", id);
  return isShown ? transaction : { ...transaction, transactionalId: null };
}

export const abortTransaction: NativeOperation<"abortTransaction", Services> = {
  authorize: onCluster("alter"),
  audit: ({ producerId }) => [`transaction of producer ${producerId}`],
  quota: "time",
  async handle(broker, request) {
    const { producerEpoch: epoch, producerId } = request;
    await broker.groups.transactions.submit<"abort">(producerId, {
      kind: "abort",
      producerId,
      epoch,
    });
    return { body: {} };
  },
};

/**
 * A partition joins a transaction before it stores the first record: true when it has, a promise
 * when the coordinator is asked (KIP-890), undefined when there is nothing to join.
 */
export function joinTransaction(
  broker: Services,
  partition: Partition,
  { acks, batch, owner }: Pick<AppendRequest, "acks" | "batch"> & { readonly owner: string },
): true | Promise<unknown> | undefined {
  const header = isTransactional(batch) ? headerOf(batch) : undefined;
  if (header === undefined || header.producerId < 0) {
    return undefined;
  }
  if (acks !== -1) {
    const message = "records of a transaction need acks -1: else a committed one might be lost";
    return Promise.reject(new MillraceError("INVALID_REQUIRED_ACKS", message));
  }
  if (hasJoined(partition, header)) {
    return true;
  }
  const { producerEpoch: epoch, producerId } = header;
  return broker.groups.transactions.join({ producerId, epoch, owner }, partition);
}

/** Undefined when it is none: the partition reports the problem. */
function headerOf(batch: Uint8Array): ReturnType<typeof readBatchHeader> | undefined {
  try {
    return readBatchHeader(batch);
  } catch (error) {
    if (isMillraceError(error)) {
      return undefined;
    }
    throw error;
  }
}

export const coordinateTxn: NativeOperation<"coordinateTxn", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: async (broker, request) => ({ body: { answer: await broker.shards.serve(request) } }),
};

export const writeTxnMarkers: NativeOperation<"writeTxnMarkers", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker, request) {
    const { committed: isCommit, partition, producerEpoch: epoch, topicId, ...rest } = request;
    const marker = { ...rest, epoch, isCommit };
    await broker.groups.transactions.markHere({ partition, topicId }, marker);
    return { body: {} };
  },
};

// The transaction commands that any node can submit: their form between nodes, their partition of
// `__consumer_offsets`, and their execution there.

import { type GroupCoordinator, groupPartition } from "@millrace/groups";
import {
  array,
  boolean,
  bytes,
  integer,
  MillraceError,
  map,
  nullable,
  oneOf,
  type ProducerId,
  type RequestOf,
  type Schema,
  sparse,
  text,
  variant,
} from "@millrace/protocol";
import type { AnswerOf, CommandOf, TransactionCoordinator } from "@millrace/transactions";
import type { ShardCommands } from "./shard-definition.js";
import type { ShardHost } from "./shard-host.js";

export const OFFSETS_PARTITIONS = 16;

export type OffsetsMachines = {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
};

export type SubmittedKind =
  "register" | "takeOver" | "join" | "end" | "renew" | "abort" | "disconnected";

export interface TransactionRequest {
  readonly producerId: ProducerId;
  readonly command: { [K in SubmittedKind]: CommandOf<K> }[SubmittedKind];
  /** The offsets that an `end` commits with the transaction; otherwise null. */
  readonly offsets: RequestOf<"offsetCommit"> | null;
}

interface TransactionResponse {
  readonly answer: AnswerOf<SubmittedKind>;
}

export type OffsetsHost = ShardHost<OffsetsMachines, TransactionRequest, TransactionResponse>;

// The schemas check types only. The machine checks ranges, so that a client gets the same error
// from every node. Topic ids travel as text and entries as maps, as in the first cluster release.
const UNBOUNDED = 0x7fffffff;
const int = integer();
const string = text(UNBOUNDED);
const list = <T>(element: Schema<T>): Schema<readonly T[]> => array(element, UNBOUNDED);

const name = { producerId: int, epoch: int };
const owned = { owner: string, transactionalId: sparse<string | undefined>(string, undefined) };

const command = variant("kind", {
  register: map({
    kind: oneOf("register"),
    ...owned,
    producerId: int,
    timeoutMs: int,
    clientId: nullable(string),
  }),
  takeOver: map({
    kind: oneOf("takeOver"),
    owner: string,
    transactionalId: string,
    newId: int,
    former: nullable(map(name)),
    timeoutMs: nullable(int),
    clientId: nullable(string),
  }),
  join: map({
    kind: oneOf("join"),
    ...name,
    ...owned,
    partitions: list(map({ topicId: string, partitions: list(int) })),
    isAnnounced: sparse(boolean, false),
  }),
  end: map({
    kind: oneOf("end"),
    ...name,
    ...owned,
    isCommit: boolean,
    keepsEpoch: sparse(boolean, false),
  }),
  renew: map({ kind: oneOf("renew"), ...name, ...owned }),
  abort: map({ kind: oneOf("abort"), ...name }),
  disconnected: map({ kind: oneOf("disconnected"), producerIds: list(int) }),
});

const offsets = map({
  groupId: string,
  memberId: nullable(string),
  partitions: list(
    map({
      topicId: string,
      partition: int,
      epoch: int,
      offset: int,
      leaderEpoch: int,
      metadata: nullable(string),
      progress: nullable(bytes(UNBOUNDED)),
    }),
  ),
});

const named = map({ answer: map(name) });
const empty = map({ answer: sparse<object | undefined>(map({}), undefined) });
const responses = {
  register: named,
  takeOver: named,
  join: empty,
  end: map({ answer: map({ nextEpoch: nullable(int) }) }),
  renew: empty,
  abort: empty,
  disconnected: empty,
};

/** Returns whether one partition holds both the producer's transactions and the group. */
export const sharesPartition = (producerId: ProducerId, groupId: string): boolean =>
  producerId % OFFSETS_PARTITIONS === groupPartition(groupId, OFFSETS_PARTITIONS);

export const transactionCommands: ShardCommands<
  OffsetsMachines,
  TransactionRequest,
  TransactionResponse
> = {
  request: map({ producerId: int, command, offsets: nullable(offsets) }),
  response: (request) => responses[request.command.kind] as Schema<TransactionResponse>,
  partitionOf: ({ producerId }, count) => producerId % count,
  async execute({ groups, transactions }, request) {
    const { producerId, offsets: commit } = request;
    if (commit === null || request.command.kind !== "end") {
      return { answer: await transactions.submit<SubmittedKind>(request.command) };
    }
    if (!sharesPartition(producerId, commit.groupId)) {
      const message = `producer ${producerId} cannot commit for ${commit.groupId}: ask for a producer id with this groupId`;
      throw new MillraceError("INVALID_REQUEST", message);
    }
    const answer = await transactions.commitWith(request.command, () => groups.commitWith(commit));
    return { answer };
  },
};

// Mistakes of a coordinator and of the partitions' leaders. `ModelWorld` has to find each of them.

import type { TransactionRecordBody } from "@millrace/protocol";
import type { TransactionCommand, TransactionMachine } from "@millrace/transactions";
import type { Bugs } from "./model-world.js";

type Machine = TransactionMachine;
type Kind = TransactionCommand["kind"];
type Decision = ReturnType<Machine["decide"]>;

/** Changes what a command decides. */
const decides =
  (
    kind: Kind,
    change: (decision: Decision, again: (command: TransactionCommand) => Decision) => Decision,
  ): Bugs["machine"] =>
  (machine) => ({
    ...machine,
    decide(state, command, at) {
      const decision = machine.decide(state, command, at);
      return command.kind === kind
        ? change(decision, (other) => machine.decide(state, other, at))
        : decision;
    },
  });

/** Changes what the log remembers. */
const writes =
  (change: (body: TransactionRecordBody) => TransactionRecordBody): Bugs["machine"] =>
  (machine) => ({
    ...machine,
    codec: {
      ...machine.codec,
      encode: ({ body, ...record }) =>
        machine.codec.encode({ ...record, body: body === null ? null : change(body) }),
    },
  });

/** By their names. */
export const plantedBugs: Readonly<Record<string, Bugs>> = {
  "a partition stores records before it joins": { storesBeforeJoining: true },
  "a partition does not look again after it joined": { trustsTheAnswer: true },
  "a late marker ends a later transaction": { takesLateMarkers: true },
  "a repeated record is stored twice": { forgetsSequences: true },
  "one partition hears of no ending": { marks: (partition) => partition !== 1 },
  "a partition joins in memory only": {
    machine: decides("join", (decision) =>
      "answer" in decision ? { ...decision, records: [], volatile: decision.records } : decision,
    ),
  },
  "an end that is repeated ends the next transaction": {
    machine: (machine) => ({
      ...machine,
      decide(state, command, at) {
        const epoch =
          command.kind === "end" ? state.transactions.get(command.producerId)?.epoch : undefined;
        return machine.decide(
          state,
          epoch === undefined ? command : ({ ...command, epoch } as TransactionCommand),
          at,
        );
      },
    }),
  },
  "the epoch stays the same": {
    machine: (machine) => ({
      ...machine,
      apply(state, record, place) {
        const before = state.transactions.get(record.producerId)?.epoch;
        const body =
          record.body === null || before === undefined
            ? record.body
            : { ...record.body, epoch: before };
        machine.apply(state, { ...record, body }, place);
      },
    }),
  },
  "the next transaction does not wait for the markers": {
    machine: (machine) => ({
      ...machine,
      decide(state, command, at) {
        const decision = machine.decide(state, command, at);
        const transaction =
          command.kind === "join" ? state.transactions.get(command.producerId) : undefined;
        return command.kind === "join" && transaction !== undefined && "waitFor" in decision
          ? {
              answer: undefined,
              records: [
                {
                  kind: "transaction",
                  producerId: command.producerId,
                  body: { ...transaction, state: "open", partitions: command.partitions },
                },
              ],
            }
          : decision;
      },
    }),
  },
  "a client that was replaced goes on": {
    machine: (machine) => ({
      ...machine,
      decide(state, command, at) {
        const producerId =
          command.kind === "takeOver"
            ? state.transactionalIds.get(command.transactionalId)
            : undefined;
        const former = producerId === undefined ? undefined : state.transactions.get(producerId);
        return producerId !== undefined && former?.state === "idle"
          ? { answer: { producerId, epoch: former.epoch } }
          : machine.decide(state, command, at);
      },
    }),
  },
  "a commit after the timeout is said to have worked": {
    machine: decides("end", (decision) =>
      "error" in decision && decision.error === "TRANSACTION_ABORTABLE"
        ? { answer: { nextEpoch: null } }
        : decision,
    ),
  },
  "the timeout forgets the transaction": {
    machine: (machine) => ({
      ...machine,
      decide: (state, command, at) =>
        command.kind === "overdue"
          ? {
              answer: undefined,
              records: [{ kind: "transaction", producerId: command.producerId, body: null }],
            }
          : machine.decide(state, command, at),
    }),
  },
  "the log does not remember how a transaction ended": {
    machine: writes((body) => ({ ...body, wasCommitted: false })),
  },
  "the log remembers the epoch before": {
    machine: writes((body) => ({ ...body, epoch: Math.max(32_760, body.epoch - 1) })),
  },
  "a new leader sets no timers": {
    machine: (machine) => ({ ...machine, lead: () => ({ answer: undefined }) }),
  },
  "a new leader does not go on with the markers of the former one": {
    machine: (machine) => ({
      ...machine,
      decide: (state, command, at) =>
        machine.decide(
          state,
          command.kind === "endings" && command.after === -1
            ? { ...command, after: state.news.get("newest") ?? -1 }
            : command,
          at,
        ),
    }),
  },
  "a transaction counts as marked when it ends": {
    machine: decides("end", (decision) =>
      "answer" in decision
        ? {
            ...decision,
            records: decision.records?.map((record) => ({
              ...record,
              body: record.body === null ? null : { ...record.body, state: "idle", partitions: [] },
            })),
          }
        : decision,
    ),
  },
};

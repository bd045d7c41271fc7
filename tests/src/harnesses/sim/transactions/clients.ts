// What a member says at the end of a transaction: once more some time later, as a network may do it, or something else. Now and then
// an operator rolls the transaction back just before, and the member has to do its work again.

import { ClusterClient } from "@millrace/client-core";
import { isMillraceError, MillraceError, type RequestOf } from "@millrace/protocol";

type Request = ClusterClient["request"];
type End = RequestOf<"endTxn">;

interface Change {
  /** What is said instead. */
  readonly alter?: (end: End, ask: Request) => End | Promise<End>;
  /** A refusal that counts as success. */
  readonly ignored?: string;
}

const clientWithChange = (
  { alter = (end) => end, ignored }: Change,
  abortedShare: number,
): typeof ClusterClient =>
  class extends ClusterClient {
    override request: Request = async (target, api, body, options) => {
      const ask: Request = (...request) => super.request(...request);
      if (api !== "endTxn") {
        return await ask(target, api, body, options);
      }
      const { clock, random } = this.runtime;
      if (abortedShare > 0 && random.float() < abortedShare) {
        const { producerEpoch, producerId } = body as End;
        await ask("any", "abortTransaction", { producerId, producerEpoch }).catch(() => undefined);
      }
      const end = (await alter(body as End, ask)) as typeof body;
      void clock
        .sleep(random.float() * 2_000)
        .then(() => ask(target, api, end))
        .catch(() => undefined);
      try {
        return await ask(target, api, end, options);
      } catch (error) {
        if (isMillraceError(error) && error.code === ignored) {
          return { body: { producerEpoch: -1 } } as Awaited<ReturnType<typeof ask<typeof api>>>;
        }
        throw error;
      }
    };
  };

const bugs: Readonly<Record<string, Change>> = {
  /** The group does not hear how far the member is. */
  "results-without-positions": { alter: (end) => ({ ...end, offsets: null }) },
  /** As with a producer and a consumer that know nothing of each other. */
  "positions-before-results": {
    alter: async (end, ask) => {
      const { offsets } = end;
      if (offsets !== null) {
        const { body } = await ask("any", "findCoordinator", { groupIds: [offsets.groupId] });
        const nodeId = body.coordinators[0]?.nodeId ?? -1;
        // The one that the group hears the member on.
        await ask({ nodeId }, "offsetCommit", offsets, { channel: "heartbeat" });
      }
      return { ...end, offsets: null };
    },
  },
  /** The members of a shared transaction are then stored a second time. */
  "a-commit-counts-as-a-rollback": {
    alter: async (end, ask) => {
      if (end.committed && end.offsets === null && end.producerEpoch % 4 === 0) {
        await ask("any", "endTxn", end);
        throw new MillraceError("TRANSACTION_ABORTABLE", undefined, { retriable: false });
      }
      return end;
    },
  },
  "a-rollback-counts-as-a-commit": { ignored: "TRANSACTION_ABORTABLE" },
};

export const clientBugs: readonly string[] = Object.keys(bugs);

/** `abortedShare`: of the transactions, by an operator. */
export const clientWith = (bug: string | undefined, abortedShare: number): typeof ClusterClient =>
  clientWithChange(bugs[bug ?? ""] ?? {}, abortedShare);

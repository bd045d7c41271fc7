// Asks the coordinators how far behind their groups are, and why.

import type { GroupWork, NodeId } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { type AdminContext, type CallOptions, call } from "../calls/call.js";
import { atCoordinator } from "../groups/groups.js";

/** Resolves to one group with all its partitions. It waits for a leader that does not answer. */
export const describeWork = (
  context: AdminContext,
  groupId: string,
  options: CallOptions,
): Promise<GroupWork> =>
  atCoordinator(context, { groupId, options }, async (nodeId, attempt) => {
    const request = { groupId, after: null };
    const { body } = await context.client.request({ nodeId }, "describeWork", request, attempt);
    return body.groups[0] as GroupWork;
  });

export interface CollectedWork {
  readonly groups: ReadonlyMap<string, GroupWork>;
  /** The first error of a broker, which explains the groups that are missing. */
  readonly error: unknown;
}

/** Resolves once it has the wanted groups, or all brokers have answered or failed. It never rejects. */
export async function collectWork(
  context: AdminContext,
  groupIds: readonly string[],
  signal: AbortSignalLike,
): Promise<CollectedWork> {
  const { client } = context;
  const groups = new Map<string, GroupWork>();
  const errors: unknown[] = [];
  const fail = (error: unknown): void => void errors.push(error);
  const ask = async (nodeId: NodeId): Promise<void> => {
    let after: string | null = null;
    do {
      const request = { groupId: null, after };
      const { body } = await call(context, { signal }, (attempt) =>
        client.request({ nodeId }, "describeWork", request, attempt),
      );
      for (const group of body.groups) {
        groups.set(group.groupId, group);
      }
      after = body.next as string | null;
    } while (after !== null);
  };
  const isWhole = (): boolean => groupIds.every((groupId) => groups.has(groupId));
  const askAll = async (onWhole: () => void): Promise<void> => {
    const { body } = await call(context, { signal }, (attempt) =>
      client.request("any", "describeCluster", {}, attempt),
    );
    const running = body.brokers.filter(({ state }) => state !== "fenced");
    await Promise.all(
      running.map(({ nodeId }) => ask(nodeId).then(() => isWhole() && onWhole(), fail)),
    );
  };
  // A broker that has just died must not hold up the others' groups.
  await new Promise<void>((resolve) => void askAll(resolve).catch(fail).then(resolve));
  return { groups, error: errors[0] };
}

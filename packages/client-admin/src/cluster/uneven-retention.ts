// Brokers that have never agreed on a retention keep their own values through every upgrade. Each replica
// then deletes by its own, and followers delete what their leader lacks. A stop hands partitions to other
// leaders, so it can delete records everywhere.

import { isMillraceError, type NodeId } from "@millrace/protocol";
import type { AdminContext, Attempt } from "../calls/call.js";
import { describeConfigs } from "../topics/configs.js";

/** A broker that stays silent this long takes over no partition. */
const ASK_TIMEOUT_MS = 3_000;

const amount = (value: string): number =>
  Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value);
const isLower = (value: string, other: string): boolean => amount(value) < amount(other);

/** For each key, whether a broker with `value` deletes records that one with `other` keeps. */
const deletesMore = new Map<string, (value: string, other: string) => boolean>([
  ["log.retention.ms", isLower],
  ["log.retention.bytes", isLower],
  ["log.cleanup.policy", (value, other) => value.split(",").some((one) => !other.includes(one))],
]);

/** Returns one message for each key in which a remaining broker keeps less than a stopping one. */
export async function unevenRetention(
  context: AdminContext,
  { running, stopping }: Record<"running" | "stopping", readonly NodeId[]>,
  attempt: Attempt,
): Promise<string[]> {
  const brokers = await Promise.all(
    running.map(async (nodeId) => ({ nodeId, values: await valuesOf(context, nodeId, attempt) })),
  );
  return [...deletesMore].flatMap(([key, isShorter]) => {
    const holders = brokers.flatMap(({ nodeId, values }) => {
      const value = values.get(key);
      return typeof value === "string" ? [{ nodeId, value }] : [];
    });
    for (const { value: kept } of holders.filter(({ nodeId }) => stopping.includes(nodeId))) {
      const shorter = holders.filter(
        ({ nodeId, value }) => !stopping.includes(nodeId) && isShorter(value, kept),
      );
      if (shorter.length > 0) {
        const listed = shorter.map(({ nodeId, value }) => `broker ${nodeId} has ${value}`);
        return [
          `A new leader would delete records, because the brokers differ in ${key} (${listed.join(", ")}): first restart each of those with --set ${key}=${kept}, and let it copy its replicas again. The changelog has the steps, under "Brokers that differ in retention".`,
        ];
      }
    }
    return [];
  });
}

/** Returns no values for a broker that does not respond. */
async function valuesOf(
  context: AdminContext,
  nodeId: NodeId,
  { signal, timeoutMs }: Attempt,
): Promise<ReadonlyMap<string, string | null>> {
  const resource = { broker: nodeId };
  const request = { resources: [resource], keys: [...deletesMore.keys()] };
  const options = { signal, timeoutMs: Math.min(timeoutMs, ASK_TIMEOUT_MS) };
  try {
    const outcome = (await describeConfigs(context, request, options)).get(resource);
    if (outcome?.ok === false) {
      throw outcome.error;
    }
    return new Map(outcome?.value.entries.map(({ key, value }) => [key, value]));
  } catch (error) {
    if (isMillraceError(error) && error.retriable) {
      return new Map();
    }
    throw error;
  }
}

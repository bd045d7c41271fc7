// Whether brokers may stop, or leave the cluster.

import type { Duration } from "@millrace/client-core";
import type { NodeId } from "@millrace/protocol";
import { type AdminContext, type CallOptions, call } from "../calls/item-outcomes.js";

/** The cluster's answer to `Admin.safeToStop` or `Admin.safeToRemove`. */
export interface StopSafety {
  readonly isSafe: boolean;
  /**
   * The reasons against it, each with its remedy. The codes of a stop are `offline`,
   * `below-minimum`, `coordinators`, `moves` and `quorum`. Those of a removal are `not-drained`,
   * `drain-stopped`, `replicas` and `voter`.
   */
  readonly obstacles: readonly { readonly code: string; readonly message: string }[];
}

export function checkBrokers(
  context: AdminContext,
  question: { readonly nodeIds: readonly NodeId[]; readonly goal: "stop" | "remove" },
  options: CallOptions<Duration>,
): Promise<StopSafety> {
  return call(context, options, async (attempt) => {
    const request = { ...question, timeoutMs: Math.ceil(attempt.timeoutMs) };
    const { body } = await context.client.request("controller", "checkBrokers", request, attempt);
    return { isSafe: body.obstacles.length === 0, obstacles: body.obstacles };
  });
}

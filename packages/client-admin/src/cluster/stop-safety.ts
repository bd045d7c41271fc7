// Whether brokers may stop, or leave the cluster.

import type { Duration } from "@millrace/client-core";
import { isMillraceError, MillraceError, type NodeId } from "@millrace/protocol";
import { type AdminContext, type CallOptions, call } from "../calls/call.js";
import { unevenRetention } from "./uneven-retention.js";

/** The cluster's answer to `Admin.safeToStop` or `Admin.safeToRemove`. */
export interface StopSafety {
  readonly isSafe: boolean;
  /**
   * The reasons against it, each with its remedy. The codes of a stop are `offline`,
   * `below-minimum`, `coordinators`, `moves`, `quorum` and `retention`. Those of a removal are
   * `not-drained`, `drain-stopped`, `replicas` and `voter`.
   */
  readonly obstacles: readonly { readonly code: string; readonly message: string }[];
}

export function checkBrokers(
  context: AdminContext,
  question: { readonly nodeIds: readonly NodeId[]; readonly goal: "stop" | "remove" },
  options: CallOptions<Duration>,
): Promise<StopSafety> {
  return call(context, options, async (attempt) => {
    const messages =
      question.goal === "stop" ? await unevenRetention(context, question.nodeIds, attempt) : [];
    if (messages.length > 0) {
      const obstacles = messages.map((message) => ({ code: "retention", message }));
      return { isSafe: false, obstacles };
    }
    const request = { ...question, timeoutMs: Math.ceil(attempt.timeoutMs) };
    const { body } = await context.client.request("controller", "checkBrokers", request, attempt);
    return { isSafe: body.obstacles.length === 0, obstacles: body.obstacles };
  }).catch((error: unknown) => {
    if (
      question.goal === "stop" &&
      isMillraceError(error) &&
      error.code === "UNSUPPORTED_VERSION"
    ) {
      const message =
        "the brokers' retention allows this stop, but a controller of 0.4.0 or earlier cannot check more: see millrace cluster health";
      throw new MillraceError("UNSUPPORTED_VERSION", message, { cause: error });
    }
    throw error;
  });
}

// A queue as the worker of a parent uses it for children.

import { findJob } from "@millrace/client-admin";
import { refusal } from "@millrace/client-core";
import type { Transaction } from "@millrace/client-producer";
import { childSendIds, JOB_PARENT_HEADER, madeFor, SEND_ID_HEADER } from "@millrace/protocol";
import type { AddOptions } from "../add-options.js";
import type { QueueParts } from "../queue-parts.js";
import { type Definition, KEEP_MS_DEFAULT } from "../queue-setup.js";
import type { ChildJobs } from "./children.js";
import { childEnd } from "./queue-steps.js";
import type { ChildOptions } from "./step-types.js";

export interface ChildQueue extends Pick<ChildJobs, "retry"> {
  readonly definition: Definition;
  readonly parts: QueueParts;
  readonly results: Pick<ChildJobs, "decode"> | undefined;
  add(
    data: unknown,
    options: AddOptions & { readonly transaction?: Transaction },
  ): Promise<unknown>;
}

/** One call of `children`. */
export interface ChildCall {
  readonly options: ChildOptions;
  readonly parent: { readonly topic: string; readonly key: Uint8Array | null };
  /** The parent's. */
  readonly origin: string;
  readonly call: string;
}

export function childJobsOf(
  { add, definition, parts, results, retry }: ChildQueue,
  { call, options, origin, parent }: ChildCall,
): ChildJobs {
  const { keepMs = KEEP_MS_DEFAULT, limitPerKey, maxRunningPerKey, name, steps } = definition;
  if (results === undefined) {
    throw refusal(`queue ${name} stores no results; give its defineQueue the option result`);
  }
  const inheritsKey =
    Boolean(maxRunningPerKey || limitPerKey) && options.key === undefined && parent.key !== null;
  const sendIdOf = childSendIds(
    { topic: parent.topic, origin, call },
    { topic: name, inheritsKey },
  );
  return {
    name,
    hasSteps: steps === true,
    keepMs: keepMs < 0 ? Number.POSITIVE_INFINITY : keepMs,
    add: (data, { id, index }, transaction) =>
      add(data, {
        ...options,
        ...(inheritsKey && { key: parent.key }),
        id,
        headers: [
          madeFor("job", { key: JOB_PARENT_HEADER, value: parent.topic }),
          madeFor("job", { key: SEND_ID_HEADER, value: sendIdOf(index) }),
        ],
        ...(transaction ? { transaction } : { replace: true, delayMs: 0 }),
      }),
    async endOf(jobId) {
      const job = { topic: name, jobId };
      const { result, status } = await findJob(parts.queryOf({}), job, { withResult: true });
      if (status.state === "failed" || status.state === "removed" || status.state === "unknown") {
        return { error: ("error" in status && status.error) || `it is ${status.state}` };
      }
      return status.state === "done"
        ? childEnd(result ?? { error: "it has no stored result" })
        : undefined;
    },
    retry,
    decode: (id, value) => results.decode(id, value),
  };
}

// The option `priority` of a job or a schedule, which travels in a header of the job's record.

import { integerFrom, optional, type Rule, refusal } from "@millrace/client-core";
import { JOB_PRIORITY_HEADER, JOB_PRIORITY_MAX } from "@millrace/protocol";
import type { QueueDefinition } from "./queue-definition.js";

export const priorityOption: Rule<number, undefined> = optional(integerFrom(0, JOB_PRIORITY_MAX));

/** @throws MillraceError `INVALID_CONFIG_VALUE` if the queue would ignore the priority */
export function checkPriority(
  { name, prioritized }: Pick<QueueDefinition, "name" | "prioritized">,
  priority: number | undefined,
): void {
  if (priority !== undefined && prioritized !== true) {
    throw refusal(
      `priority: queue ${name} starts its jobs in the order of their arrival; give defineQueue the option prioritized: true`,
    );
  }
}

/**
 * Returns the headers with this priority alone, because a handler may pass on those of its own job.
 * A queue without priorities leaves the headers as they are.
 */
export function withPriority<Header extends { readonly key: string }>(
  { prioritized }: Pick<QueueDefinition, "prioritized">,
  headers: readonly Header[] | undefined,
  priority: number | undefined,
): readonly (Header | { key: string; value: string })[] | undefined {
  if (prioritized !== true) {
    return headers;
  }
  // The caller's next step refuses what is no list.
  if (headers === undefined ? priority === undefined : !Array.isArray(headers)) {
    return headers;
  }
  const others = (headers ?? []).filter((header) => header?.key !== JOB_PRIORITY_HEADER);
  return priority === undefined
    ? others
    : [...others, { key: JOB_PRIORITY_HEADER, value: String(priority) }];
}

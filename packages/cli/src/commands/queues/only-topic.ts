// Finds the topic of a queue for a command line that names none.

import type { Admin } from "@millrace/client-admin";
import { usageError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";
import { escapeControls } from "../../terminal/text.js";

/** @throws CliError with the hint, unless the queue reads exactly one topic */
export async function onlyTopicOf(
  { signal }: CommandContext,
  admin: Admin,
  queue: string,
  hint: string,
): Promise<string> {
  const partitions = await admin.describeQueue(queue, { signal });
  const [first, ...others] = new Set(partitions.map(({ topic }) => topic));
  if (first === undefined || others.length > 0) {
    throw usageError(`The queue ${escapeControls(queue)} does not read exactly one topic.`, hint);
  }
  return first;
}

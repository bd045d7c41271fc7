// Finds the open dead letters that a chosen retention will delete soon.

import type { AbortSignalLike } from "@millrace/runtime";
import { readableConfigs } from "./readable-config.js";
import type { WorkSources } from "./work-sources.js";

/** Whether the age is more than half of the topic's own `retention.ms`, which waits for no letter. */
export async function isPastHalfOfRetention(
  { admin }: WorkSources,
  { ageMs, topic }: { readonly ageMs: number; readonly topic: string },
  signal: AbortSignalLike,
): Promise<boolean> {
  // A user who may not see a topic's settings still gets the rest of the check.
  const [entries] = await readableConfigs(admin, [{ topic }], { keys: ["retention.ms"], signal });
  const own = entries?.find(({ key, source }) => key === "retention.ms" && source === "topic");
  return Number(own?.value) > 0 && ageMs > Number(own?.value) / 2;
}

// Tells the user when a group's committed offsets take the place of `--from`.

import { Admin } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { pasteable } from "@millrace/protocol";
import type { CommandContext } from "../../context.js";

const LOOK_UP_MS = 3_000;

export async function noteIgnoredStart(
  { signal, terminal }: CommandContext,
  client: ClusterClient,
  { group, topics }: { readonly group: string; readonly topics: readonly string[] },
): Promise<void> {
  // The consumer reports a group that cannot be read.
  const offsets = await new Admin({ client })
    .listGroupOffsets(group, { signal, timeoutMs: LOOK_UP_MS })
    .catch(() => []);
  for (const topic of topics.filter((name) => offsets.some((each) => each.topic === name))) {
    terminal.note(
      `--from is ignored, because the group continues at its committed offsets. To move it: ${pasteable`millrace groups reset-offsets ${group} --topic ${topic} --to POSITION`}`,
    );
  }
}

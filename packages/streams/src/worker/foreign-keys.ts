// Brings the misfits of other processes' tasks into this one's check. Each task commits them in its
// checkpoint. Only a process with a key outside murmur2 reads those, because every conflict has one.

import { Consumer } from "@millrace/client-consumer";
import { underSignal } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { changelogOf } from "../application/manifest.js";
import { FatalError } from "../state/fatal-error.js";
import { valueIn } from "../state/store.js";
import { CHECKPOINT_KEY, CHECKPOINT_STORE, type Checkpoint } from "../task/checkpoint.js";
import type { WorkerParts } from "./owned-task.js";

const RETRY_MS = 10_000;

/** @throws FatalError once the keys of all tasks together fit no single partitioner */
export async function watchForeignKeys(parts: WorkerParts, signal: AbortSignalLike): Promise<void> {
  const { clock, logger } = parts.client.runtime;
  await underSignal(parts.placement.whenOutsideMurmur, signal);
  for (;;) {
    await readCheckpoints(parts, signal).catch((error: unknown) => {
      if (error instanceof FatalError) {
        throw error;
      }
      // The tasks report a changelog that cannot be used.
      logger.debug({ error }, "the checkpoints of other tasks cannot be read");
    });
    await clock.sleep(RETRY_MS, signal);
  }
}

async function readCheckpoints(
  { client, config, placement }: WorkerParts,
  signal: AbortSignalLike,
): Promise<void> {
  await using consumer = new Consumer({
    client,
    topics: changelogOf(config.name),
    keys: `${CHECKPOINT_STORE}/${CHECKPOINT_KEY}`,
    from: "earliest",
    onOutOfRange: "earliest",
  });
  for await (const record of consumer.records({ signal })) {
    const entry = record.text();
    const checkpoint: Checkpoint | undefined =
      entry === null ? undefined : JSON.parse(valueIn(entry));
    for (const [topic, misfits] of checkpoint?.inputs ?? []) {
      placement.add(topic, record.partition, misfits);
    }
    placement.check();
  }
}

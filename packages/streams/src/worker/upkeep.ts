// The periodic work of a process beside its commits.

import { Admin } from "@millrace/client-admin";
import { describeError } from "@millrace/client-core/internal";
import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { changelogOf, changeRefusal } from "../application/manifest.js";
import { idleIntervalMs } from "../task/event-time.js";
import { highWatermarks } from "./high-watermarks.js";
import type { OwnedTask, WorkerParts } from "./owned-task.js";

const PURGE_INTERVAL_MS = 30_000;
const WATCH_INTERVAL_MS = 10_000;

type Tasks = ReadonlyMap<number, OwnedTask>;

/**
 * Moves the event time of quiet partitions. An outage, a backlog, or records behind an open
 * transaction do not count as quiet.
 */
export async function followClock(
  { client, config, consumer }: WorkerParts,
  tasks: Tasks,
  signal: AbortSignalLike,
): Promise<void> {
  const { clock } = client.runtime;
  while (Number.isFinite(config.idleMs)) {
    await clock.sleep(Math.min(Math.max(idleIntervalMs(config.idleMs), 10), 60_000), signal);
    let isReachable = consumer.health().stalledMs === 0;
    const quiet = [...tasks.values()].flatMap((task) =>
      task.quietInputs().map(({ definition: { topic } }) => ({ topic, partition: task.partition })),
    );
    if (isReachable && quiet.length > 0) {
      const askedAtMs = clock.monotonicMs();
      const ends = await highWatermarks(client, quiet, signal).catch(() => undefined);
      isReachable = ends !== undefined && clock.monotonicMs() - askedAtMs < config.idleMs;
      for (const task of isReachable ? tasks.values() : []) {
        task.followClock((topic, partition) => ends?.get(`${topic}-${partition}`));
      }
    }
    for (const task of isReachable ? [] : tasks.values()) {
      task.restartSilence();
    }
  }
}

/** Deletes the records of `keyBy` topics whose processing is committed. */
export async function purgeKeyByTopics(
  { client, deployment }: WorkerParts,
  tasks: Tasks,
  signal: AbortSignalLike,
): Promise<void> {
  const { clock, logger } = client.runtime;
  const admin = new Admin({ client });
  for (;;) {
    await clock.sleep(PURGE_INTERVAL_MS, signal);
    for (const topic of deployment.layout.writers.keys()) {
      const deletions = [...tasks.values()].flatMap(({ committedOffsets, partition }) => {
        const beforeOffset = committedOffsets.get(topic);
        return beforeOffset === undefined ? [] : { partition, beforeOffset };
      });
      try {
        if (deletions.length > 0) {
          await admin.deleteRecords(topic, deletions, { signal });
        }
      } catch (error) {
        if (!signal.aborted) {
          logger.warn(
            { topic, error: describeError(error) },
            "cannot purge a keyBy topic; it grows",
          );
        }
      }
    }
  }
}

/** Keeps the stamps of the tasks' positions current. */
export async function renewStamps(
  { client }: WorkerParts,
  tasks: Tasks,
  signal: AbortSignalLike,
): Promise<void> {
  for (;;) {
    await client.runtime.clock.sleep(WATCH_INTERVAL_MS, signal);
    for (const task of [...tasks.values()]) {
      // The consumer reports an input that cannot be read, and a closed task needs no stamps.
      await task.restamp().catch(() => undefined);
    }
  }
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` once an input or the changelog is deleted or has more partitions */
export async function watchInputs(
  { client, config, deployment }: WorkerParts,
  signal: AbortSignalLike,
): Promise<void> {
  const { layout, topicIds } = deployment;
  const changeOf = async (name: string, count: number): Promise<string | undefined> => {
    try {
      await client.metadata.refresh([name], { signal });
      const { partitions, topicId } = await client.metadata.topic(name, { signal });
      const growth = partitions.length > count ? "has more partitions" : undefined;
      return topicId === topicIds.get(name) ? growth : "was deleted";
    } catch (error) {
      // The consumer reports an outage.
      const isGone = isMillraceError(error) && error.code === "UNKNOWN_TOPIC_OR_PARTITION";
      return isGone ? "was deleted" : undefined;
    }
  };
  for (;;) {
    await client.runtime.clock.sleep(WATCH_INTERVAL_MS, signal);
    for (const [name, count] of [
      ...layout.partitions,
      [changelogOf(config.name), layout.tasks] as const,
    ]) {
      const change = await changeOf(name, count);
      if (change !== undefined) {
        throw changeRefusal(config.name, [`topic ${name} ${change}`]);
      }
    }
  }
}

// The periodic work of a process beside its commits.

import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { changelogOf, changeRefusal } from "../application/manifest.js";
import { idleIntervalMs } from "../task/event-time.js";
import type { OwnedTask, WorkerParts } from "./owned-task.js";
import { isTimeWanted } from "./wake-times.js";

const WATCH_INTERVAL_MS = 10_000;

const tickMsOf = (idleMs: number): number => Math.min(Math.max(idleIntervalMs(idleMs), 10), 60_000);

type Tasks = ReadonlyMap<number, OwnedTask>;

/**
 * Moves the event time of quiet partitions. An outage, a backlog, or records behind an open
 * transaction do not count as quiet.
 * @param runTasks runs the tasks. A commit takes a task's new time only after the task has run.
 */
export async function followClock(
  { client, config, consumer, ends: partitionEnds }: WorkerParts,
  tasks: Tasks,
  signal: AbortSignalLike,
  runTasks: () => void,
): Promise<void> {
  const { clock } = client.runtime;
  while (Number.isFinite(config.idleMs)) {
    await clock.sleep(tickMsOf(config.idleMs), signal);
    let isReachable = consumer.health().stalledMs === 0;
    const quiet = [...tasks.values()].flatMap((task) =>
      task.quietInputs().map(({ definition: { topic } }) => ({ topic, partition: task.partition })),
    );
    if (isReachable && quiet.length > 0) {
      const askedAtMs = clock.monotonicMs();
      const ends = await partitionEnds.highWatermarks(quiet).catch(() => undefined);
      isReachable = ends !== undefined && clock.monotonicMs() - askedAtMs < config.idleMs;
      for (const task of isReachable ? tasks.values() : []) {
        task.followClock((topic, partition) => ends?.get(`${topic}-${partition}`));
      }
      runTasks();
    }
    for (const task of isReachable ? [] : tasks.values()) {
      task.restartSilence();
    }
  }
}

/** Lets idle tasks write watermarks while a reader needs them, or while that is unknown. */
export async function watchWakeTimes(
  { client, config, deployment: { layout }, idleTime }: WorkerParts,
  signal: AbortSignalLike,
): Promise<void> {
  while (Number.isFinite(config.idleMs) && layout.writers.size > 0) {
    await client.runtime.clock.sleep(tickMsOf(config.idleMs), signal);
    idleTime.isWanted = await isTimeWanted(client, config, layout, signal).catch(() => true);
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

// An operator's steps on one topic of the active cluster.

import { isMillraceError } from "@millrace/protocol";
import type { Site } from "../site.js";
import { checkReplicas } from "./cluster-checks.js";
import { demand, demandSoon } from "./guarantees.js";
import { effectOf } from "./results.js";
import { EVENTS, type World } from "./world.js";

const WAIT = { timeoutMs: 120_000 };

const idAt = async ({ admin }: Site): Promise<string> =>
  (await admin.describeTopic(EVENTS)).topicId;

export async function addPartition({ clusters, storms }: World): Promise<void> {
  const { admin } = clusters.active;
  const { partitions } = await admin.describeTopic(EVENTS);
  const count = partitions.length + 1;
  await storms.during(() =>
    admin
      .createPartitions(EVENTS, count, { allowReordering: true })
      .catch(async (error: unknown) => {
        // As in Kafka, a request that is repeated after a lost response finds its own partition.
        const isRepeat = isMillraceError(error) && error.code === "INVALID_PARTITIONS";
        if (!isRepeat || (await admin.describeTopic(EVENTS)).partitions.length !== count) {
          throw error;
        }
      }),
  );
}

export async function trim(world: World): Promise<void> {
  const { checker, clusters, events, simulation, storms } = world;
  const { admin } = clusters.active;
  await storms.during(async () => {
    const [{ offset: end = 0 } = {}] = await admin.listOffsets(EVENTS, "latest");
    const { starts } = checker.history(EVENTS);
    const beforeOffset = Math.max(starts.get(0) ?? 0, (end ?? 0) - simulation.random.below(10));
    starts.set(0, beforeOffset);
    events.reader.expectStartOver();
    const trimmed = admin.deleteRecords(EVENTS, [{ partition: 0, beforeOffset }]);
    void checker.ledger.trim({ topic: EVENTS, partition: 0, beforeOffset }, effectOf(trimmed));
    await trimmed;
  });
}

/** Deletes the topic, often while a broker is away, and lets `bringBack` make its successor. */
async function replace(world: World, bringBack: () => Promise<unknown>): Promise<void> {
  const { checker, clusters, events, simulation, storms } = world;
  const { active, standby } = clusters;
  const { random } = simulation;
  await events.writer.stop();
  const deletedId = await idAt(active);
  events.reader.expectStartOver();
  const work = async (): Promise<void> => {
    await active.admin.deleteTopic(EVENTS);
    await bringBack();
  };
  const away = active.machines.length > 1 ? active.host.hosts[random.below(5)] : undefined;
  if (away === undefined) {
    await storms.during(work);
  } else {
    away.crash({}, 9_000);
    await simulation.sleep(1_000);
    await work();
  }
  await standby.admin.deleteTopics([EVENTS]);
  events.writer.start(active);
  await simulation.sleep(2_000);
  await active.until(() => away?.isServing ?? true);
  await simulation.sleep(1_000);
  await checker.eventually(() => checkReplicas(active, EVENTS));
  const isNew = (await idAt(active)) !== deletedId;
  demand("An id has one meaning", isNew, `the id of the deleted topic ${EVENTS} has returned`);
}

export const recreate = (world: World): Promise<void> =>
  replace(world, async () => {
    const { admin } = world.clusters.active;
    const partitions = 1 + world.simulation.random.below(2);
    await admin.createTopic(EVENTS, { partitions }).catch((error: unknown) => {
      // The response was lost, and the repeated request found the new topic.
      if (!isMillraceError(error) || error.details["mayBeOwn"] !== true) {
        throw error;
      }
    });
    world.checker.history(EVENTS).clear();
  });

function checkRestored({ checker, clusters }: World, timeMs: number): Promise<void> {
  const safeBeforeMs = clusters.virtualMs(timeMs);
  const fork = {
    guarantee: "A restore equals a power cut",
    safeBeforeMs,
    isOneMoment: false,
  } as const;
  checker.ledger.rolledBack({
    topic: EVENTS,
    sinceMs: safeBeforeMs,
    delayedSinceMs: safeBeforeMs,
    isTorn: false,
    isReversed: false,
  });
  return checker.fork(clusters.active, fork, [checker.history(EVENTS)]);
}

/** `restore --topic` onto a second broker, and `mirrors create --once` from there. */
export async function drill(world: World): Promise<void> {
  const { checker, clusters, simulation } = world;
  const { active } = clusters;
  const backup = await clusters.backUp();
  const source = await clusters.restore(backup, EVENTS);
  await replace(world, async () => {
    await simulation.sleep(simulation.random.below(5_000));
    await checker.eventually(async () => {
      const options = { from: source.address, once: true, ...WAIT };
      await active.admin.mirrors.create(EVENTS, options).catch((error: unknown) => {
        demandSoon("The cluster heals", false, `the copy fails: ${error}`);
      });
    });
    await checkRestored(world, backup.name.timeMs);
  });
  source.retire();
}

/** `topics restore`. */
export async function restoreTopic(world: World): Promise<void> {
  await world.clusters.backUp();
  await replace(world, async () => {
    const { timeMs } = await world.clusters.active.admin.restoreTopic(EVENTS);
    await checkRestored(world, timeMs);
  });
}

// The steps that move the applications to another cluster.

import type { MirrorDescription } from "@millrace/client-admin";
import { isMillraceError } from "@millrace/protocol";
import { cutLink, type Site } from "../site.js";
import { COUNTS } from "./applications/counts.js";
import { readTopic } from "./audit.js";
import { isBefore } from "./cluster-checks.js";
import { MIRROR } from "./clusters.js";
import { demand, demandSoon, difference, type Fork } from "./guarantees.js";
import { openShop } from "./region-steps.js";
import { EVENTS, type World } from "./world.js";

const WAIT = { timeoutMs: 120_000 };
/** The topics that only stopped applications write to. */
const STILL = ["orders", "debits", "credits", "jobs", "invoices", EVENTS];
const GROUPS = ["billing", "audit"];
/** The markers of a transaction follow its acknowledgement, within this time. */
const MARKERS_MS = 5_000;

export async function restore(world: World): Promise<void> {
  const { clusters, simulation, storms } = world;
  const backup = await storms.during(() => clusters.backUp());
  await world.stop();
  const safeBeforeMs = clusters.virtualMs(backup.name.timeMs);
  for (const site of clusters.both) {
    site.retire();
  }
  clusters.oldRelease.site = undefined;
  const site = await clusters.restore(backup);
  await world.moveTo(site, {
    guarantee: "A restore equals a power cut",
    safeBeforeMs,
    isOneMoment: true,
  });
  await clusters.startStandby(simulation.random.below(3) === 0 ? 3 : 1);
}

async function offsetsAt({ admin }: Site, { plan }: World): Promise<string[]> {
  const lines = [];
  for (const group of plan.size === "full" ? GROUPS : []) {
    for (const { offset, partition, topic } of await admin.listGroupOffsets(group)) {
      lines.push(`${group} at ${topic}-${partition}@${offset}`);
    }
  }
  return lines.sort();
}

export async function promote(world: World): Promise<void> {
  const { active, standby } = world.clusters;
  const guarantee = "A planned promotion loses and repeats nothing";
  await world.awaitMirror({ withGroups: true });
  await world.stop(world.consumers);
  const offsets = await offsetsAt(active, world);
  const attempt = (): Promise<unknown> => standby.admin.mirrors.promote(MIRROR, WAIT);
  await world.storms.during(attempt).catch(async (error: unknown) => {
    // The mirror can notice an application's reset late. An operator copies those topics again.
    if (!String(error).includes(`re-created topic ${COUNTS}.`)) {
      throw error;
    }
    await world.awaitMirror();
    await attempt();
  });
  await world.stop();
  const found = difference(await offsetsAt(standby, world), offsets);
  demand(guarantee, found === "", found);
  await switchOver(world, { guarantee, safeBeforeMs: Infinity, isOneMoment: true });
}

/** Cuts the link in a storm, and promotes while the applications still work at the source. */
async function disaster(world: World, consistent: boolean): Promise<MirrorDescription> {
  const { clusters, simulation, storms } = world;
  const { active, standby } = clusters;
  const { heal, mirror } = await storms.during(async () => {
    const restoreLink = cutLink(simulation, active, standby);
    const opensShop = world.plan.hasUsers && simulation.random.below(2) === 0;
    const opened = opensShop ? openShop(world, active) : undefined;
    await simulation.sleep(simulation.random.below(2_000));
    const options = { now: true, consistent, ...WAIT };
    const promotion = await standby.admin.mirrors.promote(MIRROR, options);
    // The shop needs its topic in the promoted cluster too.
    if (opened !== undefined && simulation.random.below(2) === 0) {
      await standby.admin.createTopic(await opened, { partitions: 1, ifNotExists: true });
    }
    await opened;
    return { ...promotion, heal: restoreLink };
  });
  await world.stop();
  heal();
  return mirror;
}

export async function promoteNow(world: World): Promise<void> {
  const safeBeforeMs = world.simulation.nowMs - MARKERS_MS;
  await world.awaitMirror();
  const { notes = [] } = await disaster(world, false);
  const lacksDelayed = notes.some((note) => note.includes("had not copied the source's delayed"));
  const guarantee = "An immediate promotion keeps a prefix of each partition";
  await switchOver(world, { guarantee, safeBeforeMs, isOneMoment: false, lacksDelayed });
}

export async function promoteConsistently(world: World): Promise<void> {
  const { checker, clusters, simulation } = world;
  const guarantee = "A consistent promotion equals a power cut";
  const startMs = simulation.nowMs;
  const demandRecent = ({ cutTimeMs = 0 }: MirrorDescription, assert = demand): number => {
    const timeMs = clusters.virtualMs(cutTimeMs);
    // A cut from the future was taken earlier, while the clock was wrong.
    const isRecent = timeMs >= startMs && timeMs <= simulation.nowMs;
    assert(guarantee, isRecent, `the mirror has no cut since ${startMs} ms`);
    return timeMs;
  };
  await world.awaitMirror();
  await checker.eventually(async () =>
    demandRecent(await clusters.standby.mirror(() => true), demandSoon),
  );
  const safeBeforeMs = demandRecent(await disaster(world, true));
  await switchOver(world, { guarantee, safeBeforeMs, isOneMoment: true });
}

/** Returns the start of the one partition that the step `trim` shortens. */
const startAt = async ({ admin }: Site): Promise<number> =>
  (await admin.listOffsets(EVENTS, "earliest"))[0]?.offset ?? 0;

/** Moves the applications to the promoted standby, and makes the old source follow it. */
async function switchOver(world: World, fork: Fork): Promise<void> {
  const { checker, clusters, storms } = world;
  const { active: old, standby: next } = clusters;
  const stranded = new Map<string, string[]>();
  for (const topic of STILL.filter((it) => world.topics.includes(it))) {
    const arrived = new Set(await next.readWhole(topic));
    // A promotion can undo a trim on one side. Those records had arrived, and were deleted.
    const trimmedTo = topic === EVENTS ? await startAt(next) : 0;
    stranded.set(
      topic,
      (await old.readWhole(topic)).filter(
        (line) => !arrived.has(line) && !isBefore(line, trimmedTo),
      ),
    );
  }
  clusters.standby = old;
  await world.moveTo(next, fork);
  const warnings: string[] = [];
  const options = { from: next.address, onWarning: (line: string) => warnings.push(line), ...WAIT };
  // The request fails while the other cluster is away, and an operator repeats it.
  const reverse = (): Promise<unknown> =>
    old.admin.mirrors.reverse(MIRROR, options).catch((error: unknown) => {
      const isAway = isMillraceError(error) && error.code === "INVALID_REQUEST";
      (isAway ? demandSoon : demand)("The cluster heals", false, `the reversal fails: ${error}`);
    });
  await storms.during(() => checker.eventually(reverse));
  const { topics } = await old.mirror(({ state }) => state === "running");
  const named = warnings.flatMap((line) => line.split(/[^\w-]+/));
  for (const topic of checker.ledger.topics.filter((it) => named.includes(it))) {
    checker.ledger.saved(topic, await readTopic(old, topic));
  }
  for (const { lostRecords, lostTopic, name } of topics) {
    if (lostTopic !== null) {
      await old.readWhole(lostTopic);
      checker.ledger.saved(name, await readTopic(old, lostTopic));
    }
    const isLossless = fork.safeBeforeMs === Infinity;
    demand(fork.guarantee, !isLossless || lostRecords === 0, `${name} lost ${lostRecords} records`);
    const lost = stranded.get(name);
    if (lost !== undefined) {
      const guarantee = "A reversal keeps the records that never arrived";
      const found = difference(
        lostTopic === null || lostRecords === 0 ? [] : await old.readWhole(lostTopic),
        lost,
      );
      demand(guarantee, found === "", `${name}: ${found}`);
      demand(
        guarantee,
        lostRecords === lost.length,
        `${name} lost ${lost.length} records, not ${lostRecords}`,
      );
    }
  }
}

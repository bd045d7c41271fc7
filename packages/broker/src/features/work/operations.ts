// The requests behind health, `groups list` and `groups describe`.

import { type GroupWork, MillraceError } from "@millrace/protocol";
import type { NativeOperation } from "../../handlers/base/handler.js";
import { inParallel } from "../../partitions/in-parallel.js";
import { groupResource } from "../../requests/authorization.js";
import type { Call } from "../../requests/operation.js";
import { abridged, workOf } from "./group-work.js";
import { coordinatedGroups, type GroupReader, surveyGroups } from "./places.js";
import type { WorkBroker } from "./services.js";

/** One response has this many groups. */
const GROUPS_MAX = 2_000;
/** Each queue asks its leaders, so this many wait for a silent one together. */
const GROUPS_AT_ONCE = 128;

export const describePositions: NativeOperation<"describePositions", WorkBroker> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: async ({ ledPositions }, { positions }, { caller }) => ({
    body: { positions: await ledPositions.measure(positions, caller.steps()) },
  }),
};

export const describeWork: NativeOperation<"describeWork", WorkBroker> = {
  authorize: {
    group: "describe",
    topic: "describe",
    whole: ({ groupId }) => (groupId === null ? [] : [groupResource(groupId)]),
  },
  audit: "none",
  quota: "time",
  async handle(broker, { after, groupId }, call) {
    if (groupId !== null) {
      return { body: { groups: await describeOne(broker, groupId, call), next: null } };
    }
    const all = coordinatedGroups(broker)
      .filter(
        (it) => (after === null || it.groupId > after) && call.access.shows("group", it.groupId),
      )
      .sort((one, other) => (one.groupId < other.groupId ? -1 : 1));
    const groups = await describe(broker, all.slice(0, GROUPS_MAX), call, abridged);
    const next = all.length > GROUPS_MAX ? (all[GROUPS_MAX - 1]?.groupId ?? null) : null;
    return { body: { groups, next } };
  },
};

/** @throws MillraceError `LEADER_NOT_AVAILABLE` while a partition has a leader that does not answer */
async function describeOne(broker: WorkBroker, groupId: string, call: Call): Promise<GroupWork[]> {
  const coordinator = broker.groups.of(groupId);
  await coordinator.whenCommitted();
  const groups = await describe(broker, [{ coordinator, groupId }], call, (work) => work);
  if (groups[0] === undefined) {
    throw new MillraceError("GROUP_ID_NOT_FOUND", `there is no group ${groupId}`);
  }
  for (const { partition, topic } of groups[0].partitions.filter(({ isOffline }) => isOffline)) {
    if (
      (broker.controller.image.topicsByName.get(topic)?.partitions[partition]?.leader ?? -1) >= 0
    ) {
      const message = `the leader of ${topic}-${partition} does not respond`;
      throw new MillraceError("LEADER_NOT_AVAILABLE", message);
    }
  }
  return groups;
}

async function describe(
  broker: WorkBroker,
  readers: readonly GroupReader[],
  { access, caller }: Call,
  shorten: (work: GroupWork) => GroupWork,
): Promise<GroupWork[]> {
  const steps = caller.steps();
  const shows = (topicId: string): boolean => access.topicProblem(topicId) === undefined;
  const surveyed = await surveyGroups(broker, readers, { shows, steps });
  const groups: GroupWork[] = [];
  const add = async ([index, group]: [number, (typeof surveyed)[number]]): Promise<void> => {
    const work = shorten(await workOf(broker, group));
    const missingTopics = work.missingTopics.filter((name) => access.shows("topic", name));
    groups[index] = { ...work, missingTopics };
    await steps.next();
  };
  await inParallel([...surveyed.entries()], add, GROUPS_AT_ONCE);
  return groups;
}

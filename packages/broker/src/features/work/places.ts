// Collects what a coordinator and the leaders know about the partitions of groups. Each leader gets one
// question for all groups.

import type { FetchedOffset, GroupCoordinator, GroupFacts } from "@millrace/groups";
import { POSITIONS_MAX, type TopicId } from "@millrace/protocol";
import { withClassicPartitions } from "../../handlers/groups/classic-partitions.js";
import type { Steps } from "../../requests/caller.js";
import { type PartitionName, partitionKey } from "../../util/partition-map.js";
import type { Measure, Position } from "./led-positions.js";
import type { WorkBroker } from "./services.js";

const LEADER_TIMEOUT_MS = 2_000;

/** A partition that a group reads, or has an offset in. */
export interface Place extends PartitionName {
  readonly topic: string;
  commit: FetchedOffset | undefined;
  memberId: string | null;
  /** Undefined if the leader has not answered. */
  measure: Measure | undefined;
}

export interface SurveyedGroup {
  readonly facts: GroupFacts;
  readonly places: Place[];
  readonly hasHiddenTopics?: boolean;
}

export interface GroupReader {
  readonly coordinator: GroupCoordinator;
  readonly groupId: string;
}

/** Returns the offsets between a group's commit and the start of the log. */
export const deletedIn = ({ commit, measure }: Place): number =>
  commit && measure ? Math.max(0, measure.endOffset - measure.lag - commit.offset) : 0;

export const coordinatedGroups = ({ groups }: WorkBroker): GroupReader[] =>
  groups
    .all()
    .flatMap((coordinator) =>
      Array.from(coordinator.overview(), ({ groupId }) => ({ coordinator, groupId })),
    );

function placeAt(
  { controller }: WorkBroker,
  { partition, topicId }: PartitionName,
): Place | undefined {
  const topic = controller.image.topicsById.get(topicId);
  const unknown = { commit: undefined, memberId: null, measure: undefined };
  return topic?.partitions[partition] && { topicId, partition, topic: topic.name, ...unknown };
}

function placesOf(broker: WorkBroker, { description, offsets }: GroupFacts): Place[] {
  const places = new Map<string, Place | undefined>();
  const update = (name: PartitionName, change: Partial<Place>): void => {
    const place = places.get(partitionKey(name)) ?? placeAt(broker, name);
    places.set(partitionKey(name), place && Object.assign(place, change));
  };
  for (const commit of offsets.partitions) {
    update(commit, { commit });
  }
  for (const { memberId, partitions } of withClassicPartitions(broker, description).members) {
    for (const { partitions: numbers, topicId } of partitions) {
      for (const partition of numbers) {
        update({ topicId, partition }, { memberId });
      }
    }
  }
  return [...places.values()].filter((place) => place !== undefined);
}

/** A group that this node no longer has is left out. It never rejects. */
export async function surveyGroups(
  broker: WorkBroker,
  groups: readonly GroupReader[],
  { shows, steps }: { readonly shows: (topicId: TopicId) => boolean; readonly steps: Steps },
): Promise<SurveyedGroup[]> {
  const {
    keptPositions,
    runtime: { clock },
  } = broker;
  const surveyed: SurveyedGroup[] = [];
  for (const { coordinator, groupId } of groups) {
    const facts = coordinator.factsOf(groupId, {
      nowMs: clock.nowMs(),
      monotonicMs: clock.monotonicMs(),
    });
    if (facts !== undefined) {
      const own = placesOf(broker, facts);
      const places = own.filter(({ topicId }) => shows(topicId));
      surveyed.push({ facts, places, hasHiddenTopics: places.length < own.length });
    }
    await steps.next();
  }
  const all = surveyed.flatMap(({ places }) => places);
  await keptPositions.check(
    all.flatMap(({ commit }) => (commit && commit.epoch >= 0 ? commit : [])),
  );
  // Many groups can stand at one position.
  const questions = new Map<string, Position & { readonly places: Place[] }>();
  for (const { places } of surveyed) {
    for (const place of places) {
      const { commit, partition, topicId } = place;
      place.commit = (commit && commit.epoch >= 0 && keptPositions.fit(commit)) || commit;
      const offset = place.commit?.offset ?? 0;
      const key = `${topicId} ${partition} ${offset}`;
      const question = questions.get(key) ?? { topicId, partition, offset, places: [] as Place[] };
      questions.set(key, question);
      question.places.push(place);
    }
    await steps.next();
  }
  const byLeader = Map.groupBy(
    [...questions.values()],
    ({ partition, topicId }) => broker.partitions.currentLeader(topicId, partition)?.leaderId,
  );
  await Promise.allSettled(
    Array.from(byLeader, async ([leaderId, own]) => {
      while (leaderId !== undefined && own.length > 0) {
        const part = own.splice(0, POSITIONS_MAX);
        const positions = part.map(({ offset, partition, topicId }) => ({
          topicId,
          partition,
          offset,
        }));
        const options = { channel: "control", timeoutMs: LEADER_TIMEOUT_MS } as const;
        const { body } = await broker.nodes.request(
          leaderId,
          "describePositions",
          { positions },
          options,
        );
        for (const [index, measure] of body.positions.entries()) {
          for (const place of (measure.errorCode === 0 && part[index]?.places) || []) {
            place.measure = measure;
          }
        }
      }
    }),
  );
  return surveyed;
}

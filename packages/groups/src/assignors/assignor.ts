// The input and output of every assignor: topics, members and their partitions; and the new
// assignment.

import type { TopicId } from "@millrace/protocol";
import type { TopicPartitions } from "../partitions.js";

export interface AssignorMember {
  readonly id: string;
  /**
   * Puts the members in order. The instance id where there is one: a restart then changes nothing.
   */
  readonly name: string;
  readonly topicIds: ReadonlySet<TopicId>;
  /** The member's current partitions. No partition is in the lists of two members. */
  readonly partitions: readonly TopicPartitions[];
}

export interface AssignorTopic {
  readonly topicId: TopicId;
  readonly partitionCount: number;
}

export interface AssignorInput {
  readonly members: readonly AssignorMember[];
  readonly topics: readonly AssignorTopic[];
  /**
   * Topics whose partitions of equal number go to one member, such as those that are joined by key.
   * Only members with all topics of a bundle get any of it. Each topic is in one bundle at most.
   */
  readonly bundles?: readonly (readonly TopicId[])[];
}

/** By member id; members without partitions are there too. Topics are in the order of the input. */
export type Assignment = ReadonlyMap<string, readonly TopicPartitions[]>;

/**
 * Computes the assignment of partitions to members. Depends on nothing but its input, in whatever
 * order the members come. Pauses often (each piece takes some microseconds), so that the caller can
 * do something else in between.
 */
export type Assignor = (input: AssignorInput) => Generator<void, Assignment, void>;

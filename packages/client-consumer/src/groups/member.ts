// One consumer's part in a group, as a state machine: what to tell the coordinator, and what its
// responses mean for the partitions. Pure; the shell sends, waits and retries.

import type { RequestOf, ResponseOf, TopicId } from "@millrace/protocol";
import { partitionKey } from "../partitions/partition-state.js";

type HeartbeatRequest = RequestOf<"consumerGroupHeartbeat">;
type HeartbeatResponse = ResponseOf<"consumerGroupHeartbeat">;
export type MemberSettings = NonNullable<HeartbeatRequest["settings"]>;

/** A partition that the group gave this member. */
export interface OwnedPartition {
  readonly topicId: TopicId;
  readonly partition: number;
  /**
   * The member epoch at which the member gained the partition. A commit repeats it, so that one from
   * an earlier time as its owner is refused.
   */
  readonly epoch: number;
}

/** The changes that a response made, in the order in which to apply them. */
export interface AssignmentChange {
  /** Another member may have them already: nothing more can be committed. */
  readonly lost: readonly OwnedPartition[];
  /** Finish what is under way, commit, then call `released`. */
  readonly revoked: readonly OwnedPartition[];
  /** To be read from now on, from where the group is. */
  readonly gained: readonly OwnedPartition[];
}

export interface MemberOptions {
  readonly groupId: string;
  /** Random, and another one for each consumer. */
  readonly memberId: string;
  readonly settings: MemberSettings;
  /** How long the coordinator may hold a heartbeat back until there is news. */
  readonly maxWaitMs: number;
}

export class Member {
  readonly groupId: string;
  readonly memberId: string;
  readonly #maxWaitMs: number;
  readonly #owned = new Map<string, OwnedPartition>();
  /** The member was told to give them up and has not finished. They are still its own. */
  readonly #releasing = new Map<string, OwnedPartition>();
  #settings: MemberSettings;
  #areSettingsNews = true;
  #epoch = 0;
  #hasWaited = false;

  constructor({ groupId, memberId, settings, maxWaitMs }: MemberOptions) {
    this.groupId = groupId;
    this.memberId = memberId;
    this.#settings = settings;
    this.#maxWaitMs = maxWaitMs;
  }

  /** 0 until the group has taken the member in. */
  get epoch(): number {
    return this.#epoch;
  }

  /**
   * A heartbeat was answered that had waited for news: there is no partition for this member at the
   * moment.
   */
  get hasWaited(): boolean {
    return this.#hasWaited;
  }

  /** The member may work on it, or is finishing. */
  owns({ topicId, partition, epoch }: OwnedPartition): boolean {
    const key = partitionKey(topicId, partition);
    return (this.#owned.get(key) ?? this.#releasing.get(key))?.epoch === epoch;
  }

  /** All that others cannot have yet, including what is being given up. */
  get partitions(): readonly OwnedPartition[] {
    return [...this.#owned.values(), ...this.#releasing.values()];
  }

  get settings(): MemberSettings {
    return this.#settings;
  }

  /** The member reads other topics from now on: send a heartbeat at once. */
  change(settings: Partial<MemberSettings>): void {
    this.#settings = { ...this.#settings, ...settings };
    this.#areSettingsNews = true;
  }

  /**
   * The next heartbeat. Send it as soon as the last one is answered, or there is something to tell.
   * `isUrgent`: its response shall not wait for news.
   */
  heartbeat(isUrgent = false): HeartbeatRequest {
    const hasNews = this.#epoch === 0 || this.#areSettingsNews;
    return {
      groupId: this.groupId,
      memberId: this.memberId,
      memberEpoch: this.#epoch,
      partitions: byTopic(this.partitions),
      maxWaitMs: hasNews || isUrgent ? 0 : this.#maxWaitMs,
      settings: hasNews ? this.#settings : null,
    };
  }

  /** Takes in the response to `request`. */
  answered(request: HeartbeatRequest, answer: HeartbeatResponse): AssignmentChange {
    const isOld = this.#epoch === 0 ? request.memberEpoch !== 0 : answer.memberEpoch < this.#epoch;
    if (isOld) {
      // A newer answer overtook this one, or it was for a membership that has ended.
      return { lost: [], revoked: [], gained: [] };
    }
    if (request.settings === this.#settings) {
      this.#areSettingsNews = false;
    }
    this.#epoch = answer.memberEpoch;
    this.#hasWaited ||= request.maxWaitMs > 0;
    return this.#adopt(answer);
  }

  /**
   * The member is done with a partition that was revoked: send a heartbeat at once, so that it can
   * move on.
   */
  released({ topicId, partition }: Pick<OwnedPartition, "topicId" | "partition">): void {
    this.#releasing.delete(partitionKey(topicId, partition));
  }

  /**
   * A commit was refused because the partition has another owner. Returns whether the member still
   * held it.
   */
  fenced({ topicId, partition }: Pick<OwnedPartition, "topicId" | "partition">): boolean {
    const key = partitionKey(topicId, partition);
    const wasOwned = this.#owned.delete(key);
    return this.#releasing.delete(key) || wasOwned;
  }

  /**
   * The coordinator does not know the member any more. Resets the member so that it rejoins.
   * Returns the partitions that it has lost.
   */
  removed(): readonly OwnedPartition[] {
    const lost = this.partitions;
    this.#owned.clear();
    this.#releasing.clear();
    this.#epoch = 0;
    return lost;
  }

  #adopt(answer: HeartbeatResponse): AssignmentChange {
    const lost: OwnedPartition[] = [];
    const gained: OwnedPartition[] = [];
    const wanted = new Set<string>();
    for (const { topicId, epoch, partitions } of answer.partitions) {
      for (const partition of partitions) {
        const key = partitionKey(topicId, partition);
        wanted.add(key);
        const held = this.#owned.get(key) ?? this.#releasing.get(key);
        if (held?.epoch === epoch) {
          // One that is being given up comes back when that is done: the next response has it
          // still.
          continue;
        }
        if (held !== undefined) {
          this.fenced(held);
          lost.push(held);
        }
        const owned = { topicId, partition, epoch };
        this.#owned.set(key, owned);
        gained.push(owned);
      }
    }
    const revoked = [...this.#owned].filter(([key]) => !wanted.has(key));
    for (const [key, owned] of revoked) {
      this.#owned.delete(key);
      this.#releasing.set(key, owned);
    }
    return { lost, revoked: revoked.map(([, owned]) => owned), gained };
  }
}

function byTopic(owned: readonly OwnedPartition[]): HeartbeatRequest["partitions"] {
  const topics = new Map<TopicId, number[]>();
  for (const { topicId, partition } of owned) {
    const partitions = topics.get(topicId);
    if (partitions === undefined) {
      topics.set(topicId, [partition]);
    } else {
      partitions.push(partition);
    }
  }
  return [...topics].map(([topicId, partitions]) => ({
    topicId,
    partitions: partitions.sort((a, b) => a - b),
  }));
}

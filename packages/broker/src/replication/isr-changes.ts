// Sends this node's ISR changes to the controller: many partitions per command, one command at a
// time.

import type {
  ClusterMetadata,
  MetadataImage,
  IsrProposal as WireProposal,
} from "@millrace/controller";
import { mayJoinIsr } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import type { Clock, Logger, StallMonitor, Timer, Work } from "@millrace/runtime";
import { RETRY_PAUSE_MS } from "@millrace/runtime";
import { within } from "../util/within.js";
import type { IsrMember } from "./leadership.js";
import type { ReplicaLeader } from "./replica-leader.js";

/**
 * A controller that is cut off may never answer. The request's outcome makes no difference after
 * this time: see `Leadership`.
 */
const ANSWER_TIMEOUT_MS = 3_000;

export interface IsrChangesOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly stalls: StallMonitor | undefined;
  readonly controller: ClusterMetadata;
  /** `replica.lag.time.max.ms`. */
  readonly lagMaxMs: number;
}

const workOf = ({ log }: ReplicaLeader): Work => ({
  operation: "changing the in-sync replicas",
  subject: `${log.topic}-${log.partition}`,
});

/** Whether the metadata has this incarnation of the follower, and allows it into the ISR. */
export function mayJoin(
  image: MetadataImage,
  leader: ReplicaLeader,
  { brokerEpoch, nodeId }: IsrMember,
): boolean {
  const partition = image.topicsById.get(leader.log.topicId)?.partitions[leader.log.partition];
  return (
    partition !== undefined &&
    image.brokers.get(nodeId)?.brokerEpoch === brokerEpoch &&
    mayJoinIsr(image, partition, nodeId, !leader.hasEnoughReplicas)
  );
}

export class IsrChanges {
  readonly #options: IsrChangesOptions;
  readonly #leaders = new Set<ReplicaLeader>();
  readonly #due = new Set<ReplicaLeader>();
  #isAsking = false;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: IsrChangesOptions) {
    this.#options = options;
  }

  add(leader: ReplicaLeader): void {
    this.#leaders.add(leader);
    this.#timer ??= this.#options.clock.setTimer(this.#options.lagMaxMs / 2, () => this.#check());
  }

  remove(leader: ReplicaLeader): void {
    this.#leaders.delete(leader);
    this.#due.delete(leader);
    this.#options.stalls?.resolved(workOf(leader));
  }

  /** Looks soon whether the leader wants another ISR. */
  consider(leader: ReplicaLeader): void {
    this.#due.add(leader);
    if (!this.#isAsking && !this.#isClosed) {
      this.#isAsking = true;
      this.#options.clock.defer(() => void this.#ask());
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#due.clear();
  }

  #check(): void {
    const { clock, lagMaxMs } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#timer = undefined;
    for (const leader of this.#leaders) {
      leader.check(nowMs, lagMaxMs);
    }
    if (this.#leaders.size > 0 && !this.#isClosed) {
      this.#timer = clock.setTimer(lagMaxMs / 2, () => this.#check());
    }
  }

  async #ask(): Promise<void> {
    const { clock, logger } = this.#options;
    while (this.#due.size > 0 && !this.#isClosed) {
      const asked = new Map<ReplicaLeader, WireProposal>();
      for (const leader of this.#due) {
        const proposal = this.#proposalOf(leader);
        if (proposal === undefined) {
          this.#options.stalls?.resolved(workOf(leader));
        } else {
          asked.set(leader, proposal);
        }
      }
      this.#due.clear();
      if (asked.size > 0 && !(await this.#submit(asked))) {
        await clock.sleep(RETRY_PAUSE_MS);
      }
    }
    this.#isAsking = false;
    logger.trace({}, "all replicas in sync are known to the controller");
  }

  /** Whether the controller took all of it. Changes that it did not accept are due again. */
  async #submit(asked: ReadonlyMap<ReplicaLeader, WireProposal>): Promise<boolean> {
    const { controller, logger, stalls } = this.#options;
    const leaders = [...asked.keys()];
    const partitions = [...asked.values()];
    let isDone = true;
    const again = (leader: ReplicaLeader, error: unknown): void => {
      const { topic, partition } = leader.log;
      logger.debug({ topic, partition, error }, "another ISR was refused");
      isDone = false;
      if (this.#leaders.has(leader)) {
        this.#due.add(leader);
        stalls?.retrying(workOf(leader), error);
      }
    };
    try {
      const { nodeId } = controller;
      const brokerEpoch = controller.image.brokers.get(nodeId)?.brokerEpoch ?? -1;
      const request = { nodeId, brokerEpoch, partitions };
      const work = controller.submit("alterPartition", request);
      const answers = await within(this.#options.clock, ANSWER_TIMEOUT_MS, work);
      for (const [index, { error, message }] of answers.entries()) {
        const leader = leaders[index] as ReplicaLeader;
        if (error === "NONE") {
          stalls?.resolved(workOf(leader));
        } else {
          again(leader, new MillraceError(error, message ?? undefined));
        }
      }
    } catch (error) {
      for (const leader of leaders) {
        again(leader, error);
      }
    }
    return isDone;
  }

  #proposalOf(leader: ReplicaLeader): WireProposal | undefined {
    const { image } = this.#options.controller;
    const { brokers } = image;
    const proposal = leader.propose((follower) => mayJoin(image, leader, follower));
    if (proposal === undefined) {
      return undefined;
    }
    const { topicId, partition } = leader.log;
    return {
      topicId,
      partition,
      leaderEpoch: leader.epoch,
      partitionEpoch: proposal.partitionEpoch,
      isr: proposal.isr.map(({ nodeId, brokerEpoch }) => ({
        nodeId,
        brokerEpoch: brokerEpoch < 0 ? (brokers.get(nodeId)?.brokerEpoch ?? -1) : brokerEpoch,
      })),
      damaged: proposal.damaged,
    };
  }
}

// One pass of the planner over a mirror. Its changes build on each other, and the first one after
// an operator's change is refused.

import type {
  AlterMirrorRequest,
  MetadataImage,
  Mirror,
  MirroredTopic,
  TopicImage,
} from "@millrace/controller";
import { partitionKey } from "../../../util/partition-map.js";
import type { Switch } from "../../feature-state.js";
import type { OwnCluster, PartitionProgress } from "../own-cluster.js";
import type { Problem, Problems } from "../problems.js";
import type { MirrorBroker } from "../services.js";
import type { CutStore } from "../stored-cuts/cut-store.js";
import { type OwnTopic, topicsOf } from "../topics.js";
import type { MirrorServices } from "./worker.js";

export class Pass implements Switch {
  readonly broker: MirrorBroker;
  readonly own: OwnCluster;
  readonly cuts: CutStore;
  readonly problems: Problems;
  /** The differences from the source that stop nothing. */
  readonly notes: string[] = [];
  /** The lasting problems on all brokers, as of the last `readProgress`. */
  reported: readonly Problem[] | undefined;
  #mirror: Mirror;
  #progress = new Map<string, PartitionProgress>();

  constructor({ broker, cuts, own }: MirrorServices, mirror: Mirror, problems: Problems) {
    this.broker = broker;
    this.own = own;
    this.cuts = cuts;
    this.problems = problems;
    this.#mirror = mirror;
  }

  get mirror(): Mirror {
    return this.#mirror;
  }

  get image(): MetadataImage {
    return this.broker.controller.image;
  }

  topics(...phases: MirroredTopic["phase"][]): OwnTopic[] {
    return topicsOf(this.image, this.#mirror, ...phases);
  }

  /** Runs `work` for each topic in one of the phases. Returns whether it succeeded for all. */
  async forEachTopic(
    phase: MirroredTopic["phase"],
    work: (topic: OwnTopic) => unknown,
  ): Promise<boolean> {
    let isComplete = true;
    for (const each of this.topics(phase)) {
      isComplete = (await this.problems.attempt(each.topic.name, () => work(each))) && isComplete;
    }
    return isComplete;
  }

  async store(
    fields: Partial<Mirror>,
    changes?: Partial<Omit<AlterMirrorRequest, "name" | "revision">>,
  ): Promise<void> {
    this.#mirror = await this.own.store({ ...this.#mirror, ...fields }, changes);
  }

  storeTopic({ entry, topic }: OwnTopic, fields: Partial<MirroredTopic>): Promise<void> {
    return this.store({}, { topics: [{ topicId: topic.topicId, entry: { ...entry, ...fields } }] });
  }

  /** Asks the leaders for their partitions. A leader with older metadata does not count. */
  async readProgress(): Promise<void> {
    const { name, revision } = this.#mirror;
    const reports = (await this.own.progress()).filter(
      (report) => report.name === name && report.revision >= revision,
    );
    this.reported = reports.flatMap(({ problems }) => problems);
    const partitions = reports.flatMap((report) => report.partitions);
    this.#progress = new Map(partitions.map((each) => [partitionKey(each), each]));
  }

  /** Returns a partition as of the last `readProgress`; undefined if no leader reported it. */
  progressOf(topicId: string, partition: number): PartitionProgress | undefined {
    return this.#progress.get(partitionKey({ topicId, partition }));
  }

  /**
   * Returns all partitions of a topic whose logs cannot change by an election.
   * @throws Error naming the partition to wait for
   */
  settled({ name, partitions, topicId }: TopicImage): PartitionProgress[] {
    return partitions.map(({ partition }) => {
      const progress = this.progressOf(topicId, partition);
      if (progress?.isSettled !== true) {
        throw new Error(`waiting for the leader and the in-sync replicas of ${name}-${partition}`);
      }
      return progress;
    });
  }
}

/**
 * Whether a copy has been found to be the beginning of its source's log in that leader epoch. Until
 * then it may have records that the source has lost.
 */
export const isCompared = (copy: PartitionProgress | undefined, leaderEpoch: number): boolean =>
  copy !== undefined && copy.comparedEpoch >= leaderEpoch;

// Applies the bounds of holds: groups give way to age and to tight disks, and a firm hold that fills a
// disk makes its topic refuse records. Every decision is in the metadata before it has an effect.

import {
  diskMaxPercent,
  type HoldEnd,
  type HoldRefusal,
  holdRefusals,
  type RefusalChange,
  roleOf,
  topicOfQueue,
} from "@millrace/controller";
import { type NodeId, queueTopicNames, type TopicId } from "@millrace/protocol";
import { askDisks } from "../../nodes/ask-disks.js";
import type { Partition } from "../../partitions/partition.js";
import { within } from "../../util/within.js";
import { type DiskMeasures, type HeldBytes, judgeDisks, type Step } from "./disk-bounds.js";
import { visibleEndBefore } from "./first-needed.js";
import type { HoldsBroker } from "./services.js";

const CONTROLLER_TIMEOUT_MS = 2_000;
/** The time that replicas take to remove deleted files. Until then, their disks look as tight as before. */
const FREEING_MS = 90_000;
const ENDING = { operation: "ending the holds of groups" };

/** The groups' holds end before `offset`. */
export interface Release extends Pick<HoldEnd, "cause" | "offset"> {
  readonly partition: Partition;
}

/** A hold of any kind, as the disks see it. */
export interface WeighedHold extends Omit<HeldBytes, "replicas"> {
  readonly partition: Partition;
  /** The lowest holder that never gives way. */
  readonly firm: Pick<HoldRefusal, "kind" | "offset"> | undefined;
  /** Returns the end to store; undefined if the hold ends in its own way. */
  giveWay(step: Step): Release | undefined;
}

type Measured = WeighedHold & HeldBytes;

export class HoldBounds {
  readonly #broker: HoldsBroker;
  #freeingUntilMs = Number.NEGATIVE_INFINITY;

  constructor(broker: HoldsBroker) {
    this.#broker = broker;
  }

  /** Whether a partition that is led here makes a topic refuse records. */
  get isRefusing(): boolean {
    return this.#ownRefusals().length > 0;
  }

  /** Resolves to whether the metadata has the ends. Only then may the records be deleted. */
  async end(releases: readonly Release[]): Promise<boolean> {
    const { controller, runtime } = this.#broker;
    if (releases.length === 0) {
      runtime.stalls?.resolved(ENDING);
      return true;
    }
    const ends: HoldEnd[] = [];
    for (const { cause, offset: end, partition: replica } of releases) {
      const offset = await visibleEndBefore(replica, runtime.compute, end);
      ends.push({ topicId: replica.topicId, partition: replica.partition, offset, cause });
    }
    try {
      await within(runtime.clock, CONTROLLER_TIMEOUT_MS, controller.submit("endHolds", { ends }));
    } catch (error) {
      runtime.stalls?.retrying(ENDING, error);
      return false;
    }
    runtime.stalls?.resolved(ENDING);
    for (const { cause, offset, partition: replica } of releases) {
      const { partition, topic } = replica;
      runtime.logger.warn(
        { topic, partition, offset, cause },
        "retention stops waiting for the groups before this offset",
      );
    }
    return true;
  }

  /**
   * Updates the refusals, and resolves to the holds that must give way.
   * @param holds all of this broker's led partitions that are not tiered: of records, tombstones and steps
   */
  async judge(holds: readonly WeighedHold[]): Promise<Release[]> {
    const { controller, logs: storage, nodes, runtime } = this.#broker;
    const { image } = controller;
    const measured = holds.map((hold) => {
      const { partition, topicId } = hold.partition;
      return {
        ...hold,
        replicas: image.topicsById.get(topicId)?.partitions[partition]?.replicas ?? [],
      };
    });
    const disks = measured.length === 0 ? [] : await askDisks(nodes, image);
    const { givingWay, refusing } = judgeDisks(measured, disks, diskMaxPercent(image));
    await this.#refuse(refusing);
    const nowMs = runtime.clock.monotonicMs();
    if (givingWay.size === 0 || (nowMs < this.#freeingUntilMs && !storage.isDiskFull)) {
      return [];
    }
    this.#freeingUntilMs = nowMs + FREEING_MS;
    return [...givingWay].flatMap(([hold, step]) => hold.giveWay(step) ?? []);
  }

  async #refuse(refusing: DiskMeasures<Measured>["refusing"]): Promise<void> {
    const { controller, runtime } = this.#broker;
    const stored = holdRefusals.all(controller.image);
    const own = this.#ownRefusals();
    const wanted = new Map([...refusing].flatMap(([log, nodeId]) => this.#refusalFor(log, nodeId)));
    const isSame = (topicId: TopicId): boolean =>
      JSON.stringify(wanted.get(topicId)) === JSON.stringify(stored.get(topicId));
    // Another leader's refusal of the same topic stays.
    const changes = [...new Set([...own, ...wanted.keys()])]
      .filter((topicId) => !isSame(topicId) && (own.includes(topicId) || !stored.has(topicId)))
      .map((topicId) => ({ topicId, refusal: wanted.get(topicId) ?? null }));
    if (changes.length > 0) {
      const storing = controller.submit("alterHoldRefusals", { changes });
      // The next pass tries again, and health reports a missing controller.
      await within(runtime.clock, CONTROLLER_TIMEOUT_MS, storing).catch(() => undefined);
    }
  }

  /** A queue's letters, steps and wake jobs stop its adds, so that its workers can go on. Other letters stop their writers. */
  #refusalFor(
    { firm, partition: { partition, topic, topicId } }: Measured,
    nodeId: NodeId,
  ): [TopicId, RefusalChange["refusal"]][] {
    if (firm === undefined) {
      return [];
    }
    const { image } = this.#broker.controller;
    const { kind, offset } = firm;
    const { owner = "", role = "jobs" } = roleOf(image, topicId) ?? {};
    const isOfQueue = Object.values(queueTopicNames(owner)).includes(topic) && role !== "none";
    const refused =
      (isOfQueue ? topicOfQueue(image, owner, "jobs")?.topicId : undefined) ?? topicId;
    return [[refused, { topicId, partition, kind, offset, nodeId }]];
  }

  #ownRefusals(): TopicId[] {
    const { controller, partitions } = this.#broker;
    return [...holdRefusals.all(controller.image)]
      .filter(([, { partition, topicId }]) => partitions.find(topicId, partition).ok)
      .map(([topicId]) => topicId);
  }
}

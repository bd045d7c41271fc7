// A leader's question to the coordinators: who still needs the records of these partitions?

import { CONSUMER_OFFSETS_TOPIC, endedHolds } from "@millrace/controller";
import {
  deadLetterMarksGroup,
  finishedRanges,
  type HoldKind,
  type Offset,
  type OffsetRange,
  type ResponseOf,
} from "@millrace/protocol";
import { inParallel } from "../../partitions/in-parallel.js";
import type { Partition } from "../../partitions/partition.js";
import { knownEnd } from "../queues/shared.js";
import { ExpiredJobs } from "./expired-jobs.js";
import { firstNeeded } from "./first-needed.js";
import type { LetterPartitions } from "./letter-partitions.js";
import { type HoldRules, isFirm, isIdle, type Keeps } from "./rules.js";
import type { HoldsBroker } from "./services.js";

/** The retention of all logs waits this long for a coordinator. */
const COORDINATOR_TIMEOUT_MS = 2_000;

export interface Holder {
  readonly kind: HoldKind;
  readonly groupId: string;
  /** The first record that it needs. */
  readonly offset: Offset;
  /** The stored position, which may lie before that record. */
  readonly storedOffset: Offset;
  /** With `jobs`: the job will never run. */
  readonly isExpired?: true;
  /** With a group without readers: some such groups of the partition, perhaps this one too. */
  readonly peers?: readonly { readonly groupId: string; readonly offset: Offset }[];
}

type Position = Omit<ResponseOf<"describeHolds">["holders"][number], "index">;

interface Answers {
  readonly positionsOf: (index: number) => readonly Position[];
  readonly idleOf: (index: number) => NonNullable<Holder["peers"]>;
  /** The shards of `__consumer_offsets` that have not answered. */
  readonly silent: ReadonlySet<number>;
}

const atStart = (kind: HoldKind, groupId = ""): Position => ({
  kind,
  groupId,
  offset: 0,
  leaderEpoch: -1,
  progress: null,
});

export class HoldSurvey {
  readonly #broker: HoldsBroker;
  readonly #rules: HoldRules;
  readonly #letters: LetterPartitions;
  readonly #expired: ExpiredJobs;

  constructor(broker: HoldsBroker, rules: HoldRules, letters: LetterPartitions) {
    this.#letters = letters;
    this.#expired = new ExpiredJobs(broker);
    this.#broker = broker;
    this.#rules = rules;
  }

  /**
   * Resolves to the holders of each led partition, the lowest first. It never rejects.
   * @param beside a group to list beside the lowest holders of its kind
   */
  async holders(
    partitions: readonly Partition[],
    keepsOf: (topic: string) => Keeps,
    beside?: string,
  ): Promise<Map<Partition, Holder[]>> {
    const found = new Map(partitions.map((partition): [Partition, Holder[]] => [partition, []]));
    if (partitions.length === 0) {
      return found;
    }
    const { idleOf, positionsOf, silent } = await this.#ask(partitions, beside);
    await inParallel([...partitions.entries()], async ([index, partition]) => {
      const keeps = keepsOf(partition.topic);
      const stored = positionsOf(index).filter(
        ({ kind }) => kind === "jobs" || (kind === "letters" ? keeps.letters : keeps.groups),
      );
      const implied = await this.#implied(partition, stored, keeps, silent);
      const holders = await Promise.all(
        [...stored, ...implied].map(async (position) => {
          const holder = await this.#fit(partition, position);
          if (
            holder.kind === "jobs" &&
            !silent.has(this.#broker.groups.partitionOf(holder.groupId))
          ) {
            return await this.#splitAtExpiry(partition, holder, keeps);
          }
          return isIdle(holder) ? { ...holder, peers: idleOf(index) } : holder;
        }),
      );
      found.set(
        partition,
        holders.flat().sort((one, other) => one.offset - other.offset),
      );
    });
    return found;
  }

  async #ask(partitions: readonly Partition[], beside: string | undefined): Promise<Answers> {
    const { controller, nodes } = this.#broker;
    const shards = controller.image.topicsByName.get(CONSUMER_OFFSETS_TOPIC)?.partitions ?? [];
    const leaders = new Set(shards.map(({ leader }) => leader).filter((leader) => leader >= 0));
    const request = {
      partitions: partitions.map(({ partition, topicId }) => ({ topicId, partition })),
      beside,
    };
    const options = { channel: "control", timeoutMs: COORDINATOR_TIMEOUT_MS } as const;
    const responses = await Promise.allSettled(
      Array.from(leaders, (nodeId) => nodes.request(nodeId, "describeHolds", request, options)),
    );
    const bodies = responses.flatMap((it) => (it.status === "fulfilled" ? [it.value.body] : []));
    const answered = new Set(bodies.flatMap((body) => body.shards));
    const positions = Map.groupBy(
      bodies.flatMap(({ holders }) => holders),
      ({ index }) => index,
    );
    const idle = Map.groupBy(
      bodies.flatMap((body) => body.idle ?? []),
      ({ index }) => index,
    );
    return {
      idleOf: (index) => idle.get(index) ?? [],
      positionsOf: (index) => positions.get(index) ?? [],
      silent: new Set([...shards.keys()].filter((shard) => !answered.has(shard))),
    };
  }

  /** Returns the holders without a known position, which need the whole log. */
  async #implied(
    partition: Partition,
    stored: readonly Position[],
    keeps: Keeps,
    silent: Answers["silent"],
  ): Promise<Position[]> {
    const { topic, topicId } = partition;
    const isSilent = (groupId: string): boolean =>
      silent.has(this.#broker.groups.partitionOf(groupId));
    const lacks = (id: string): boolean =>
      isSilent(id) || !stored.some(({ groupId }) => groupId === id);
    // A defined queue has its topic's name, and its jobs can precede its group.
    const queues = this.#rules
      .queuesOf(topic)
      .filter((queue) => (queue === topic ? lacks(queue) : isSilent(queue)));
    const marks = deadLetterMarksGroup({ name: topic, topicId });
    const hasLetters = keeps.letters && lacks(marks) && (await this.#letters.has(partition));
    const isUnknown =
      hasLetters === undefined ||
      (keeps.groups ? silent.size > 0 : keeps.letters && isSilent(marks));
    return [
      ...queues.map((queue) => atStart("jobs", queue)),
      ...(hasLetters === true ? [atStart("letters")] : []),
      ...(isUnknown ? [atStart("unanswered")] : []),
    ];
  }

  /** Expired jobs hold only where groups do, and only until such a hold has ended. */
  async #splitAtExpiry(partition: Partition, holder: Holder, keeps: Keeps): Promise<Holder[]> {
    const alive = await this.#expired.firstAlive(partition, holder.groupId, holder.offset);
    const offset = Math.max(holder.offset, this.#endedOffset(partition));
    const firm = { ...holder, offset: alive };
    return keeps.groups && offset < alive ? [{ ...holder, offset, isExpired: true }, firm] : [firm];
  }

  #endedOffset({ partition, topicId }: Partition): Offset {
    return (
      endedHolds.of(topicId).get(this.#broker.controller.image, String(partition))?.offset ?? 0
    );
  }

  async #fit(partition: Partition, position: Position): Promise<Holder> {
    const { runtime } = this.#broker;
    const { groupId, kind, leaderEpoch, offset: storedOffset } = position;
    const end =
      leaderEpoch < 0 ? partition.wholeLog.logEndOffset : knownEnd(partition, leaderEpoch);
    const ended = isFirm(position) ? 0 : this.#endedOffset(partition);
    const from = Math.max(Math.min(storedOffset, end), ended);
    const finished = position.progress === null ? [] : finishedOf(position, end);
    const offset = await firstNeeded(partition, runtime.compute, from, finished);
    return { kind, groupId: kind === "letters" ? "" : groupId, offset, storedOffset };
  }
}

/** Any client can have committed the marks. Unreadable ones count as none. */
function finishedOf(marks: Position, end: Offset): OffsetRange[] {
  try {
    return finishedRanges(marks).map(({ from, to }) => ({ from, to: Math.min(to, end) }));
  } catch {
    return [];
  }
}

/** Returns the other groups without readers that stand before `end`. One that lacks only a last offset may stand before a marker. */
export const othersBefore = ({ groupId, peers = [] }: Holder, end: Offset): string[] =>
  peers.flatMap((it) => (it.groupId !== groupId && it.offset + 1 < end ? it.groupId : []));

// The ends that a page must reach before it says `upToDate`. A fetch cannot tell, because a replaced
// leader answers fetches too. Readers of one topic share their questions to each leader.

import type { TopicImage } from "@millrace/controller";
import type { NodeId, Offset } from "@millrace/protocol";
import { SharedRun } from "@millrace/runtime";
import type { HttpApiBroker } from "../services.js";
import { confirmedEndsAt, type LeaderPositions } from "./leader-reads.js";

/** The end of each partition whose leader has confirmed it. */
export type Ends = ReadonlyMap<number, Offset>;

export class ConfirmedEnds {
  readonly #broker: HttpApiBroker;
  readonly #rounds = new WeakMap<TopicImage, Map<NodeId, SharedRun<Ends>>>();

  constructor(broker: HttpApiBroker) {
    this.#broker = broker;
  }

  /** Returns ends that cover every record committed before the call. Never rejects. */
  async find(topic: TopicImage, places: readonly LeaderPositions[]): Promise<Ends> {
    const all = await Promise.all(places.map(({ leader }) => this.#roundOf(topic, leader).run()));
    return new Map(all.flatMap((ends) => [...ends]));
  }

  #roundOf(topic: TopicImage, leader: NodeId): SharedRun<Ends> {
    const rounds = this.#rounds.get(topic) ?? new Map<NodeId, SharedRun<Ends>>();
    const round = rounds.get(leader) ?? new SharedRun(() => this.#ask(topic, leader));
    this.#rounds.set(topic, rounds.set(leader, round));
    return round;
  }

  /** The read at that leader reports its failures. */
  async #ask({ partitions: all, topicId }: TopicImage, leader: NodeId): Promise<Ends> {
    const partitions = all.filter((it) => it.leader === leader).map(({ partition }) => partition);
    return await confirmedEndsAt(this.#broker, { leader, partitions, topicId }).catch(
      () => new Map(),
    );
  }
}

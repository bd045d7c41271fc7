// Decides for one loop with `until` whether the member has all the partitions that it will get.
//
// A dead member keeps its partitions until its session ends, and a restarted program then has none. So an
// empty share is final only when each owner of unread records has been heard from since the first check.

import type { Offset, ResponseOf } from "@millrace/protocol";
import { partitionKey } from "../partitions/partition-state.js";
import type { CoordinatorLink } from "./coordinator-link.js";

type Description = ResponseOf<"consumerGroupDescribe">["groups"][number];
type Member = Description["members"][number];

const keysOf = (lists: Member["target"]): string[] =>
  lists.flatMap(({ partitions, topicId }) =>
    partitions.map((partition) => partitionKey(topicId, partition)),
  );

export class ShareCheck {
  readonly #boundOf: (partitionKey: string) => Offset;
  /** Each member's last heartbeat and commits at the first check of its present share. */
  readonly #firstSigns = new Map<string, string>();

  constructor(boundOf: (partitionKey: string) => Offset) {
    this.#boundOf = boundOf;
  }

  /**
   * @param held returns the keys of the partitions that the member reads
   * @throws MillraceError what a request throws
   */
  async isWhole(
    link: CoordinatorLink,
    memberId: string,
    held: () => ReadonlySet<string>,
  ): Promise<boolean> {
    const group = await link.describe();
    const own = group?.members.find((member) => member.memberId === memberId);
    if (group === undefined || own === undefined || group.state === "assigning") {
      return false;
    }
    const target = keysOf(own.target);
    const present = held();
    return target.length > 0
      ? target.every((key) => present.has(key))
      : await this.#areOwnersAlive(link, group);
  }

  async #areOwnersAlive(
    link: CoordinatorLink,
    { groupId, members }: Description,
  ): Promise<boolean> {
    const request = { groupId, partitions: null, withProgress: false };
    const { partitions } = await link.request("offsetFetch", request);
    const offsets = new Map(
      partitions.map(({ offset, partition, topicId }) => [
        partitionKey(topicId, partition),
        offset,
      ]),
    );
    const doubtful = members.filter(({ isConnected, lastHeartbeat, memberId, target }) => {
      const keys = keysOf(target);
      const signs = [lastHeartbeat, ...keys.map((key) => offsets.get(key))].join();
      const name = [memberId, ...keys].join();
      const first = this.#firstSigns.get(name) ?? signs;
      this.#firstSigns.set(name, first);
      const isAlive = isConnected && signs !== first;
      return !isAlive && keys.some((key) => (offsets.get(key) ?? 0) < this.#boundOf(key));
    });
    return doubtful.length === 0;
  }
}

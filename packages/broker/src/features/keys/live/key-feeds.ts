// A broker's feeds. A partition has one while it has live readers by key.

import type { Partition } from "../../../partitions/partition.js";
import { LeaderLog } from "../log/leader-log.js";
import { KeyFeed } from "./key-feed.js";

export class KeyFeeds {
  readonly #runtime: LeaderLog["runtime"];
  readonly #feeds = new Map<Partition, KeyFeed>();
  /** The feeds that were asked for since the last `maintain`. */
  readonly #used = new Set<KeyFeed>();
  readonly #memory = { bytes: 0 };

  constructor(runtime: LeaderLog["runtime"]) {
    this.#runtime = runtime;
  }

  get readerCount(): number {
    return [...this.#feeds.values()].reduce((sum, { readerCount }) => sum + readerCount, 0);
  }

  /** @param partition one that this broker leads */
  of(partition: Partition): KeyFeed {
    let feed = this.#feeds.get(partition);
    if (feed === undefined || feed.isClosed || !feed.log.isCurrent) {
      feed?.close();
      feed = new KeyFeed(new LeaderLog(partition, this.#runtime), this.#memory);
      this.#feeds.set(partition, feed);
    }
    this.#used.add(feed);
    return feed;
  }

  /** Runs once a second. */
  maintain(): void {
    for (const [partition, feed] of this.#feeds) {
      feed.trim();
      if (feed.readerCount === 0 && !this.#used.has(feed)) {
        feed.close();
        this.#feeds.delete(partition);
      }
    }
    this.#used.clear();
  }
}

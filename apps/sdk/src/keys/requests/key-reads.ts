// Reads a key, a page at a time. Each page names the version at which the next one begins, so the
// pages belong to one history even if the leader changes between them.

import type { ConsumerRecord } from "@millrace/client-consumer";
import type { Answer, ClusterClient, RequestOptions } from "@millrace/client-core";
import {
  type KeyPage,
  type KeyQuery,
  NO_LIMIT,
  PendingKeys,
  readKeyPage,
  warnOfReplacedTopic,
} from "@millrace/client-core";
import { MillraceError, NO_VERSION, type TopicId } from "@millrace/protocol";
import type { KeyHistory, KeyRange } from "../key-options.js";
import {
  atKeyLeader,
  type Deadline,
  KEYS_CHANNEL,
  type NamedKey,
  withDeadline,
} from "./key-leader.js";
import { KeyRecord } from "./key-record.js";

const HISTORY_BYTES_MAX = 32 * 1024 * 1024;

export interface RecordPage extends Omit<KeyPage, "events"> {
  readonly topicId: TopicId;
  readonly records: KeyRecord[];
}

/** The signs that a result has only when they are true, or were asked for. */
export const signsOf = ({
  hasEarlier,
  isReplaced,
}: RecordPage): Pick<KeyHistory<unknown>, "hasEarlier" | "mayBeOutdated"> => ({
  ...(hasEarlier !== undefined && { hasEarlier }),
  ...(isReplaced === true && { mayBeOutdated: true }),
});

export class KeyReads {
  readonly #cluster: ClusterClient;
  readonly #pending = new PendingKeys();

  constructor(cluster: ClusterClient) {
    this.#cluster = cluster;
  }

  latest(named: NamedKey, deadline: Deadline): Promise<RecordPage> {
    const query = { after: NO_VERSION, limit: 1, isLatest: true };
    return withDeadline(this.#cluster, deadline, (signal) =>
      this.page(named, query, { signal, channel: KEYS_CHANNEL }),
    );
  }

  history(
    named: NamedKey,
    range: KeyRange,
    deadline: Deadline,
  ): Promise<KeyHistory<ConsumerRecord>> {
    const { count, isBackward } = range;
    return withDeadline(this.#cluster, deadline, async (signal) => {
      const pages: RecordPage[] = [];
      for (let { from } = range, left = count ?? NO_LIMIT, bytes = 0; ;) {
        const page = await this.page(named, queryOf(isBackward, from, left), {
          signal,
          channel: KEYS_CHANNEL,
        });
        pages.push(page);
        left -= page.records.length;
        bytes += page.sizeBytes;
        if (bytes > HISTORY_BYTES_MAX && count === undefined) {
          const message = `the key has more than 32 MiB of records in topic ${named.topic}; read it in parts with limit and after, with last and before, or with watch`;
          throw new MillraceError("HISTORY_TOO_LARGE", message, { fatal: false });
        }
        from = nextFrom(isBackward, page);
        if (from === undefined || left === 0 || bytes > HISTORY_BYTES_MAX) {
          return { ...joinPages(isBackward ? pages.reverse() : pages), ...signsOf(page) };
        }
      }
    });
  }

  /** Tries until the signal aborts. */
  page(named: NamedKey, query: KeyQuery, options: RequestOptions): Promise<RecordPage> {
    const cluster = this.#cluster;
    const { runtime } = cluster;
    const { key, topic } = named;
    const retries = { signal: options.signal, operation: "reading a key" };
    const attempt = this.#pending.attemptsFor(topic, key, options.signal);
    return atKeyLeader(cluster, named, retries, async ({ nodeId, partition, topicId }) => {
      const ask = (part: KeyQuery): Promise<Answer<"readKey">> =>
        cluster.request({ nodeId }, "readKey", { topicId, key, ...part }, options);
      const page = await attempt(() =>
        readKeyPage({ topic, ask, compute: runtime.compute }, query),
      );
      if (page.partition !== partition) {
        throw new MillraceError("LEADER_NOT_AVAILABLE", `topic ${topic} has got more partitions`);
      }
      if (page.isReplaced === true) {
        warnOfReplacedTopic(runtime, topic);
      }
      const source = { topic, partition };
      // A watch keeps its page, which must not keep the response's bytes.
      const records = page.events.splice(0).map((event) => new KeyRecord(source, event));
      return Object.assign(page, { topicId, records });
    });
  }
}

const queryOf = (isBackward: boolean, from: string | undefined, count: number): KeyQuery =>
  isBackward
    ? { after: NO_VERSION, limit: 1, isLatest: true, last: count, before: from }
    : { after: from ?? NO_VERSION, limit: count, isLatest: false };

/** Returns undefined if no page follows in that direction. */
function nextFrom(isBackward: boolean, page: RecordPage): string | undefined {
  if (isBackward) {
    return page.hasEarlier === true ? page.records[0]?.version : undefined;
  }
  return page.hasMore ? page.version : undefined;
}

/** @param pages at least one, oldest first */
function joinPages(pages: readonly RecordPage[]): KeyHistory<ConsumerRecord> {
  const { hasMore, version } = pages.at(-1) as RecordPage;
  const records = ([] as KeyRecord[]).concat(...pages.map((page) => page.records));
  return { records, version, hasMore, mayBeIncomplete: pages.some((page) => page.mayBeIncomplete) };
}

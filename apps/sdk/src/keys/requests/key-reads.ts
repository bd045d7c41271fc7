// Reads a key, a page at a time. Each page names the version behind which the next one begins, so the
// pages belong to one history even if the leader changes between them.

import type { ConsumerRecord } from "@millrace/client-consumer";
import type { ClusterClient, RequestOptions } from "@millrace/client-core";
import { MillraceError, type RequestOf, type ResponseOf, type TopicId } from "@millrace/protocol";
import { NO_VERSION } from "@millrace/protocol/internal";
import type { KeyHistory } from "../key-options.js";
import {
  atKeyLeader,
  type Deadline,
  KEYS_CHANNEL,
  type NamedKey,
  withDeadline,
} from "./key-leader.js";
import { decodeKeyRecords, type KeyRecord } from "./key-record.js";

export const NO_LIMIT = 0x7fffffff;
const HISTORY_BYTES_MAX = 32 * 1024 * 1024;

export interface KeyPage extends ResponseOf<"readKey"> {
  readonly topicId: TopicId;
  readonly records: KeyRecord[];
  readonly sizeBytes: number;
}

interface HistoryQuery extends Deadline {
  readonly after: string;
  readonly limit: number | undefined;
}

export class KeyReads {
  readonly #cluster: ClusterClient;

  constructor(cluster: ClusterClient) {
    this.#cluster = cluster;
  }

  latest(named: NamedKey, deadline: Deadline): Promise<KeyPage> {
    const query = { after: NO_VERSION, limit: 1, isLatest: true };
    return withDeadline(this.#cluster, deadline, (signal) =>
      this.page(named, query, { signal, channel: KEYS_CHANNEL }),
    );
  }

  history(named: NamedKey, query: HistoryQuery): Promise<KeyHistory<ConsumerRecord>> {
    return withDeadline(this.#cluster, query, async (signal) => {
      let records: KeyRecord[] = [];
      let mayBeIncomplete = false;
      for (let { after } = query, bytes = 0; ; ) {
        const limit = (query.limit ?? NO_LIMIT) - records.length;
        const page = await this.page(
          named,
          { after, limit, isLatest: false },
          { signal, channel: KEYS_CHANNEL },
        );
        const { hasMore, version } = page;
        records = records.concat(page.records);
        mayBeIncomplete ||= page.mayBeDeleted || page.mayBeCompacted;
        bytes += page.sizeBytes;
        if (bytes > HISTORY_BYTES_MAX && query.limit === undefined) {
          const message = `the key has more than 32 MiB of records in topic ${named.topic}; read it in parts with limit and after, or with watch`;
          throw new MillraceError("HISTORY_TOO_LARGE", message, { fatal: false });
        }
        if (!hasMore || records.length === query.limit || bytes > HISTORY_BYTES_MAX) {
          return { records, version, hasMore, mayBeIncomplete };
        }
        after = version;
      }
    });
  }

  /** Tries until the signal aborts. */
  page(
    named: NamedKey,
    query: Pick<RequestOf<"readKey">, "after" | "isLatest" | "limit">,
    options: RequestOptions,
  ): Promise<KeyPage> {
    const cluster = this.#cluster;
    const { key } = named;
    const patience = { signal: options.signal, operation: "reading a key" };
    return atKeyLeader(cluster, named, patience, async ({ nodeId, partition, topic, topicId }) => {
      const { body, records: bytes } = await cluster.request(
        { nodeId },
        "readKey",
        { topicId, key, ...query },
        options,
      );
      if (body.partition !== partition) {
        throw new MillraceError("LEADER_NOT_AVAILABLE", `topic ${topic} has got more partitions`);
      }
      const source = { topic, partition, origin: body.origin };
      const records = decodeKeyRecords(bytes, source, cluster.runtime.compute);
      return Object.assign(body, { topicId, records, sizeBytes: bytes.length });
    });
  }
}

// Delayed records that wait for their time. The leaders of the schedule's partitions know them.

import type { Duration } from "@millrace/client-core";
import {
  errorFromItem,
  integerFrom,
  type OptionTable,
  optional,
  readArgument,
  rule,
  textOf,
  withDefault,
} from "@millrace/client-core";
import { MillraceError, type NodeId, type TimestampMs } from "@millrace/protocol";
import {
  LISTED_SCHEDULED_MAX,
  parseScheduleId,
  SCHEDULED_TOPIC,
  scheduleIdOf,
} from "@millrace/protocol/internal";
import { callOptions } from "../arguments.js";
import { readCallOptions } from "../calls/call-options.js";
import { type AdminContext, type Attempt, type CallOptions, call } from "../calls/item-outcomes.js";

/** A delayed record that waits for its time. */
export interface ScheduledRecord {
  /** The id that `send` returned. After a switch-over it differs, and both ids name the record. */
  readonly id: string;
  readonly topic: string;
  readonly partition: number;
  /** Milliseconds since 1970. */
  readonly deliverAt: TimestampMs;
  /** The first 256 bytes of the key. */
  readonly key: Uint8Array | null;
  /** The first 256 bytes of the value. */
  readonly value: Uint8Array | null;
  /** The size of the whole value. */
  readonly valueBytes: number;
}

/** A page of delayed records. */
export interface ScheduledRecords {
  /** In the order of delivery. */
  readonly records: readonly ScheduledRecord[];
  /** The number of all waiting records, by topic. */
  readonly counts: ReadonlyMap<string, number>;
}

/** Options of `scheduled.list()`. */
export interface ListScheduledOptions<Time = number> extends CallOptions<Time> {
  /** Default: all topics that the user may read. */
  readonly topic?: string | undefined;
  /** The most records, up to 1,000; 0 only counts. Default 100. */
  readonly limit?: number | undefined;
  /** The last record of the previous page. */
  readonly after?: Pick<ScheduledRecord, "deliverAt" | "id"> | undefined;
}

const isId = (value: unknown): boolean =>
  typeof value === "string" && parseScheduleId(value) !== undefined;
const scheduleId = rule<string>(
  'the id of a delayed record, such as "2-17-9f86d081884c7d65"',
  isId,
);

const listOptions = {
  ...callOptions,
  topic: optional(textOf("a topic's name")),
  limit: withDefault(integerFrom(0, LISTED_SCHEDULED_MAX), 100),
  after: optional(
    rule<Pick<ScheduledRecord, "deliverAt" | "id">>("a record of the previous page", (value) => {
      const { deliverAt, id } = Object(value);
      return isId(id) && Number.isSafeInteger(deliverAt);
    }),
  ),
} satisfies OptionTable<ListScheduledOptions<Duration>>;

/** Returns the leader of each partition of the schedule; none before the first delayed record. */
async function scheduleLeaders({ client }: AdminContext, attempt: Attempt): Promise<NodeId[]> {
  const request = { topics: [SCHEDULED_TOPIC], topicIds: [] };
  const [topic] = (await client.request("any", "metadata", request, attempt)).body.topics;
  if (topic !== undefined && topic.errorCode !== 0) {
    const error = errorFromItem({ errorCode: topic.errorCode, errorMessage: null });
    // The topic is visible to every user once it exists.
    if (
      error.code !== "UNKNOWN_TOPIC_OR_PARTITION" &&
      error.code !== "TOPIC_AUTHORIZATION_FAILED"
    ) {
      throw error;
    }
  }
  return topic?.partitions.map(({ leaderId }) => leaderId) ?? [];
}

function leading(nodeId: NodeId): { readonly nodeId: NodeId } {
  if (nodeId < 0) {
    throw new MillraceError(
      "LEADER_NOT_AVAILABLE",
      `a partition of ${SCHEDULED_TOPIC} has no leader`,
    );
  }
  return { nodeId };
}

/** Equal times are ordered by the partition of the schedule, then by offset. */
function cursorIn(partition: number, after: ListScheduledOptions<Duration>["after"]) {
  const place = after && parseScheduleId(after.id);
  if (after === undefined || place === undefined) {
    return null;
  }
  const other = partition < place.partition ? Number.MAX_SAFE_INTEGER : -1;
  return {
    deliverAt: after.deliverAt,
    offset: partition === place.partition ? place.offset : other,
  };
}

/** Lists and cancels delayed records. */
export class ScheduledAdmin {
  readonly #context: () => AdminContext;

  constructor(context: () => AdminContext) {
    this.#context = context;
  }

  /**
   * Lists the delayed records that are due next, and counts all of them.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, `TOPIC_AUTHORIZATION_FAILED`, ...
   */
  async list(options: ListScheduledOptions<Duration> = {}): Promise<ScheduledRecords> {
    const context = this.#context();
    const { client } = context;
    const { after, limit, topic, ...rest } = readCallOptions(context, options, listOptions);
    const pages = await call(context, rest, async (attempt) => {
      if (topic !== undefined) {
        // The topic may have been created again since its id was cached.
        await client.metadata.refresh([topic], attempt);
      }
      const topicId = topic === undefined ? null : (await client.metadata.topic(topic)).topicId;
      const asked = (await scheduleLeaders(context, attempt)).map(async (nodeId, partition) => {
        const request = { partition, topicId, after: cursorIn(partition, after), limit };
        return (await client.request(leading(nodeId), "listScheduled", request, attempt)).body;
      });
      return await Promise.all(asked);
    });
    const counts = new Map<string, number>();
    for (const { records, topic: name } of pages.flatMap(({ topics }) => topics)) {
      if (records > 0) {
        counts.set(name, (counts.get(name) ?? 0) + records);
      }
    }
    const records = pages.flatMap((page, partition) =>
      page.records.map(({ offset, token, ...record }) => ({
        id: scheduleIdOf({ partition, offset, token }),
        ...record,
      })),
    );
    return { records: records.sort((a, b) => a.deliverAt - b.deliverAt).slice(0, limit), counts };
  }

  /**
   * Cancels a delayed record. Resolves to true when it will never be delivered, and to false if its
   * delivery has begun, or no such record waits.
   * @throws MillraceError `TOPIC_AUTHORIZATION_FAILED` without the permission to write its topic;
   *   `REQUEST_TIMED_OUT` if a response was lost and the record is gone, so that its fate is unknown
   */
  async cancel(id: string, options: CallOptions<Duration> = {}): Promise<boolean> {
    const place = parseScheduleId(readArgument(id, "id", scheduleId)) ?? {
      partition: 0,
      offset: 0,
      token: "",
    };
    const context = this.#context();
    let isInDoubt = false;
    const isCancelled = await call(
      context,
      readCallOptions(context, options, callOptions),
      async (attempt) => {
        const nodeId = (await scheduleLeaders(context, attempt))[place.partition];
        if (nodeId === undefined) {
          return false;
        }
        const leader = leading(nodeId);
        try {
          return (await context.client.request(leader, "cancelScheduled", place, attempt)).body
            .isCancelled;
        } catch (error) {
          isInDoubt ||= !withoutEffect.has((error as MillraceError).code);
          throw error;
        }
      },
    );
    if (isInDoubt && !isCancelled) {
      const message = `a response was lost: the delayed record ${id} is either cancelled or delivered`;
      throw new MillraceError("REQUEST_TIMED_OUT", message, { retriable: false });
    }
    return isCancelled;
  }
}

/** The errors of an attempt to cancel that certainly changed nothing. */
const withoutEffect = new Set([
  "CONNECTION_FAILED",
  "LEADER_NOT_AVAILABLE",
  "OFFSET_NOT_AVAILABLE",
]);

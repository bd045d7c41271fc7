// Retries or removes all jobs of a queue, a few seconds' work in each request. A topic's delayed jobs
// go first, so that one which becomes due meanwhile is found among the waiting ones.

import { errorFromItem } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import {
  isMillraceError,
  jobChanges,
  LATEST_TIMESTAMP,
  MillraceError,
  type NodeId,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { Access } from "../../../../security/access.js";
import { itemError, noError } from "../../../../util/wire-error.js";
import { asWriter } from "../../../scheduling/shared.js";
import type { QueueFigures } from "../../answers/leader/queue-figures.js";
import {
  askNode,
  delayLogTopic,
  demandTopic,
  leaderOf,
  offsetAt,
} from "../../answers/peers/peer-requests.js";
import type { QueueBroker } from "../../services.js";
import { changeDelayed, DELIVERY_POLL_INTERVAL_MS, type Tally } from "./change-job.js";
import { demandOwn } from "./leader-operations.js";

type Request = RequestOf<"sweepJobs">;
type Cursor = NonNullable<Request["cursor"]>;

/** A request begins no step after this time. */
const PAGE_TIME_LIMIT_MS = 2_000;
const DELAYED_AT_ONCE = new Budget("queue.sweep.jobs", 200);

/** Resolves to the figures of the queue's partitions, in one topic or in all. */
export async function figuresOf(
  broker: QueueBroker,
  { groupId, topic }: Pick<Request, "groupId" | "topic">,
): Promise<QueueFigures[]> {
  const coordinator = await broker.groups.locate(groupId);
  const { partitions } = await askNode(broker, coordinator, "describeQueue", {
    groupId,
    partitions: null,
  });
  const chosen = partitions.filter((it) => it.topic === (topic ?? it.topic));
  const failed = chosen.find(({ errorCode }) => errorCode !== 0);
  if (failed !== undefined) {
    throw errorFromItem(failed);
  }
  return chosen;
}

/** Resolves to the number of a topic's delayed jobs. */
export async function countDelayed(broker: QueueBroker, { topicId }: TopicImage): Promise<number> {
  const schedule = delayLogTopic(broker);
  const counts = schedule?.partitions.map(async ({ partition }) => {
    const request = { partition, topicId, after: null, limit: 0 };
    const leader = leaderOf(broker, schedule, partition);
    return (await askNode(broker, leader, "listScheduled", request)).topics[0]?.records ?? 0;
  });
  return (await Promise.all(counts ?? [])).reduce((sum, count) => sum + count, 0);
}

export class JobSweep {
  readonly #broker: QueueBroker;
  readonly #request: Request;
  readonly #access: Access;
  readonly #tally: Tally = { count: 0 };
  #endMs = 0;

  constructor(broker: QueueBroker, request: Request, access: Access) {
    this.#broker = broker;
    this.#request = request;
    this.#access = access;
  }

  async run(): Promise<ResponseOf<"sweepJobs">> {
    const steps = (await this.#checkedTopics()).flatMap((topic) => this.#stepsOf(topic));
    const given = this.#request.cursor;
    // If the cursor's topic is gone, the sweep begins again, which does no harm.
    const at = steps.findIndex(
      (it) =>
        it.topic === given?.topic &&
        it.isDelayed === given.isDelayed &&
        it.partition === given.partition,
    );
    const later = steps.slice(at + 1).values();
    let cursor = at < 0 ? (later.next().value ?? null) : given;
    this.#endMs = this.#broker.runtime.clock.monotonicMs() + PAGE_TIME_LIMIT_MS;
    try {
      while (cursor !== null && this.#hasTime) {
        const rest = await (cursor.isDelayed
          ? this.#sweepDelayed(cursor)
          : this.#sweepStored(cursor));
        cursor = rest === null ? (later.next().value ?? null) : { ...cursor, rest };
      }
      return { ...this.#tally, cursor, ...noError };
    } catch (error) {
      return { ...this.#tally, cursor, ...itemError(error) };
    }
  }

  get #hasTime(): boolean {
    return this.#broker.runtime.clock.monotonicMs() < this.#endMs;
  }

  /** @throws MillraceError if the client may not change all of the jobs, or not in this cluster */
  async #checkedTopics(): Promise<TopicImage[]> {
    const { delayed, groupId, retrying, topic: only, waiting } = this.#request;
    const access = this.#access;
    const all = new Set((await figuresOf(this.#broker, this.#request)).map(({ topic }) => topic));
    const topics = [...all]
      .filter((name) => access.shows("topic", name))
      .sort()
      .map((name) => demandTopic(this.#broker, name));
    if (only !== null && topics.length === 0) {
      throw new MillraceError(
        "UNKNOWN_TOPIC_OR_PARTITION",
        `queue ${groupId} reads no topic ${only}`,
      );
    }
    for (const topic of topics) {
      const problem =
        (waiting || retrying ? access.problemOf("read", "group", groupId) : undefined) ??
        access.problemOf("read", "topic", topic.name);
      if (problem !== undefined) {
        throw problem;
      }
      demandOwn(this.#broker, topic);
      const unwritable = delayed ? access.problemOf("write", "topic", topic.name) : undefined;
      if (unwritable !== undefined && (await countDelayed(this.#broker, topic)) > 0) {
        throw unwritable;
      }
    }
    return topics;
  }

  #stepsOf(topic: TopicImage): Cursor[] {
    const { delayed, retrying, waiting } = this.#request;
    const stepsIn = (log: TopicImage | undefined, isDelayed: boolean): Cursor[] =>
      log?.partitions.map(({ partition }) => ({
        topic: topic.name,
        isDelayed,
        partition,
        rest: null,
      })) ?? [];
    return [
      ...(delayed ? stepsIn(delayLogTopic(this.#broker), true) : []),
      ...(waiting || retrying ? stepsIn(topic, false) : []),
    ];
  }

  async #sweepStored({ partition, rest: given, topic: name }: Cursor): Promise<Cursor["rest"]> {
    const broker = this.#broker;
    const { change, groupId, retrying, waiting } = this.#request;
    const topic = demandTopic(broker, name);
    const rest = given ?? (await this.#rangeOfRepeat(topic, partition));
    const request = { groupId, topicId: topic.topicId, partition, change, waiting, retrying, rest };
    const swept = await askNode(broker, leaderOf(broker, topic, partition), "sweepQueue", request);
    this.#tally.count += swept.count;
    return swept.rest;
  }

  /**
   * Resolves to the offsets that a repeated removal may sweep; null for any other request.
   * @throws MillraceError `REMOVAL_OUTCOME_UNKNOWN` if a job is newer than the earlier attempt
   */
  async #rangeOfRepeat(topic: TopicImage, partition: number): Promise<Cursor["rest"]> {
    const { attemptedAt } = this.#request;
    if (attemptedAt === undefined) {
      return null;
    }
    // The end comes first, so a job that arrives after the check lies beyond it.
    const end = await offsetAt(this.#broker, topic, partition, LATEST_TIMESTAMP);
    if ((await offsetAt(this.#broker, topic, partition, attemptedAt + 1)) >= 0) {
      throw new MillraceError("REMOVAL_OUTCOME_UNKNOWN");
    }
    return { from: 0, end };
  }

  /** Here `rest` holds the due time and the offset of the last delayed job that was changed. */
  async #sweepDelayed({ partition, rest, topic }: Cursor): Promise<Cursor["rest"]> {
    const broker = this.#broker;
    const { attemptedAt, change } = this.#request;
    const { topicId } = demandTopic(broker, topic);
    const leader = leaderOf(broker, delayLogTopic(broker) as TopicImage, partition);
    if (rest === null) {
      // A list ends at an open transaction, whereas a look-up waits for it.
      const id = { partition, offset: 0, token: "" };
      await askNode(broker, leader, "findScheduled", { topicId, recordId: "", id });
    }
    const after = rest && { deliverAt: rest.from, offset: rest.end };
    const removedTo = await this.#removePage(leader, { partition, topicId, after });
    if (removedTo !== null) {
      return { from: removedTo.deliverAt, end: removedTo.offset };
    }
    const request = { partition, topicId, after, limit: DELAYED_AT_ONCE.limit };
    const { records } = await askNode(broker, leader, "listScheduled", request);
    for (const { key } of records) {
      asWriter(this.#access)({ key, topicId });
    }
    const changes = records.map((it) =>
      changeDelayed(
        broker,
        { attemptedAt, change, topicId },
        { ...it, schedulePartition: partition },
        this.#tally,
      ),
    );
    // After a failure, the count must still have the other changes.
    await Promise.allSettled(changes);
    const changed = await Promise.all(changes);
    for (const missed of records.filter((_, at) => !changed[at] && change === jobChanges.remove)) {
      // Its delivery has begun. It must arrive before the topic is swept.
      const id = { partition, offset: missed.offset, token: missed.token };
      while (
        (await askNode(broker, leader, "findScheduled", { topicId, recordId: "", id })).record !==
        null
      ) {
        if (!this.#hasTime) {
          throw new MillraceError(
            "REQUEST_TIMED_OUT",
            `a delayed job is being delivered to topic ${topic}, and has not arrived`,
          );
        }
        await broker.runtime.clock.sleep(DELIVERY_POLL_INTERVAL_MS);
      }
    }
    const last = records[DELAYED_AT_ONCE.limit - 1];
    return last === undefined ? null : { from: last.deliverAt, end: last.offset };
  }

  /**
   * Lets the delay log's leader remove many jobs at once. Resolves to the place up to which all are
   * gone, or to null if each of the next jobs needs a request of its own.
   */
  async #removePage(
    leader: NodeId,
    page: Omit<RequestOf<"removeScheduled">, "attemptedAt">,
  ): Promise<ResponseOf<"removeScheduled">["last"]> {
    const { attemptedAt = null, change } = this.#request;
    const mayWriteAll =
      this.#access.topicProblem(page.topicId, "write") === undefined &&
      this.#access.keyPrefixes(page.topicId) === undefined;
    if (change !== jobChanges.remove || !mayWriteAll) {
      return null;
    }
    try {
      const request = { attemptedAt, ...page };
      const { count, last } = await askNode(this.#broker, leader, "removeScheduled", request);
      this.#tally.count += count;
      return last;
    } catch (error) {
      // During an upgrade, the leader may lack this request.
      if (isMillraceError(error) && error.code === "UNSUPPORTED_VERSION") {
        return null;
      }
      throw error;
    }
  }
}

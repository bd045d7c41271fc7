// Reads a queue's jobs in one topic from the leaders of its partitions. Each partition gets one request
// at a time, and the questions that arrive meanwhile share the next.

import type { TopicImage } from "@millrace/controller";
import type { Offset, RequestOf, ResponseOf } from "@millrace/protocol";
import { READ_JOBS_MAX } from "@millrace/protocol";
import { groupResource, topicResource } from "../../../../requests/authorization.js";
import type { Access } from "../../../../security/access.js";
import type { QueueBroker } from "../../services.js";
import { askNode, demandTopic, leaderOf } from "../peers/peer-requests.js";
import type { FoundJob } from "./job-rules.js";

type Request = RequestOf<"readJobs">;
type Response = ResponseOf<"readJobs">;
export type JobPlace = NonNullable<RequestOf<"findJob">["place"]>;

interface Round {
  readonly names: Request["names"][number][];
  readonly places: Request["places"][number][];
  readonly response: Promise<Response>;
  isSent: boolean;
}

/** The rights of a question. A change needs more, depending on the jobs that it finds. */
export const readerRights = {
  group: "describe",
  topic: "read",
  whole: ({ groupId, topic }: { readonly groupId: string; readonly topic: string }) => [
    topicResource(topic),
    groupResource(groupId),
  ],
} as const;

export class QueueReader {
  readonly broker: QueueBroker;
  readonly groupId: string;
  readonly topicName: string;
  /** The rights of the client. */
  access: Access;
  /** The last request of each partition, until its response. */
  readonly #rounds = new Map<number, Round>();

  constructor(
    broker: QueueBroker,
    { groupId, topic }: { readonly groupId: string; readonly topic: string },
    access: Access,
  ) {
    this.broker = broker;
    this.groupId = groupId;
    this.topicName = topic;
    this.access = access;
  }

  /** @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` */
  get topic(): TopicImage {
    return demandTopic(this.broker, this.topicName);
  }

  /** Whether the queue is one of `defineQueue`, whose results and dead letters have known topics. */
  get isDefined(): boolean {
    return this.groupId === this.topicName;
  }

  /** Resolves to the records of a partition that carry the name, newest first. */
  async named(partition: number, name: string, isThorough: boolean): Promise<FoundJob[]> {
    const round = this.#nextRound(partition);
    const index = round.names.push({ name, isThorough }) - 1;
    return ((await round.response).named[index] ?? []).map((job) => ({ ...job, partition }));
  }

  /** Resolves to the job at an offset. With `hasResult`, its leader first finishes it. */
  async jobAt(
    { offset, partition, timestamp }: JobPlace,
    { hasResult = false }: { readonly hasResult?: boolean } = {},
  ): Promise<FoundJob | undefined> {
    // A recreated topic may have fewer partitions.
    if (partition >= this.topic.partitions.length) {
      return undefined;
    }
    const round = this.#nextRound(partition);
    const index = round.places.push({ offset, timestamp, hasResult }) - 1;
    const job = (await round.response).placed[index];
    return job ? { ...job, partition } : undefined;
  }

  /** Resolves to the whole value and the headers of each record, if the partition's leader gives them. */
  async contentsAt(
    partition: number,
    records: readonly Omit<JobPlace, "partition">[],
  ): Promise<FoundJob["content"][]> {
    const contents: FoundJob["content"][] = [];
    for (let at = 0; at < records.length; at += READ_JOBS_MAX) {
      const places = records
        .slice(at, at + READ_JOBS_MAX)
        .map(({ offset, timestamp }) => ({ offset, timestamp, hasResult: false }));
      const { placed } = await this.#ask(partition, {
        names: [],
        places,
        watched: [],
        withContent: true,
      });
      contents.push(...placed.map((job) => job?.content));
    }
    return contents;
  }

  /** Resolves to those of the offsets that have no unfinished job. The leader reads no record for it. */
  async ended(partition: number, watched: readonly Offset[]): Promise<readonly Offset[]> {
    return (await this.#ask(partition, { names: [], places: [], watched })).ended;
  }

  #nextRound(partition: number): Round {
    const last = this.#rounds.get(partition);
    if (last?.isSent === false && last.names.length + last.places.length < READ_JOBS_MAX) {
      return last;
    }
    const send = async (): Promise<Response> => {
      round.isSent = true;
      try {
        return await this.#ask(partition, {
          names: round.names,
          places: round.places,
          watched: [],
        });
      } finally {
        if (this.#rounds.get(partition) === round) {
          this.#rounds.delete(partition);
        }
      }
    };
    const response = (last?.response ?? Promise.resolve()).then(send, send);
    const round: Round = { names: [], places: [], response, isSent: false };
    this.#rounds.set(partition, round);
    return round;
  }

  #ask(
    partition: number,
    questions: Pick<Request, "names" | "places" | "watched" | "withContent">,
  ): Promise<Response> {
    const { broker, groupId, topic } = this;
    const request = { groupId, topicId: topic.topicId, partition, ...questions };
    return askNode(broker, leaderOf(broker, topic, partition), "readJobs", request);
  }
}

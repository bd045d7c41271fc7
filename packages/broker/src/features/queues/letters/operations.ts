// The requests about dead letters. The leader of a dead-letter topic's first partition owns all its letters (ADR 72).

import type { TopicImage } from "@millrace/controller";
import {
  deadLetterMarksGroup,
  MillraceError,
  RecordBatchBuilder,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import type { HandlerResponse, NativeOperation } from "../../../handlers/base/handler.js";
import { groupResource } from "../../../requests/authorization.js";
import type { Call } from "../../../requests/operation.js";
import { mapSliced } from "../../../requests/slices.js";
import { KeyedSemaphore } from "../../../util/keyed-semaphore.js";
import { itemError, noError } from "../../../util/wire-error.js";
import { catchUp } from "../answers/peers/peer-requests.js";
import type { QueueBroker } from "../services.js";
import { GroupKinds } from "./group-kinds.js";
import { LetterPage } from "./letter-page.js";
import { LetterTopic, type StoredLetter, shown } from "./letter-topic.js";
import { type NamedJob, namedJobOf } from "./named-job.js";
import { Settlement } from "./settlement.js";

type Settled = ResponseOf<"settleLetters">;

/** The pages that a broker holds in memory at once, for lists and for settlements each. */
const PAGES_AT_ONCE = 4;
const REMEMBERED_RESPONSES = 256;
/** The letters choose the number of outcomes. A request with more is served again when it is repeated. */
const REMEMBERED_OUTCOMES = 32;
/** A larger list is compressed, so that a single large letter fits into a response. */
const PLAIN_BYTES_MAX = 32 * 1024 * 1024;

/** Orders the requests about letters on this broker. */
export class LetterTurns {
  readonly #pages = new KeyedSemaphore<"list" | "settle">(PAGES_AT_ONCE);
  readonly #topics = new KeyedSemaphore<string>(1);
  readonly #responses = new Map<string, Promise<Settled>>();

  list<T>(work: () => Promise<T>): Promise<T> {
    return this.#pages.run("list", work);
  }

  /** Runs the work after all earlier settlements of the topic. */
  settle(topicId: string, work: () => Promise<Settled>): Promise<Settled> {
    return this.#topics.run(topicId, () => this.#pages.run("settle", work));
  }

  /** Gives a request that is repeated after a lost response that response, if it has outcomes. */
  once(requestName: string, work: () => Promise<Settled>): Promise<Settled> {
    const responses = this.#responses;
    const response = responses.get(requestName) ?? work();
    const forget = (): boolean => responses.delete(requestName);
    response.then(
      ({ outcomes: { length } }) => (length === 0 || length > REMEMBERED_OUTCOMES) && forget(),
      forget,
    );
    if (responses.set(requestName, response).size > REMEMBERED_RESPONSES) {
      responses.delete(responses.keys().next().value as string);
    }
    return response;
  }
}

type Services = QueueBroker & { readonly letterTurns: LetterTurns };

async function ownedTopic(broker: QueueBroker, topicId: string): Promise<TopicImage> {
  await catchUp(broker);
  const { image } = broker.controller;
  broker.partitions.led(topicId, 0);
  const topic = image.topicsById.get(topicId);
  if (topic === undefined) {
    throw new MillraceError("UNKNOWN_TOPIC_ID");
  }
  return topic;
}

async function causesOf(
  letters: readonly StoredLetter[],
  { caller }: Call,
): Promise<ResponseOf<"listLetters">["causes"]> {
  const rows = await mapSliced(letters, caller, ({ cause, failedAtMs, group, kind, origin }) => ({
    kind,
    cause: shown(cause),
    source: origin ? shown(origin.topic) : null,
    group: group && shown(group),
    lastMs: Math.max(0, Math.min(Math.floor(failedAtMs), Number.MAX_SAFE_INTEGER)),
  }));
  return Array.from(
    Map.groupBy(rows, (it) => JSON.stringify([it.kind, it.source, it.group])).values(),
    (own) => {
      const last = own.reduce((one, other) => (other.lastMs > one.lastMs ? other : one));
      return {
        ...last,
        cause: own.every(({ cause }) => cause === last.cause) ? last.cause : last.kind,
        count: own.length,
      };
    },
  );
}

async function list(
  topic: LetterTopic,
  { cursor, filter, limit }: RequestOf<"listLetters">,
  call: Call,
): Promise<HandlerResponse<"listLetters">> {
  const { chosen, isForeign, next } = await LetterPage.read(topic, {
    cursor,
    filter,
    ...(limit > 0 && {
      limit,
      maxBytes: topic.broker.quotas.bytesPerSecond(call.caller, "consumer_byte_rate"),
    }),
  });
  if (limit === 0 || chosen.length === 0) {
    return { body: { letters: [], causes: await causesOf(chosen, call), isForeign, next } };
  }
  const { access } = call;
  const kinds = new GroupKinds(topic);
  // A writer of the source learns the kinds from a replay too.
  await kinds.lookUp(
    chosen.filter(
      ({ group, origin }) =>
        access.may("describe", "group", group ?? "") ||
        access.may("write", "topic", origin?.topic ?? ""),
    ),
  );
  const builder = new RecordBatchBuilder();
  const letters = await mapSliced(chosen, call.caller, (letter) => {
    const { from, offset, partition, timestamp } = letter;
    builder.append(letter);
    return { place: { partition, from, offset, timestamp }, groupKind: kinds.of(letter) };
  });
  const codec = builder.sizeBytes > PLAIN_BYTES_MAX ? "zstd" : "none";
  const batch = await builder.buildCompressed({ compute: topic.broker.runtime.compute, codec });
  return { body: { letters, causes: [], isForeign, next }, records: [batch] };
}

export const listLetters: NativeOperation<"listLetters", Services> = {
  authorize: { topic: "read", whole: ({ topicId }) => [{ topicId }] },
  audit: "none",
  quota: "fetch",
  async handle(broker, request, call) {
    const image = await ownedTopic(broker, request.topicId);
    return await broker.letterTurns.list(async () =>
      list(await LetterTopic.open(broker, image, call), request, call),
    );
  },
};

async function settle(
  broker: QueueBroker,
  image: TopicImage,
  { named, ...request }: RequestOf<"settleLetters"> & { readonly named: NamedJob | undefined },
  call: Call,
): Promise<Settled> {
  const failed = named?.failed;
  const topic = await LetterTopic.open(broker, image, call);
  const filter = failed === null ? { places: [] } : request.filter;
  // The pipeline delays the response for the bytes of one page, while other callers have their turns.
  const writes = request.action === "replay" && !request.isDryRun && named === undefined;
  const page = await LetterPage.read(topic, {
    maxBytes: writes ? broker.quotas.bytesPerSecond(call.caller, "producer_byte_rate") : undefined,
    cursor: request.cursor,
    filter,
    failed: failed ?? undefined,
  });
  const { isForeign, next, start } = page;
  const settlement = new Settlement(topic, page, request);
  try {
    await (request.action === "replay" ? settlement.replay() : settlement.drop());
    const { outcomes } = settlement;
    if (named?.isRetried && outcomes.length === 0) {
      const { group = null, source = "" } = request.filter;
      outcomes.push({ fate: "group", topic: source, group, count: 1, examples: [] });
    }
    const marks = request.isDryRun ? topic.checkedMarks : undefined;
    return { outcomes, isForeign, start, next, marks, ...noError };
  } catch (error) {
    if (!(error instanceof MillraceError)) {
      throw error;
    }
    // Without outcomes the client keeps its request's id, so its next attempt counts those records again.
    const outcomes =
      request.isDryRun || (error.retriable && settlement.isRepeated)
        ? []
        : settlement.outcomes.filter(({ fate }) => fate !== "open");
    return { outcomes, isForeign, start, next: start, ...itemError(error) };
  }
}

export const settleLetters: NativeOperation<"settleLetters", Services> = {
  authorize: { topic: "read", group: "read", whole: ({ topicId }) => [{ topicId }] },
  audit: "none",
  quota: "produce",
  async handle(broker, given, call) {
    // A turn may outlast the request's buffer.
    const { key } = given.filter;
    const request = { ...given, filter: { ...given.filter, key: key && new Uint8Array(key) } };
    const { requestId, topicId } = request;
    const image = await ownedTopic(broker, topicId);
    call.access.demand([groupResource(deadLetterMarksGroup(image))]);
    if ((request.from !== undefined || request.startsAfresh) && request.jobId === undefined) {
      throw new MillraceError("INVALID_REQUEST", "from and startsAfresh need jobId");
    }
    const work = async (): Promise<Settled> => {
      // Calls that arrive together mean one failure, although the job may fail again before their turns.
      const named =
        request.jobId === undefined ? undefined : await namedJobOf(broker, request, call.access);
      return await broker.letterTurns.settle(topicId, () =>
        settle(broker, image, { ...request, named }, call),
      );
    };
    return {
      body: await broker.letterTurns.once(`${topicId} ${requestId} ${call.access.writer}`, work),
    };
  },
};

// Lists, replays and drops dead letters. The broker does the work, one page for each request.
// The APIs are among those of the admin client, which every program with these calls has.

import {
  base64Of,
  type ClusterClient,
  errorFromItem,
  textBytes,
  whenTransactionsEnded,
} from "@millrace/client-core";
import {
  deadLetterHeaders,
  gates,
  isMillraceError,
  LETTER_PLACES_MAX,
  Letter,
  MillraceError,
  RecordWalker,
  type RequestOf,
  type ResponseOf,
  readBatch,
  reasonOf,
  recordIdProblem,
  TOO_MANY_MARKS,
} from "@millrace/protocol";
import { type AbortSignalLike, counted } from "@millrace/runtime";
import { ConsumerRecord } from "../consumer-record.js";
import type { FailedRecord } from "./failed-record.js";

type Listed = ResponseOf<"listLetters">;
type Settle = RequestOf<"settleLetters">;

export type LetterCursor = NonNullable<Listed["next"]>;
export type LetterCause = Listed["causes"][number];
export type LetterOutcome = ResponseOf<"settleLetters">["outcomes"][number];

/** A dead-letter topic, and the signal that ends a call. */
export interface LetterSource {
  readonly client: ClusterClient;
  readonly topic: string;
  readonly signal?: AbortSignalLike | undefined;
}

/** A letter is chosen if it is open and meets every field. */
export interface LetterFilter extends Omit<Settle["filter"], "key" | "places"> {
  readonly key?: string | Uint8Array | undefined;
}

export interface LetterList {
  /** Oldest first. */
  readonly letters: readonly FailedRecord[];
  /** Whether the topic has open records, and none of those that were examined names a source. */
  readonly isForeign: boolean;
  /** The `after` for the next page; undefined at the end. */
  readonly next: LetterCursor | undefined;
}

export interface SettleOptions
  extends Omit<Settle, "cursor" | "filter" | "repeatAgeMs" | "requestId" | "topicId"> {
  readonly filter?: LetterFilter | undefined;
  /** Only these letters, which `listLetters` has returned. */
  readonly letters?: readonly FailedRecord[] | undefined;
  /** The result of a dry run. Letters that have arrived since then stay open. */
  readonly plan?: Settled | undefined;
  /** Gets the number of letters that are sent or dropped so far. */
  readonly onProgress?: ((count: number) => void) | undefined;
}

export interface Settled {
  readonly outcomes: readonly LetterOutcome[];
  /** The records that were sent, or the letters that were dropped. */
  readonly count: number;
  /** A response was lost, so `count` can include letters that another call has finished meanwhile. */
  readonly isUpperBound?: boolean;
  readonly isForeign: boolean;
  readonly start: LetterCursor | undefined;
}

/** A letter is larger than its record, which may be as large as a consumer reads by default. */
const DECOMPRESSED_BYTES_MAX = 192 * 1024 * 1024;
/** A replay for all readers of a compacted topic reads that topic first. */
const FOR_ALL_TIMEOUT_MS = 600_000;
const EXAMPLES_MAX = 20;

const listings = new WeakMap<ConsumerRecord, Listed["letters"][number]>();

/** Returns what the broker has said about a letter; undefined for one that `listLetters` has not returned. */
export const listingOf = ({ record }: FailedRecord): Listed["letters"][number] | undefined =>
  listings.get(record);

const filterOf = ({ jobIds, key, ...filter }: LetterFilter = {}): Settle["filter"] => ({
  ...filter,
  key: typeof key === "string" ? textBytes(key) : key,
  jobIds: jobIds?.filter((jobId) => recordIdProblem(jobId) === undefined),
});

/** Repeats an attempt until the owner of the topic's letters has answered it. */
function atOwner<T>(
  { client, signal, topic }: LetterSource,
  attempt: (owner: { readonly nodeId: number }, topicId: string) => Promise<T>,
  timeoutMs = client.requestTimeoutMs,
): Promise<T> {
  const ask = async (number: number): Promise<T> => {
    if (number > 0) {
      await client.metadata.refresh([topic], { signal });
    }
    const { partitions, topicId } = await client.metadata.topic(topic, { signal });
    const nodeId = partitions[0]?.leaderId ?? -1;
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-0 has no leader`);
    }
    return await attempt({ nodeId }, topicId);
  };
  const operation = `accessing the dead letters of ${topic}`;
  return client.retry(ask, { signal, timeoutMs, isIdleTimeout: true, operation });
}

function listPage(
  source: LetterSource,
  query: Omit<RequestOf<"listLetters">, "topicId">,
): Promise<{ body: Listed; records: Uint8Array }> {
  const { client, signal } = source;
  return atOwner(source, (owner, topicId) =>
    client.request(owner, "listLetters", { ...query, topicId }, { signal }),
  );
}

function failedRecordOf(record: ConsumerRecord): FailedRecord {
  const letter = new Letter(record);
  const { cause, failedAtMs, group, origin } = letter;
  const attempts = letter.number(deadLetterHeaders.attempts);
  return {
    record,
    origin: origin && { topic: origin.topic, partition: origin.partition, offset: origin.offset },
    group,
    attempts: Number.isNaN(attempts) ? null : attempts,
    cause,
    stack: letter.text(deadLetterHeaders.stack),
    failedAtMs,
  };
}

async function lettersIn(
  { client, topic }: LetterSource,
  { letters }: Listed,
  batch: Uint8Array,
): Promise<FailedRecord[]> {
  if (letters.length === 0) {
    return [];
  }
  const options = { compute: client.runtime.compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  const { header, payload } = await readBatch(batch, 0, options);
  const walker = new RecordWalker(header, payload);
  return letters.map((listing) => {
    walker.next();
    const { offset, partition } = listing.place;
    const { bytes, end, keyLength, keyStart, timestamp, valueLength, valueStart } = walker;
    const at = { offset, bytes, end, keyLength, keyStart, timestamp, valueLength, valueStart };
    const record = new ConsumerRecord({ topic, partition }, at).copy();
    listings.set(record, listing);
    return failedRecordOf(record);
  });
}

const stillForeign = (before: boolean | null, page: boolean | null): boolean | null =>
  before === false ? false : (page ?? before);

/** Resolves to the open letters that meet the filter: all of them, or `limit` many. A failure with two letters is there once. */
export async function listLetters(
  source: LetterSource,
  {
    after,
    filter,
    limit = Number.POSITIVE_INFINITY,
  }: {
    readonly filter?: LetterFilter;
    readonly limit?: number;
    readonly after?: LetterCursor | undefined;
  } = {},
): Promise<LetterList> {
  let letters: FailedRecord[] = [];
  let isForeign: boolean | null = null;
  let cursor = after ?? null;
  do {
    const wanted = Math.max(1, Math.min(limit - letters.length, LETTER_PLACES_MAX));
    const { body, records } = await listPage(source, {
      filter: filterOf(filter),
      cursor,
      limit: wanted,
    });
    letters = letters.concat(await lettersIn(source, body, records));
    [isForeign, cursor] = [stillForeign(isForeign, body.isForeign), body.next];
  } while (cursor !== null && letters.length < limit);
  letters.sort((one, other) => one.failedAtMs - other.failedAtMs);
  return { letters, isForeign: isForeign === true, next: cursor ?? undefined };
}

/** Counts the open letters that meet the filter, by the kind of their cause, their source and their group. The most frequent come first. */
export async function countCauses(
  source: LetterSource,
  filter?: LetterFilter,
): Promise<{ causes: LetterCause[]; isForeign: boolean }> {
  const causes = new Map<string, LetterCause>();
  let isForeign: boolean | null = null;
  let cursor: LetterCursor | null = null;
  do {
    const { body }: { body: Listed } = await listPage(source, {
      filter: filterOf(filter),
      cursor,
      limit: 0,
    });
    for (const row of body.causes) {
      const name = JSON.stringify([row.kind, row.source, row.group]);
      causes.set(name, joinCauses(row, causes.get(name)));
    }
    [isForeign, cursor] = [stillForeign(isForeign, body.isForeign), body.next];
  } while (cursor !== null);
  return {
    causes: [...causes.values()].sort((one, other) => other.count - one.count),
    isForeign: isForeign === true,
  };
}

/** Adds up two rows of one kind. */
export const joinCauses = (
  one: LetterCause,
  other: LetterCause = { ...one, count: 0 },
): LetterCause => ({
  ...one,
  cause: one.cause === other.cause ? one.cause : one.kind,
  count: one.count + other.count,
  lastMs: Math.max(one.lastMs, other.lastMs),
});

/** Returns the number of the letters that have such an outcome. */
export const countOf = (
  outcomes: readonly LetterOutcome[],
  accept: (outcome: LetterOutcome) => unknown,
): number => outcomes.reduce((sum, outcome) => sum + (accept(outcome) ? outcome.count : 0), 0);

/** The requests of one call of `settleLetters`, and their sum. */
class Settling {
  readonly #source: LetterSource;
  readonly #outcomes = new Map<string, LetterOutcome>();
  /** The room that the marks of a dry run would take, by partition. */
  readonly #markBytes = new Map<number, number>();
  #isForeign: boolean | null = null;
  #start: LetterCursor | undefined;
  /** Whether a page has needed another attempt, so that a response may be lost. */
  hasRepeated = false;

  constructor(source: LetterSource) {
    this.#source = source;
  }

  get result(): Settled {
    const outcomes = [...this.#outcomes.values()];
    const count = countOf(outcomes, ({ fate }) => fate !== "open");
    return { outcomes, count, isForeign: this.#isForeign === true, start: this.#start };
  }

  /** Settles one page, and resolves to the cursor behind it. */
  page(query: Omit<Settle, "requestId" | "topicId">): Promise<LetterCursor | null> {
    const { client, signal } = this.#source;
    const { clock, random } = client.runtime;
    const timeoutMs = query.isForAll ? FOR_ALL_TIMEOUT_MS : undefined;
    let { cursor } = query;
    let requestId: string | undefined;
    let firstAtMs: number | undefined;
    const attempt: Parameters<typeof atOwner<LetterCursor | null>>[1] = async (owner, topicId) => {
      const repeatAgeMs =
        firstAtMs === undefined ? undefined : Math.ceil(clock.monotonicMs() - firstAtMs);
      this.hasRepeated ||= repeatAgeMs !== undefined;
      firstAtMs ??= clock.monotonicMs();
      requestId ??= base64Of(random.fill(new Uint8Array(12)));
      const request = { ...query, topicId, cursor, requestId, repeatAgeMs };
      const ofFrom = query.from === undefined ? undefined : gates.retryFrom;
      const gate = query.startsAfresh ? gates.startAfresh : ofFrom;
      const options = { gate, signal, timeoutMs };
      const { body } = await client.request(owner, "settleLetters", request, options);
      [requestId, cursor] = [body.outcomes.length > 0 ? undefined : requestId, body.next];
      this.#add(body);
      if (body.errorCode !== 0) {
        throw errorFromItem(body);
      }
      return body.next;
    };
    return atOwner(this.#source, attempt, timeoutMs);
  }

  #add({ isForeign, marks = [], outcomes, start }: ResponseOf<"settleLetters">): void {
    for (const { addedBytes, freeBytes, partition } of marks) {
      const bytes = (this.#markBytes.get(partition) ?? 0) + addedBytes;
      this.#markBytes.set(partition, bytes);
      if (bytes > freeBytes) {
        const message = `${this.#source.topic}-${partition}: finished and open letters would alternate too often, and ${TOO_MANY_MARKS}`;
        throw new MillraceError("OFFSET_METADATA_TOO_LARGE", message);
      }
    }
    this.#start ??= start;
    this.#isForeign = stillForeign(this.#isForeign, isForeign);
    for (const outcome of outcomes) {
      const { count, error, examples, ...kind } = outcome;
      const name = JSON.stringify([kind, error?.errorCode]);
      const known = this.#outcomes.get(name);
      const all = [...new Set([...(known?.examples ?? []), ...examples])].slice(0, EXAMPLES_MAX);
      this.#outcomes.set(name, { ...outcome, count: count + (known?.count ?? 0), examples: all });
    }
  }
}

function slicesOf<Item>(items: readonly Item[] | undefined): (Item[] | undefined)[] {
  const length = Math.ceil((items?.length ?? 1) / LETTER_PLACES_MAX);
  return Array.from({ length }, (_, at) =>
    items?.slice(at * LETTER_PLACES_MAX, (at + 1) * LETTER_PLACES_MAX),
  );
}

/** Divides a choice into filters that each fit into a request. */
function filtersOf({
  filter,
  letters,
}: Pick<SettleOptions, "filter" | "letters">): Settle["filter"][] {
  const whole = filterOf(filter);
  const places = letters?.map((letter) => {
    const { offset, partition, timestamp } = letter.record;
    return listingOf(letter)?.place ?? { partition, from: offset, offset, timestamp };
  });
  return slicesOf(whole.jobIds && [...new Set(whole.jobIds)]).flatMap((jobIds) =>
    slicesOf(places).map((some) => ({ ...whole, jobIds, places: some })),
  );
}

/**
 * Fixes the letters of a call before it changes any. A repeated first request would otherwise include the
 * letters of its own replays. A drop leaves no record, so only this count outlasts a lost response.
 */
async function planOf(source: LetterSource, options: SettleOptions): Promise<Settled | undefined> {
  const { action, filter, isDryRun, jobId, letters } = options;
  if (isDryRun || jobId !== undefined || letters !== undefined) {
    return undefined;
  }
  if (action === "drop") {
    return await settleReadable(source, { action, filter, isDryRun: true });
  }
  const probe = new Settling(source);
  await probe.page({ action, filter: { places: [] }, cursor: null, isDryRun: true });
  return probe.result;
}

/**
 * Replays or drops the letters that are open at its start. A letter that cannot be sent stays open, and has
 * an outcome with the reason.
 * @throws MillraceError with the number of the letters that are finished so far in `details.changed`
 */
export async function settleLetters(
  source: LetterSource,
  options: SettleOptions,
): Promise<Settled> {
  const { client, signal, topic } = source;
  const isFixed = (options.plan ?? options.letters) !== undefined;
  // One job's letter is mostly readable, and then needs only one request.
  const early =
    isFixed || options.jobId !== undefined ? await settleReadable(source, options) : undefined;
  if (early !== undefined && (isFixed || early.outcomes.length > 0)) {
    return early;
  }
  const timeoutMs = client.requestTimeoutMs;
  await whenTransactionsEnded(client, topic, { signal, timeoutMs, isIdleTimeout: true });
  return await settleReadable(source, options);
}

/** Leaves out the letters behind an open transaction. */
async function settleReadable(
  source: LetterSource,
  { filter, letters, onProgress, plan: given, ...options }: SettleOptions,
): Promise<Settled> {
  const plan = given ?? (await planOf(source, { ...options, filter, letters }));
  const settling = new Settling(source);
  try {
    for (const part of filtersOf({ filter, letters })) {
      let cursor = (letters ? undefined : plan?.start) ?? null;
      do {
        cursor = await settling.page({
          ...options,
          filter: part,
          cursor,
        });
        onProgress?.(settling.result.count);
      } while (cursor !== null);
    }
    const { hasRepeated, result } = settling;
    const isShort = hasRepeated && options.action === "drop" && result.count < (plan?.count ?? 0);
    return { ...(plan && isShort ? plan : result), isUpperBound: hasRepeated && !options.isDryRun };
  } catch (cause) {
    const changed = options.isDryRun ? 0 : settling.result.count;
    if (changed === 0 || !isMillraceError(cause)) {
      throw cause;
    }
    const message = `finished ${counted(changed, "letter")} of ${source.topic}, and the others stay open: ${reasonOf(cause)}`;
    throw new MillraceError(cause.code, message, { cause, details: { changed } });
  }
}

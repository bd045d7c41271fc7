// One HTTP reader's way through a topic. Each step runs through the request pipeline, so a reader
// that stays for days obeys the current ACLs and quotas.

import { mayStartPastTransactions, type StartPosition } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import { isTopicReplaced } from "@millrace/controller";
import { EARLIEST_TIMESTAMP, isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import { topicNamed } from "../../../handlers/base/topic-named.js";
import type { Caller } from "../../../requests/caller.js";
import { execute } from "../../../requests/execute.js";
import { type Call, createCall, type Operation } from "../../../requests/operation.js";
import { within } from "../../../util/within.js";
import { invalid } from "../parameters.js";
import type { HttpApiBroker } from "../services.js";
import { assertPartition, byLeader, noLeader } from "../topic.js";
import type { Ends } from "./confirmed-ends.js";
import { Cursor, PARTITIONS_MAX, type Position } from "./cursor.js";
import { CursorHistory } from "./cursor-history.js";
import { type LeaderPositions, listAt } from "./leader-reads.js";
import type { ReadRequest } from "./read-request.js";
import {
  type EncodedRecord,
  type PartitionRead,
  POLL_MS,
  type SharedReads,
} from "./shared-reads.js";
import { startPositions } from "./start-positions.js";

/** A page reads after this time, although a leader has not named its ends yet. */
const ENDS_WAIT_MS = 250;

/** The reader's position is not in the log. */
export class StaleCursorError extends MillraceError {
  /** The valid cursor that skips the fewest records. */
  readonly cursor: string;

  constructor(reason: string, cursor: Cursor) {
    super("OFFSET_OUT_OF_RANGE", `${reason}: continue with the cursor of this response`);
    this.cursor = cursor.toString();
  }
}

export interface Step {
  /** Undefined until the leaders have resolved the start. The step has not moved it. */
  readonly cursor: Cursor | undefined;
  readonly reads: readonly PartitionRead[];
  readonly sizeBytes: number;
  /** The reads end where the partitions end. */
  readonly isUpToDate: boolean;
  /** A switch-over has moved the topic to another cluster. */
  readonly mayBeOutdated?: boolean;
  /** The reason why some partitions cannot be read at the moment. */
  readonly problem: MillraceError | undefined;
}

/**
 * Yields a step's records, and moves the cursor past each one before it is yielded. The partitions
 * that found no room come first in the cursor, and so in this reader's next step.
 */
export function* take(
  { cursor, reads }: Step,
  limit = Number.POSITIVE_INFINITY,
): Generator<EncodedRecord> {
  const passedOver = new Set<number>();
  let room = limit;
  for (const { error, isAtEnd, next, records } of reads) {
    const startOffset = cursor?.offsetOf(next.partition);
    const isWhole = records.length <= room;
    for (const record of isWhole ? records : records.slice(0, room)) {
      room--;
      cursor?.move(record.next);
      yield record;
    }
    if (isWhole) {
      cursor?.move(next);
    }
    const hasMore = !isWhole || (!isAtEnd && error === undefined);
    if (hasMore && cursor?.offsetOf(next.partition) === startOffset) {
      passedOver.add(next.partition);
    }
  }
  cursor?.prioritize(passedOver);
}

export const isPassing = ({ code, retriable }: MillraceError): boolean =>
  retriable && code !== "OFFSET_OUT_OF_RANGE" && code !== "CORRUPT_MESSAGE";

/** @throws MillraceError `SASL_AUTHENTICATION_FAILED` once a reader's login has ended */
export function assertLoggedIn({ logins }: HttpApiBroker, { credentials: { user } }: Caller): void {
  if (user !== undefined && !logins.isCurrent(user)) {
    throw new MillraceError("SASL_AUTHENTICATION_FAILED", "the login has expired or was revoked");
  }
}

export class TopicReader {
  readonly #broker: HttpApiBroker;
  readonly #shared: SharedReads;
  readonly #request: ReadRequest;
  readonly #start: Cursor | StartPosition;
  readonly #caller: Caller;
  readonly #operation: Operation<undefined, Step> = {
    authorize: { topic: "read" },
    audit: "none",
    quota: "fetch",
    handle: (_broker, _request, call) => this.#step(call),
  };
  #cursor: Cursor | undefined;
  /** The confirmed ends at the start of a page. A stream of events claims no end, and has none. */
  #ends: Promise<Ends> | undefined;

  constructor(broker: HttpApiBroker, shared: SharedReads, request: ReadRequest, caller: Caller) {
    this.#broker = broker;
    this.#shared = shared;
    this.#request = request;
    this.#caller = caller;
    const { start } = request;
    this.#start = start instanceof Cursor ? start : start(broker.runtime.clock.nowMs());
    this.#cursor = start instanceof Cursor ? start : undefined;
  }

  /** False once the client has left, or the broker stops. */
  get isOpen(): boolean {
    return this.#caller.isOpen && !this.#shared.isClosed;
  }

  /**
   * Reads what the leaders have now. The caller moves the cursor with {@link take}.
   * @throws MillraceError a failure that waiting does not cure
   */
  async step(): Promise<Step> {
    return await execute(this.#broker, this.#operation, {
      name: "http.read",
      request: undefined,
      call: createCall(this.#broker, this.#caller),
      encode: (step) => step,
      sizeOf: ({ sizeBytes }) => sizeBytes,
    });
  }

  /** Resolves when a step after `last` is worthwhile, at the latest after `maxMs`. */
  async pause({ cursor, isUpToDate, problem, sizeBytes }: Step, maxMs: number): Promise<void> {
    const { controller, runtime } = this.#broker;
    if (!this.isOpen || (sizeBytes > 0 && !isUpToDate)) {
      return;
    }
    const topic = cursor && controller.image.topicsById.get(cursor.topicId);
    const lacksEnds = this.#request.live === undefined && this.#ends === undefined;
    const places =
      cursor && topic && problem === undefined && !lacksEnds
        ? placesOf(topic, cursor.positions)
        : [];
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#caller.waits.delete(end);
        resolve();
      };
      const timer = runtime.clock.setTimer(places.length === 0 ? POLL_MS : maxMs, end);
      this.#caller.waits.add(end);
      for (const place of places) {
        void this.#shared.wait(place).then(end);
      }
    });
  }

  /**
   * A node with old metadata takes a valid cursor for a stale one, because it asks a former leader
   * or lacks a partition. So that judgement counts only after the controller has confirmed the
   * metadata.
   */
  async #step(call: Call): Promise<Step> {
    try {
      return await this.#attempt(call);
    } catch (error) {
      if (!(error instanceof StaleCursorError)) {
        throw error;
      }
    }
    return (await this.#broker.freshMetadata.confirm())
      ? await this.#attempt(call)
      : this.#emptyStep(
          new MillraceError("LEADER_NOT_AVAILABLE", "this broker cannot reach the controller"),
        );
  }

  async #attempt({ access }: Call): Promise<Step> {
    const topic = await topicNamed(this.#broker, this.#request.topic);
    access.demand([{ type: "topic", name: topic.name }, { topicId: topic.topicId }]);
    assertLoggedIn(this.#broker, this.#caller);
    try {
      this.#cursor ??= await this.#firstCursor(topic);
      this.#cursor = await this.#fit(topic, this.#cursor);
      await this.#askForEnds(topic, this.#cursor);
      return await this.#readAll(topic, this.#cursor);
    } catch (error) {
      if (isMillraceError(error) && isPassing(error)) {
        return this.#emptyStep(error);
      }
      throw error;
    }
  }

  #emptyStep(problem: MillraceError): Step {
    return { cursor: this.#cursor, reads: [], sizeBytes: 0, isUpToDate: false, problem };
  }

  async #readAll(topic: TopicImage, cursor: Cursor): Promise<Step> {
    const read = (place: LeaderPositions): Promise<PartitionRead[]> | PartitionRead[] =>
      place.leader >= 0
        ? this.#shared.read(place, this.#request)
        : place.positions.map((next) => {
            return {
              records: [],
              next,
              isAtEnd: false,
              error: noLeader(topic.name, next.partition),
            };
          });
    const reads = (
      await Promise.all(placesOf(topic, cursor.positions).map(async (place) => await read(place)))
    ).flat();
    const errors = reads.flatMap(({ error, records }) =>
      records.length === 0 && error ? [error] : [],
    );
    const lasting = errors.find((error) => !isPassing(error));
    if (lasting !== undefined) {
      throw lasting.code === "OFFSET_OUT_OF_RANGE"
        ? await this.#stale(topic, cursor, reads)
        : lasting;
    }
    const sizeBytes = reads
      .flatMap(({ records }) => records)
      .reduce((sum, record) => sum + record.sizeBytes, 0);
    const isUpToDate = reads.every(({ isAtEnd }) => isAtEnd) && (await this.#reachEnds(reads));
    const mayBeOutdated = isTopicReplaced(this.#broker.controller.image, topic.topicId);
    return { cursor, reads, sizeBytes, isUpToDate, mayBeOutdated, problem: errors[0] };
  }

  /** The ends come before the read, which could otherwise never reach them on a busy topic. */
  async #askForEnds(topic: TopicImage, cursor: Cursor): Promise<void> {
    if (this.#ends === undefined && this.#request.live !== "sse") {
      this.#ends = this.#shared.ends.find(topic, placesOf(topic, cursor.positions));
      await within(this.#broker.runtime.clock, ENDS_WAIT_MS, this.#ends).catch(() => undefined);
    }
  }

  /**
   * Whether the reads reach the confirmed ends. If not, the next step asks the leaders again, unless the
   * reads only wait for transactions: later ones must not move the ends.
   */
  async #reachEnds(reads: readonly PartitionRead[]): Promise<boolean> {
    const ends = await this.#ends;
    if (ends === undefined) {
      return true;
    }
    const short = reads.filter(
      ({ next }) => next.offset < (ends.get(next.partition) ?? Number.POSITIVE_INFINITY),
    );
    if (short.some(({ isBlocked, next }) => isBlocked !== true || !ends.has(next.partition))) {
      this.#ends = undefined;
    }
    return short.length === 0;
  }

  async #firstCursor(topic: TopicImage): Promise<Cursor> {
    const { partitions } = this.#request;
    const start = this.#start;
    if (start instanceof Cursor) {
      return start;
    }
    const chosen = selection(topic, partitions);
    const positions = await startPositions(start, chosen, (timestamp) =>
      this.#list(topic, chosen, timestamp, mayStartPastTransactions(start)),
    );
    return await new CursorHistory(this.#broker, topic).begin(partitions === undefined, positions);
  }

  async #list(
    topic: TopicImage,
    partitions: readonly number[],
    timestamp: number,
    passesTransactions = false,
  ): Promise<Position[]> {
    const groups = byLeader(
      topic,
      partitions.map((partition) => ({ partition })),
    );
    const lists = Array.from(groups, async ([leader, led]) => {
      if (leader < 0) {
        throw noLeader(topic.name, led[0]?.partition);
      }
      const place = {
        leader,
        topicId: topic.topicId,
        partitions: led.map(({ partition }) => partition),
      };
      return await listAt(this.#broker, place, timestamp, passesTransactions);
    });
    return (await Promise.all(lists)).flat().sort((a, b) => a.partition - b.partition);
  }

  /** Checks the cursor against the topic's history, and adds the topic's new partitions. */
  async #fit(topic: TopicImage, given: Cursor): Promise<Cursor> {
    const history = new CursorHistory(this.#broker, topic);
    if (!history.includes(given)) {
      const earliest = await this.#list(
        topic,
        selection(topic, this.#request.partitions),
        EARLIEST_TIMESTAMP,
      );
      throw new StaleCursorError(
        `the cursor is from another topic, or ${topic.name} was deleted and created again`,
        history.cursorAt(this.#request.partitions === undefined, earliest),
      );
    }
    const { cursor, forks } = await history.check(given, given !== this.#request.start);
    const [fork] = forks;
    if (fork !== undefined) {
      const reason = `the records from offset ${fork.offset} on were lost or replaced`;
      await this.#skipDeleted(topic, cursor);
      throw new StaleCursorError(cannotRead(topic, forks, reason), cursor);
    }
    for (const partition of cursor.isWholeTopic ? selection(topic, undefined) : []) {
      if (!cursor.has(partition)) {
        cursor.move({ partition, offset: 0, epoch: -1 });
      }
    }
    return cursor;
  }

  /** Moves the positions that lie before the start of their log. */
  async #skipDeleted(topic: TopicImage, cursor: Cursor): Promise<void> {
    const offsets = new Map(cursor.positions.map(({ offset, partition }) => [partition, offset]));
    for (const start of await this.#list(topic, [...offsets.keys()], EARLIEST_TIMESTAMP)) {
      if (start.offset > (offsets.get(start.partition) ?? 0)) {
        cursor.move(start);
      }
    }
  }

  async #stale(
    topic: TopicImage,
    cursor: Cursor,
    reads: readonly PartitionRead[],
  ): Promise<StaleCursorError> {
    const stale = reads.filter(({ error }) => error?.code === "OFFSET_OUT_OF_RANGE");
    const earliest = await this.#list(
      topic,
      stale.map(({ next }) => next.partition),
      EARLIEST_TIMESTAMP,
    );
    const valid = new Cursor(cursor.topicId, cursor.isWholeTopic, cursor.witnessed, cursor.stamps);
    valid.mayBeLong = cursor.mayBeLong;
    for (const position of earliest) {
      const { divergesAt = 0 } =
        stale.find(({ next }) => next.partition === position.partition) ?? {};
      valid.move({ ...position, offset: Math.max(position.offset, divergesAt) });
    }
    const lost = stale.map(({ next }) => next);
    return new StaleCursorError(cannotRead(topic, lost, reasonOf(stale[0]?.error)), valid);
  }
}

function cannotRead({ name }: TopicImage, lost: readonly Position[], reason: string): string {
  const others = lost.length > 1 ? ` and ${lost.length - 1} more partitions` : "";
  return `cannot read ${name}-${lost[0]?.partition}${others} (${reason})`;
}

const placesOf = (topic: TopicImage, all: readonly Position[]): LeaderPositions[] =>
  Array.from(byLeader(topic, all), ([leader, positions]) => ({
    leader,
    topicId: topic.topicId,
    positions,
  }));

/** Returns the named partitions, or all of them. */
function selection(topic: TopicImage, named: readonly number[] | undefined): readonly number[] {
  const chosen = named ?? topic.partitions.map((_, partition) => partition);
  if (chosen.length > PARTITIONS_MAX) {
    throw invalid(
      `a reader takes at most ${PARTITIONS_MAX} of the ${topic.partitions.length} partitions: name some, as in partition=0,1,2`,
    );
  }
  assertPartition(topic, chosen.at(-1) ?? 0);
  return chosen;
}

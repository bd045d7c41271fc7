// Reading as server-sent events. Each record is one event, and its id is the cursor behind it.

import { isMillraceError } from "@millrace/protocol";
import type { Clock, HttpResponse } from "@millrace/runtime";
import { eventStream, problemOf } from "../../../http/responses.js";
import { inChunks } from "../reading/chunks.js";
import { type SharedReads, WAIT_MS } from "../reading/shared-reads.js";
import { type Step, type TopicReader, take } from "../reading/topic-reader.js";
import { cursorOf } from "./errors.js";

/** A silent stream gets a comment within 15 seconds, so that proxies keep it open. */
export const KEEP_ALIVE_INTERVAL_MS: number = 15_000 - WAIT_MS;

type Events = (isWanted: () => boolean) => AsyncGenerator<string>;

export class EventStreams {
  readonly #clock: Clock;
  readonly #shared: SharedReads;
  #count = 0;
  /** A stream ends when this number changes. */
  #generation = 0;

  constructor(clock: Clock, shared: SharedReads) {
    this.#clock = clock;
    this.#shared = shared;
  }

  get count(): number {
    return this.#count;
  }

  /** Ends the open streams within a moment. An EventSource then reconnects with its cursor. */
  endAll(): void {
    this.#generation++;
  }

  /**
   * An EventSource gives up after any status but 200, so a passing failure opens the stream too.
   * @throws MillraceError a failure that waiting does not cure
   */
  async open(reader: TopicReader): Promise<HttpResponse> {
    const first = await reader.step();
    // This id lets a reader that started at `now` resume there before its first record.
    return this.respond(idOf(first), this.#events.bind(this, reader, [first]));
  }

  /** Returns a counted stream. Its events must end soon after `isWanted` returns false. */
  respond(start: string, events: Events): HttpResponse {
    return { ...eventStream(start), stream: this.#counted(events) };
  }

  async *#counted(events: Events): AsyncGenerator<string> {
    this.#count++;
    const generation = this.#generation;
    try {
      yield* events(() => generation === this.#generation);
    } catch (error) {
      if (!isMillraceError(error)) {
        throw error;
      }
      // The EventSource reconnects, and then gets the failure as a status.
      yield `event: error\ndata: ${JSON.stringify({ ...problemOf(error), ...cursorOf(error) })}\n\n`;
    } finally {
      this.#count--;
    }
  }

  /** @param opening holds the first step, which must not stay in memory after it is written */
  async *#events(
    reader: TopicReader,
    opening: Step[],
    isWanted: () => boolean,
  ): AsyncGenerator<string> {
    let writtenAtMs = this.#clock.monotonicMs();
    let hasStart = opening[0]?.cursor !== undefined;
    const outdated = outdatedEvents();
    while (reader.isOpen && isWanted()) {
      const step = opening.pop() ?? (await reader.step());
      if (!hasStart && step.cursor !== undefined) {
        hasStart = true;
        yield idOf(step);
      }
      yield* outdated(step);
      yield* this.#write(step);
      if (step.sizeBytes > 0) {
        writtenAtMs = this.#clock.monotonicMs();
      } else if (this.#clock.monotonicMs() - writtenAtMs >= KEEP_ALIVE_INTERVAL_MS) {
        yield `: ${step.problem?.code ?? "waiting"}\n${idOf(step)}`;
        writtenAtMs = this.#clock.monotonicMs();
      }
      await reader.pause(step, WAIT_MS);
    }
  }

  *#write(step: Step): Generator<string> {
    const release = this.#shared.hold(step.sizeBytes);
    try {
      // A long cursor multiplies the size of small records, so a step is written in chunks.
      yield* inChunks(eventsOf(step));
    } finally {
      release();
    }
  }
}

/** Returns a function that gives a stream one event when a switch-over has moved its topic away. */
export function outdatedEvents(): (step: Pick<Step, "mayBeOutdated">) => string[] {
  let hasTold = false;
  return ({ mayBeOutdated = false }) => {
    const isNews = mayBeOutdated && !hasTold;
    hasTold ||= isNews;
    return isNews ? ['event: outdated\ndata: {"mayBeOutdated":true}\n\n'] : [];
  };
}

function* eventsOf(step: Step): Generator<string> {
  for (const { json } of take(step)) {
    yield `id: ${step.cursor}\ndata: `;
    yield* json;
    yield "\n\n";
  }
}

/** Returns an event without data, which only sets the id. */
const idOf = ({ cursor }: Step): string => (cursor === undefined ? "\n" : `id: ${cursor}\n\n`);

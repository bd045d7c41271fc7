// Records that could not be processed go to a topic of their own, whole, with their story in
// headers. The names follow Kafka's for share groups (KIP-1191).

import { describeCauses, describeError } from "@millrace/client-core";
import {
  deadLetterHeaders,
  firstRecordHeader,
  firstRecordIn,
  MillraceError,
  madeFor,
  originalHeaders,
  type RecordHeader,
} from "@millrace/protocol";
import { createTextEncoder } from "@millrace/runtime";
import type { ConsumerRecord } from "../consumer-record.js";
import type { ResultsOutlet, TransactionalReader } from "./results-outlet.js";

/** A record for a dead-letter topic. */
export interface DeadLetter {
  readonly topic: string;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  readonly timestamp: number;
}

/** How a consumer writes. The client that makes the consumer provides it. */
export interface DeadLetterProducer {
  /** Creates the topic if it does not exist, for the records from `sources` that fail in `group`. @throws MillraceError */
  prepare(topic: string, sources: readonly string[], group?: string): Promise<void>;
  /** Resolves when the record is stored. @throws MillraceError */
  send(letter: DeadLetter): Promise<unknown>;
  /** For transactional runs of a group's members. */
  results?(reader: TransactionalReader): Promise<ResultsOutlet>;
}

const cannotWrite = (): Promise<never> =>
  Promise.reject(
    new MillraceError(
      "INVALID_CONFIG_VALUE",
      "this consumer cannot write; make it with new Millrace(...).consumer(), or give it an outlet",
    ),
  );

/** The dead-letter producer of a consumer that was given none. */
export const noOutlet = { prepare: cannotWrite, send: cannotWrite, results: cannotWrite };

export { deadLetterHeaders };

/** Returns the header that the letter or the result of a replay inherits. */
export function ageHeadersOf({ headers, topic }: ConsumerRecord): RecordHeader[] {
  const first = firstRecordIn(headers, topic);
  return first === undefined ? [] : [firstRecordHeader(first)];
}

const encoder = createTextEncoder();
/** Longer messages are cut: the record has to fit beside them. */
const MESSAGE_LENGTH_MAX = 1_000;
const STACK_LENGTH_MAX = 3_000;

/** Returns the stack for a dead letter; undefined if it says no more than the message. */
export function letterStack(error: unknown): string | undefined {
  const stack = stackOf(error);
  if (stack === describeError(error)) {
    return undefined;
  }
  // A long message must leave room for the frames.
  const framesAt = Math.max(0, stack.search(/\n\s+at /));
  const message = stack.slice(0, Math.min(framesAt, MESSAGE_LENGTH_MAX));
  return (message + stack.slice(framesAt)).slice(0, STACK_LENGTH_MAX);
}

export interface Failure {
  readonly error: unknown;
  readonly attempts: number;
  readonly group: string | undefined;
  readonly nowMs: number;
}

export function deadLetter(topic: string, record: ConsumerRecord, failure: Failure): DeadLetter {
  const { error, attempts, group, nowMs } = failure;
  const stack = letterStack(error);
  const story = {
    topic: record.topic,
    partition: record.partition,
    offset: record.offset,
    ...(group === undefined ? {} : { group }),
    attempts,
    message: describeError(error, MESSAGE_LENGTH_MAX),
    ...(stack === undefined ? {} : { stack }),
    failedAt: nowMs,
    recordTimestamp: record.timestamp,
  };
  const added = Object.entries(story).map(([name, value]) => ({
    key: deadLetterHeaders[name as keyof typeof deadLetterHeaders],
    value: encoder.encode(String(value)),
  }));
  return {
    topic,
    key: record.key,
    value: record.value,
    // A record that fails again after it was sent once more has one story, the last.
    headers: [...originalHeaders(record.headers), ...ageHeadersOf(record), ...added].map((header) =>
      madeFor("send", header),
    ),
    timestamp: nowMs,
  };
}

/** The stack frame of the handler's caller, in V8's format. */
const callerFrame =
  /^\s+at (async )?(\S+\.)?(callHandler|#callAround|#countBefore|#handleRecord)\b/;

/** Frames of Node's and Deno's own code. */
const platformFrame = /\((node:internal|ext:\w+)\//;

/**
 * With the stack, where there is one, from the error to the handler: what called the handler helps
 * no reader.
 */
export function stackOf(error: unknown): string {
  try {
    const lines = (error as Partial<Error> | undefined)?.stack?.split("\n");
    const callerAt = lines?.findIndex((line) => callerFrame.test(line)) ?? -1;
    const own = callerAt < 0 ? lines : lines?.slice(0, callerAt);
    const stack = own?.filter((line) => !platformFrame.test(line)).join("\n");
    const causes = describeCauses(error).map((cause) => `caused by ${cause}`);
    return stack === undefined ? describeError(error) : [stack, ...causes].join("\n");
  } catch {
    return describeError(error);
  }
}

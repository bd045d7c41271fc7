// Maps a partition's error to the consumer's reaction, and to a message with the position and the
// remedy. Pure.

import {
  type ErrorName,
  isMillraceError,
  MillraceError,
  type Offset,
  type TopicPartition,
} from "@millrace/protocol";

/** How the user goes on after an error, where that is not plain. */
const ways: Partial<Record<ErrorName, string>> = {
  PARTITION_QUARANTINED:
    "seek() past the corruption to continue, or, if it is on a broker's disk and no other replica is in sync, run millrace log repair there",
};

/** Returns the error that ends the loop at the next position. */
export function errorAt(state: TopicPartition, offset: number, error: unknown): MillraceError {
  const { topic, partition } = state;
  const { code, reason } = asMillraceError(error);
  const way = ways[code];
  const text = `${topic}-${partition}@${offset}: ${reason}`;
  return new MillraceError(code, way === undefined ? text : `${text}; ${way}`, {
    cause: error,
    details: { topic, partition, offset },
  });
}

/** The error that ends the consumer; undefined when the partition may work again. */
export function fatalError(
  state: TopicPartition & { readonly fetchOffset: Offset },
  error: MillraceError,
): MillraceError | undefined {
  return error.retriable || mayPass(error) ? undefined : errorAt(state, state.fetchOffset, error);
}

/** The topic may be gone: its metadata will tell, and end the consumer if it is. */
export function mayPass({ code }: MillraceError): boolean {
  return code === "UNKNOWN_TOPIC_OR_PARTITION" || code === "UNKNOWN_TOPIC_ID";
}

/** Anything that is not Millrace's own error is a defect; it is told, not hidden. */
export function asMillraceError(error: unknown): MillraceError {
  if (isMillraceError(error)) {
    return error;
  }
  const message = error instanceof Error ? error.message : String(error);
  return new MillraceError("UNKNOWN_SERVER_ERROR", message, { cause: error, fatal: true });
}

// Errors as Kafka's clients know them.

import { errorCode, errorName, MillraceError, type WireErrorName } from "@millrace/protocol";
import { cut } from "../../util/cut.js";
import { wireErrorOf } from "../../util/wire-error.js";
import type { Problem } from "./handler.js";

/** A message may quote the request, and must still fit into a string of Kafka's protocol. */
const MESSAGE_LENGTH_MAX = 2_000;

/** Codes of Kafka that the native protocol has no use for. */
export const GROUP_SUBSCRIBED_TO_TOPIC = 86;

/** Codes that only Millrace has, and the nearest of Kafka's: clients treat it the same way. */
const nearest: Partial<Record<WireErrorName, WireErrorName>> = {
  BROKER_OVERLOADED: "REQUEST_TIMED_OUT",
  // Kafka has it, but kafkajs and librdkafka do not try again after it.
  THROTTLING_QUOTA_EXCEEDED: "REQUEST_TIMED_OUT",
  // Every client tries again after it, and knows that nothing was stored.
  RECORD_ID_PENDING: "NOT_ENOUGH_REPLICAS",
  TOO_MANY_RECORD_IDS: "POLICY_VIOLATION",
  STORAGE_FULL: "KAFKA_STORAGE_ERROR",
  PARTITION_QUARANTINED: "KAFKA_STORAGE_ERROR",
  // Here topics are named, and the one of that id was there a moment ago.
  UNKNOWN_TOPIC_ID: "UNKNOWN_TOPIC_OR_PARTITION",
};

/** The code that Kafka's clients get for one of Millrace's. */
export function kafkaCode(code: number): number {
  const other = code === 0 ? undefined : nearest[errorName(code)];
  return other === undefined ? code : errorCode(other);
}

export function problemOf(error: unknown): Problem {
  const { error: name, message } = wireErrorOf(error);
  const code = error instanceof KafkaRefusal ? error.kafkaCode : kafkaCode(errorCode(name));
  return { errorCode: code, errorMessage: cut(message, MESSAGE_LENGTH_MAX) };
}

/** An error whose code only Kafka's protocol has. */
export class KafkaRefusal extends MillraceError {
  readonly kafkaCode: number;

  constructor(code: number, message: string) {
    super("INVALID_REQUEST", message);
    this.kafkaCode = code;
  }
}

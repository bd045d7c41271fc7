// Recognises @platformatic/kafka 1. It mishandles two kinds of Kafka's responses, so it gets others
// that Kafka also sends. It names its software only on its first connection.

import type { RequestOf } from "@millrace/kafka-protocol";
import type { KafkaCall } from "../translation/handler.js";

const FIRST_FETCH_VERSION = 12;

const mayBePlatformatic1 = ({ caller: { facts } }: KafkaCall): boolean =>
  facts.software === "" || facts.software.startsWith("platformatic-kafka 1.");

/** Whether a produce response may name the new leader (KIP-951). That client cannot decode it. */
export const readsLeaderHints = (call: KafkaCall): boolean => !mayBePlatformatic1(call);

/**
 * Whether the client drops aborted records itself. That client delivers them if a response has two
 * aborted transactions of one producer, or lacks the marker. It asks for a session in every fetch.
 */
export const dropsAbortedRecords = (
  { sessionEpoch }: RequestOf<"fetch">,
  call: KafkaCall,
): boolean =>
  !(mayBePlatformatic1(call) && call.version >= FIRST_FETCH_VERSION && sessionEpoch === 0);

// How the consumers of a client write their dead letters. Every record that a consumer can read
// must fit: a large one is compressed, and if that is not enough the topic's limit is raised.

import { type Admin, declareTopicRole } from "@millrace/client-admin";
import type { DeadLetter, DeadLetterProducer } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { withIdleTimeouts } from "@millrace/client-core";
import type { AroundSend } from "@millrace/client-producer";
import { loadResults, type Producer, type ProducerOptions } from "@millrace/client-producer";
import {
  type ErrorName,
  isMillraceError,
  LETTER_STORY_BYTES,
  letterTopicConfig,
  MAX_MESSAGE_BYTES_DEFAULT,
  MillraceError,
  RecordBatchBuilder,
  reasonOf,
} from "@millrace/protocol";

const LIMIT = "max.message.bytes";
/** The time for one attempt. A consumer tries again by itself, and logs why it has to. */
const ATTEMPT_MS = 10_000;

const tooLarge: readonly ErrorName[] = [
  "RECORD_TOO_LARGE",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
];

const hasCode = (error: unknown, ...codes: readonly ErrorName[]): boolean =>
  isMillraceError(error) && codes.includes(error.code);

interface Clients {
  admin(): Admin;
  producer(options: ProducerOptions): Producer;
  readonly cluster: ClusterClient;
  readonly aroundSend?: AroundSend | undefined;
}

interface Reader {
  readonly sources: readonly string[];
  readonly group: string;
}

export function createOutlet(client: Clients): DeadLetterProducer {
  let quick: Producer | undefined;
  let largeLetterProducer: Producer | undefined;
  const write = (letter: DeadLetter): Promise<unknown> => {
    if (RecordBatchBuilder.estimateBytes(letter) > MAX_MESSAGE_BYTES_DEFAULT) {
      // Compressing a large letter may take longer than `ATTEMPT_MS`, every time.
      largeLetterProducer ??= client.producer({ compressToFit: true });
      return largeLetterProducer.send(letter);
    }
    quick ??= client.producer(
      withIdleTimeouts({
        requestTimeoutMs: ATTEMPT_MS / 2,
        deliveryTimeoutMs: ATTEMPT_MS,
        compressToFit: true,
      }),
    );
    return quick.send(letter);
  };
  /** A dead-letter topic that is deleted meanwhile is created again for the same reader. */
  const readers = new Map<string, Reader>();
  return {
    prepare(topic, sources, group = "") {
      readers.set(topic, { sources, group });
      return prepareTopic(client, topic, { sources, group });
    },
    async send(given) {
      // With the time of a wrong clock, the letter would be refused, or deleted as old.
      const { brokerClock } = client.cluster;
      if (brokerClock?.isStale === true) {
        await brokerClock.renew();
      }
      const timestamp = brokerClock?.timestampFor(given.timestamp);
      const letter = { ...given, timestamp: timestamp ?? given.timestamp };
      try {
        return await write(letter);
      } catch (error) {
        if (hasCode(error, ...tooLarge)) {
          await raiseLimit(client, letter);
        } else if (hasCode(error, "UNKNOWN_TOPIC_OR_PARTITION")) {
          const reader = readers.get(letter.topic) ?? { sources: [], group: "" };
          await prepareTopic(client, letter.topic, reader);
        } else {
          throw error;
        }
        return write(letter);
      }
    },
    results: (reader) => loadResults(client.cluster, reader, client.aroundSend),
  };
}

/** A topic that its reader reads too has other records than letters, which the role would hold. */
async function prepareTopic(client: Clients, topic: string, reader: Reader): Promise<void> {
  const { group: owner, sources } = reader;
  const isCreated = await createTopic(client, topic, sources);
  if (!sources.includes(topic)) {
    await declareTopicRole(client.cluster, { topic, role: "letters", owner, isCreated });
  }
}

/** Resolves to false if the topic exists. */
async function createTopic(
  client: Clients,
  topic: string,
  sources: readonly string[],
): Promise<boolean> {
  const { cluster } = client;
  const found = await cluster.retry(
    () => Promise.all(sources.map((source) => cluster.metadata.topic(source))),
    { timeoutMs: ATTEMPT_MS, isIdleTimeout: true },
  );
  const limits = found.map(({ maxMessageBytes }) => maxMessageBytes);
  const admin = client.admin();
  const config = letterTopicConfig(limits);
  try {
    await admin.createTopic(topic, { config });
    return true;
  } catch (error) {
    // An existing topic may have any limit, because `raiseLimit` adjusts it.
    if (hasCode(error, "TOPIC_ALREADY_EXISTS")) {
      return false;
    }
    // A user that may not create the topic can still write to an existing one.
    if (!hasCode(error, "TOPIC_AUTHORIZATION_FAILED")) {
      throw error;
    }
    await admin.describeTopic(topic).catch(() => Promise.reject(error));
    return false;
  }
}

/** @throws MillraceError `RECORD_TOO_LARGE`, which names the limit for an operator to set */
async function raiseLimit(client: Clients, letter: DeadLetter): Promise<void> {
  const { topic } = letter;
  const { metadata, runtime } = client.cluster;
  const bytes = RecordBatchBuilder.estimateBytes(letter) + LETTER_STORY_BYTES;
  await metadata.refresh([topic]);
  if ((await metadata.topic(topic)).maxMessageBytes >= bytes) {
    return;
  }
  try {
    await client
      .admin()
      .alterConfig({ topic }, { set: { [LIMIT]: bytes } }, { timeoutMs: ATTEMPT_MS });
  } catch (cause) {
    throw new MillraceError(
      "RECORD_TOO_LARGE",
      `a dead letter does not fit into ${topic}; set the topic's ${LIMIT} to ${bytes}, which this client cannot do (${reasonOf(cause)})`,
      { cause, details: { topic, maxMessageBytes: bytes } },
    );
  }
  runtime.logger.warn(
    { topic, bytes },
    `raised ${LIMIT} of the dead-letter topic for a large record`,
  );
}

// Compares dead letters with their source topic, and the rights of their writers with their claims.

import {
  AbortSource,
  base64Of,
  type ClusterClient,
  linkSignals,
  throwIfAborted,
  underSignal,
} from "@millrace/client-core";
import { MillraceError, type RequestOf, type TokenRight } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { confirmedEnds } from "../confirmed-ends.js";
import { Consumer } from "../consumer.js";
import type { ConsumerRecord } from "../consumer-record.js";
import { originalHeaders } from "../processing/dead-letters.js";
import type { FailedRecord } from "./failed-record.js";

export interface Source {
  readonly client: ClusterClient;
  readonly topic: string;
  readonly signal: AbortSignalLike | undefined;
}

/** Reading through a smaller gap between two letters costs less than a new fetch. */
const GAP_MAX = 10_000;

const textOf = (bytes: Uint8Array | null): string | null => bytes && base64Of(bytes);

function contentOf(record: ConsumerRecord): string {
  const headers = originalHeaders(record).map(({ key, value }) => [key, textOf(value)]);
  return JSON.stringify([textOf(record.key), textOf(record.value), headers]);
}

/** Yields the records up to the end. @throws MillraceError `REQUEST_TIMED_OUT` if they stop coming */
async function* recordsOf(
  consumer: Consumer,
  { client, signal, topic }: Source,
): AsyncGenerator<ConsumerRecord> {
  const silence = new AbortSource();
  const linked = linkSignals([signal, silence.signal]);
  const watch = () =>
    client.runtime.clock.setTimer(client.requestTimeoutMs, () => silence.abort("timeout"));
  let timer = watch();
  try {
    for await (const batch of consumer.batches({ until: "end", signal: linked.signal })) {
      timer.cancel();
      yield* batch;
      timer = watch();
    }
  } finally {
    timer.cancel();
    linked.unlink();
  }
  throwIfAborted(signal);
  if (silence.signal.aborted) {
    const message = `cannot compare the dead letters with ${topic}, which does not answer; try again later`;
    throw new MillraceError("REQUEST_TIMED_OUT", message);
  }
}

/** Returns the letters for whose key the topic's latest record has another value. */
export async function findOutdated(
  source: Source,
  letters: readonly FailedRecord[],
): Promise<FailedRecord[]> {
  const { client, topic } = source;
  const keys = new Set(letters.map(({ record }) => textOf(record.key)));
  const latest = new Map<string | null, ConsumerRecord>();
  await using consumer = new Consumer({
    client,
    topics: topic,
    from: "earliest",
    onExpired: "deliver",
  });
  for await (const record of recordsOf(consumer, source)) {
    const key = textOf(record.key);
    const known = latest.get(key) ?? record;
    // A key moves when partitions are added. Between partitions the later timestamp wins.
    if (
      keys.has(key) &&
      (known.partition === record.partition || known.timestamp <= record.timestamp)
    ) {
      latest.set(key, record.copy());
    }
  }
  return letters.filter(({ record }) => {
    const { value } = latest.get(textOf(record.key)) ?? record;
    return textOf(value) !== textOf(record.value);
  });
}

/** Returns the letters whose key, value and headers the topic holds at the offset that they claim. */
export async function findGenuine(
  source: Source,
  letters: readonly FailedRecord[],
): Promise<FailedRecord[]> {
  const { client, signal, topic } = source;
  const genuine: FailedRecord[] = [];
  for (const { partition } of (await client.metadata.topic(topic, { signal })).partitions) {
    // The last claim has the lowest offset.
    const claims = letters
      .flatMap((letter) =>
        letter.origin?.partition === partition ? { letter, offset: letter.origin.offset } : [],
      )
      .filter(({ offset }) => Number.isSafeInteger(offset) && offset >= 0)
      .sort((one, other) => other.offset - one.offset);
    for (let first = claims.at(-1); first !== undefined; first = claims.at(-1)) {
      genuine.push(...(await checkClaims(source, { partition, offset: first.offset }, claims)));
    }
  }
  return genuine;
}

/** Reads from `start` to the next large gap, and removes the claims that this settles. */
async function checkClaims(
  source: Source,
  start: { readonly partition: number; readonly offset: number },
  claims: { readonly letter: FailedRecord; readonly offset: number }[],
): Promise<FailedRecord[]> {
  const { client, topic } = source;
  const partitions = [{ topic, ...start }];
  await using consumer = new Consumer({
    client,
    partitions,
    onExpired: "deliver",
    onReplay: "deliver",
  });
  const genuine: FailedRecord[] = [];
  const [end] = await underSignal(confirmedEnds(consumer), source.signal);
  for await (const record of start.offset < (end?.offset ?? 0) ? recordsOf(consumer, source) : []) {
    let claim = claims.at(-1);
    for (; claim !== undefined && claim.offset <= record.offset; claim = claims.at(-1)) {
      claims.pop();
      if (claim.offset === record.offset && contentOf(claim.letter.record) === contentOf(record)) {
        genuine.push(claim.letter);
      }
    }
    if (claim === undefined || claim.offset > record.offset + GAP_MAX) {
      return genuine;
    }
  }
  claims.length = 0;
  return genuine;
}

type Right = Omit<RequestOf<"checkAccess">, "principal">;

function covers(
  { name, operation, patternType, resourceType }: TokenRight,
  wanted: Right,
): boolean {
  const fitsName =
    patternType === "prefixed"
      ? wanted.name.startsWith(name)
      : name === wanted.name || name === "*";
  return (
    ["all", wanted.operation].includes(operation === "writeKeys" ? "write" : operation) &&
    (resourceType === "everything" || (resourceType === wanted.resourceType && fitsName))
  );
}

/**
 * Whether every writer of the dead-letter topic may read the group and the source. Such a user can
 * move the group back anyway, so a replay for that group gives them no new power.
 */
export async function mayWritersRepeat(
  { client, signal, topic }: Source,
  deadLetterTopic: string,
  group: string,
): Promise<boolean> {
  const { rules } = (await client.request("any", "describeAcls", {}, { signal })).body;
  const { tokens } = (await client.request("any", "describeTokens", {}, { signal })).body;
  const users = [...new Set(rules.map(({ principal }) => principal))].map((owner) => ({
    owner,
    rights: null,
  }));
  // A token may have fewer rights than its owner.
  for (const { owner: principal, rights } of [
    ...users,
    ...tokens.filter((token) => token.rights !== null),
  ]) {
    const may = async (wanted: Right): Promise<boolean> =>
      rights?.some((right) => covers(right, wanted)) !== false &&
      (await client.request("any", "checkAccess", { ...wanted, principal }, { signal })).body
        .isAllowed;
    const mayRepeat = async (): Promise<boolean> =>
      (await may({ operation: "read", resourceType: "group", name: group })) &&
      (await may({ operation: "read", resourceType: "topic", name: topic }));
    if (
      (await may({ operation: "write", resourceType: "topic", name: deadLetterTopic })) &&
      !(await mayRepeat())
    ) {
      return false;
    }
  }
  return true;
}

// Tells whether a letter meets a request's filter. Pure.

import type { RequestOf } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";
import { sameBytes } from "../../../util/same-bytes.js";
import type { StoredLetter } from "./letter-topic.js";

export type LetterFilter = RequestOf<"listLetters">["filter"];

type Test = (letter: StoredLetter) => boolean;

const decoder = createTextDecoder();

function hasText(wanted: string): Test {
  const has = (text = ""): boolean => text.toLowerCase().includes(wanted);
  return ({ cause, jobId, key, value }) =>
    has(cause) || has(jobId) || [key, value].some((it) => it !== null && has(decoder.decode(it)));
}

/** @param startedAt the time from which ages count */
export function matcherOf(filter: LetterFilter, startedAt: number): Test {
  const { cause, group, key, kind, olderThanMs, sinceMs, source, text } = filter;
  const jobIds = filter.jobIds && new Set<string | undefined>(filter.jobIds);
  // After a loss, another letter can have the offset of one that was listed.
  const places =
    filter.places &&
    new Set(filter.places.map((it) => `${it.partition}@${it.offset} ${it.timestamp}`));
  const tests: (Test | false)[] = [
    group !== undefined && ((it) => it.group === group),
    source !== undefined && ((it) => it.origin?.topic === source),
    key !== undefined && ((it) => it.key !== null && sameBytes(it.key, key)),
    sinceMs !== undefined && ((it) => it.failedAtMs >= sinceMs),
    !!olderThanMs && ((it) => it.failedAtMs <= startedAt - olderThanMs),
    jobIds !== undefined && ((it) => jobIds.has(it.jobId)),
    places !== undefined && ((it) => places.has(`${it.name} ${it.timestamp}`)),
    kind !== undefined && ((it) => it.kind === kind),
    cause !== undefined && ((it) => it.cause.includes(cause) || it.kind.includes(cause)),
    text !== undefined && hasText(text.toLowerCase()),
  ];
  const given = tests.filter((test) => test !== false);
  return (letter) => given.every((test) => test(letter));
}

// The ids of jobs whose senders chose none. Neither kind enters the index of record ids.
//
//   job-PARTITION-OFFSET-STAMP   a job that went straight to its topic
//   job-PARTITION-TOKEN          a delayed job, by the delay log's partition and its envelope's token
//
// Offsets recur after a restore and in every other topic. The stamp therefore holds the record's
// timestamp and a hash of the topic's name. A delayed job has no offset when it is sent, so its id
// travels with it in a header.

import { createTextEncoder } from "@millrace/runtime";
import { murmur2 } from "../bytes/murmur2.js";
import type { Offset, TimestampMs } from "../ids.js";
import type { DelayedId } from "./delayed-id.js";

/** The record of a job. With the timestamp, it is the same record in every copy of the topic. */
export interface JobRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  readonly timestamp: TimestampMs;
}

const HASH_DIGITS = 5;
const encoder = createTextEncoder();

/** Jobs come in batches with one topic and few timestamps, so the last stamp is kept. */
let last = { topic: "", hash: "", timestamp: 0, stamp: "" };

const hashOf = (topic: string): string =>
  ((murmur2(encoder.encode(topic)) >>> 0) % 36 ** HASH_DIGITS)
    .toString(36)
    .padStart(HASH_DIGITS, "0");

function stampOf(topic: string, timestamp: TimestampMs): string {
  if (topic !== last.topic || timestamp !== last.timestamp) {
    const hash = topic === last.topic && last.hash !== "" ? last.hash : hashOf(topic);
    // A record without a timestamp has -1.
    last = { topic, hash, timestamp, stamp: (timestamp + 1).toString(36) + hash };
  }
  return last.stamp;
}

export const jobIdAt = ({ offset, partition, timestamp, topic }: JobRecord): string =>
  `job-${partition}-${offset}-${stampOf(topic, timestamp)}`;

/** Returns undefined unless `jobIdAt` gives this id to a record of this topic. */
export function parseJobRecord(topic: string, jobId: string): JobRecord | undefined {
  const [, partition, offset, time] =
    /^job-(\d{1,9})-(\d{1,15})-([\da-z]{1,11})[\da-z]{5}$/.exec(jobId) ?? [];
  if (time === undefined) {
    return undefined;
  }
  const timestamp = Number.parseInt(time, 36) - 1;
  const record = { topic, partition: Number(partition), offset: Number(offset), timestamp };
  return Number.isSafeInteger(timestamp) && jobIdAt(record) === jobId ? record : undefined;
}

export const delayedJobId = ({ partition, token }: Omit<DelayedId, "offset">): string =>
  `job-${partition}-${token}`;

/** Returns the id for the delay log's requests, which find such a job by its token alone. */
export function parseDelayedJobId(jobId: string): DelayedId | undefined {
  const [, partition, token] = /^job-(\d{1,4})-([\da-f]{16})$/.exec(jobId) ?? [];
  return token === undefined ? undefined : { partition: Number(partition), offset: 0, token };
}

/** Returns the text of a `JOB_TOKEN_HEADER` if it is a delayed job's id. Any client can write that header. */
export const asJobToken = (text: string | null | undefined): string | undefined =>
  text && parseDelayedJobId(text) ? text : undefined;

export const resultsTopicOf = (queue: string): string => `${queue}-results`;

export const stepsTopicOf = (queue: string): string => `${queue}-steps`;

export const deadLetterTopicOf = (queue: string): string => `${queue}-dead`;

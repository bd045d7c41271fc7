// The names of a queue's steps (ADR 73). A run is a job together with its retries, and the key of its steps.
//
//   job-…          a generated id
//   job-….HASH     a job with an id of its own, by its token or its first record, and a hash of that id
//
// A reused id thus begins a new run, and so does a job that has only inherited another's headers.

import { createTextEncoder } from "@millrace/runtime";
import { murmur2 } from "../bytes/murmur2.js";
import { JOB_PREVIEW_BYTES } from "../messages/queues/queue-control.js";
import { asJobToken, type JobRecord, jobIdAt, parseJobRecord } from "./job-id.js";

export const STEP_VERSION = 1;
/** A worker that passed over a record of the type `forget` would answer calls with the forgotten outcomes. */
const FORGET_VERSION = 2;

export const stepVersionOf = (type: string): number =>
  type === "forget" ? FORGET_VERSION : STEP_VERSION;

export const isStepVersion = (version: unknown): boolean =>
  version === STEP_VERSION || version === FORGET_VERSION;

const encoder = createTextEncoder();

export const wakesQueueOf = (queue: string): string => `${queue}-wakes`;

/** Wake jobs take turns by a hash of their job's key. A look-up gives only a key's start, so only that counts. */
export const wakeKeyOf = (key: Uint8Array | null | undefined): string | null =>
  key ? (murmur2(key.subarray(0, JOB_PREVIEW_BYTES)) >>> 0).toString(36) : null;

export interface RunOrigin {
  readonly topic: string;
  /** The id that a broker has checked. */
  readonly jobId: string;
  /** The token of a job that was delayed. */
  readonly token: string | undefined;
  /** The record that a retry names as its first, or else the job's own. A delayed job has none. */
  readonly first: JobRecord | undefined;
}

export function runIdOf({ first, jobId, token, topic }: RunOrigin): string {
  if (asJobToken(jobId) !== undefined || parseJobRecord(topic, jobId) !== undefined) {
    return jobId;
  }
  const hash = (murmur2(encoder.encode(jobId)) >>> 0).toString(36);
  return `${token ?? (first && jobIdAt(first))}.${hash}`;
}

/** Returns the generated id with which a run's name begins. */
export const originOfRun = (runId: string): string => runId.replace(/\..*/, "");

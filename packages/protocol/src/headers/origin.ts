// The origin of a record is the same whenever that record comes again, and differs for any other of its topic.
// The identity in `once`, the send ids of children and the ids of steps all follow from it (ADR 70).
//
//   TOPIC:ID                       a send id
//   TOPIC:ROOT~HASH-INDEX          that of a child: its first ancestor's origin, and a hash of its parent's call
//   PARTITION/OFFSET/TIMESTAMP     any other record, or the first one of a replay

import type { RecordHeader } from "../record-batch/record.js";
import { firstRecordIn } from "./first-record.js";
import type { JobRecord } from "./job-id.js";
import { sendIdIn, sendIdText } from "./send-id.js";

type Origin = JobRecord & { readonly headers: readonly RecordHeader[] };

/** Ends the send id of a child that has its parent's key. It is no part of the origin. */
const INHERITED_KEY = "+";

/** Stored rows of `once` depend on this text, so it never changes. */
export function originOf(record: Origin): string {
  const { headers, topic } = record;
  const sendId = sendIdIn(headers, topic);
  if (sendId !== undefined) {
    return hasInheritedKey(record) ? sendId.slice(0, -INHERITED_KEY.length) : sendId;
  }
  const { offset, partition, timestamp } = firstRecordIn(headers, topic) ?? record;
  return `${partition}/${offset}/${timestamp}`;
}

export const hasInheritedKey = ({ headers, topic }: Origin): boolean =>
  /~\w+-\d+\+$/.test(sendIdIn(headers, topic) ?? "");

/** Returns the id for a job's row in an outbox. Its version, 8, gives the job's steps ids that outlast a restore. */
export const asJobRowId = (uuid: string): string => `${uuid.slice(0, 14)}8${uuid.slice(15)}`;

/** Returns the start of the ids of a job's steps. Any other job's steps go by its run, as in earlier releases. */
export const stepIdPrefixOf = (origin: string, runId: string): string =>
  /^\w+:([\da-f]{8}-[\da-f]{4}-8.+)/.exec(origin)?.[1] ?? runId;

/** Returns FNV-1a with 64 bits over the code points, in base 36. */
function longHash(text: string): string {
  let hash = 0xcbf29ce484222325n;
  for (const character of text) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(character.codePointAt(0) ?? 0)) * 0x100000001b3n);
  }
  return hash.toString(36);
}

/** Returns a function that gives the send id of each child of one call. */
export function childSendIds(
  parent: { readonly topic: string; readonly origin: string; readonly call: string },
  { inheritsKey, topic }: { readonly topic: string; readonly inheritsKey: boolean },
): (index: number) => string {
  const root = parent.origin.replace(/^\w+:|~.*/g, "");
  const hash = longHash(JSON.stringify([parent.topic, parent.origin, parent.call]));
  return (index) =>
    sendIdText(topic, `${root}~${hash}-${index}${inheritsKey ? INHERITED_KEY : ""}`);
}

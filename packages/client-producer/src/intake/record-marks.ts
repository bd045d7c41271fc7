// The SDK adds marks to a record's headers. They must not make a record too large that fits without them.

import type { TopicMetadata } from "@millrace/client-core";
import type { MillraceError } from "@millrace/protocol";
import {
  formatIdMark,
  hasCopiedAppendId,
  isAppendHeader,
  RECORD_MARK_HEADER,
} from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";
import { sizeProblem } from "../batches/record-size.js";
import type { TakenRecord } from "./taken-record.js";

type Header = NonNullable<TakenRecord["headers"]>[number];

const decoder = createTextDecoder();

/** Drops the marks if the record needs their room. Returns the error if the topic still refuses it. */
export function makeFit(
  record: TakenRecord,
  topic: Pick<TopicMetadata, "maxMessageBytes" | "name">,
  mayCompress: boolean,
): MillraceError | undefined {
  const unmarked = { ...record, headers: record.headers && [...record.headers] };
  const needsRoom =
    dropMarks(unmarked) &&
    sizeProblem(record, topic, false) !== undefined &&
    sizeProblem(unmarked, topic, false) === undefined;
  if (needsRoom) {
    dropMarks(record);
  }
  return sizeProblem(record, topic, mayCompress);
}

/**
 * Removes the mark of a record's id, and an inherited append id. Returns false if it has neither.
 * A Kafka client's copy of a record without the mark counts as a duplicate.
 */
export function dropMarks({ headers = [], recordId }: TakenRecord): boolean {
  const mark = recordId === undefined ? undefined : formatIdMark(recordId, { rule: "once" });
  const isCopy = hasCopiedAppendId(headers);
  const kept = headers.filter((header) =>
    isAppendHeader(header) ? !isCopy : !(header.key === RECORD_MARK_HEADER && isText(header, mark)),
  );
  if (kept.length === headers.length) {
    return false;
  }
  // A taken record has a list of its own.
  (headers as Header[]).splice(0, headers.length, ...kept);
  return true;
}

/** A transaction holds its headers as bytes. */
const isText = ({ value }: Header, text: string | undefined): boolean =>
  value !== null && (typeof value === "string" ? value : decoder.decode(value)) === text;

// The right to append to one key.

import { MillraceError, type TopicId } from "@millrace/protocol";
import { sameBytes } from "../util/same-bytes.js";
import type { Access } from "./access.js";

/** @throws MillraceError `TOPIC_AUTHORIZATION_FAILED` */
export function demandWritableKey(access: Access, topicId: TopicId, key: Uint8Array): void {
  const forbidden = access.topicProblem(topicId);
  if (forbidden !== undefined) {
    throw forbidden;
  }
  const isAllowed = access
    .keyPrefixes(topicId)
    ?.some((prefix) => sameBytes(prefix, key.subarray(0, prefix.length)));
  if (isAllowed === false) {
    throw new MillraceError(
      "TOPIC_AUTHORIZATION_FAILED",
      "the key lacks a prefix that this token allows",
    );
  }
}

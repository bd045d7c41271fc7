// The checks before a request changes a waiting record or a schedule.

import type { MetadataImage } from "@millrace/controller";
import { readOnlyReason } from "@millrace/controller";
import { MillraceError, type TopicId } from "@millrace/protocol";
import type { Access } from "../../../security/access.js";
import type { Entry } from "./entry.js";

/** @throws MillraceError if the caller may not change the entry */
export type Authorize = (entry: Pick<Entry, "key" | "topicId">) => void;

/** A change needs the permission that the send needed. */
export function asWriter(access: Access): Authorize {
  return ({ key, topicId }) => {
    const forbidden = access.topicProblem(topicId, "write");
    if (forbidden?.code === "UNKNOWN_TOPIC_ID") {
      const message = "the id belongs to a topic that this user may not write";
      throw new MillraceError("TOPIC_AUTHORIZATION_FAILED", message);
    }
    if (forbidden !== undefined) {
      throw forbidden;
    }
    demandKey(access, topicId, key);
  };
}

/** @throws MillraceError `POLICY_VIOLATION` */
export function demandWritable(image: MetadataImage, topicId: TopicId): void {
  const readOnly = readOnlyReason(image, topicId);
  if (readOnly !== undefined) {
    throw new MillraceError("POLICY_VIOLATION", readOnly);
  }
}

/** Whether the caller's token allows the key. */
export const mayUseKey = (access: Access, topicId: TopicId, key: Uint8Array | null): boolean =>
  access
    .keyPrefixes(topicId)
    ?.some((prefix) => key !== null && prefix.every((byte, at) => key[at] === byte)) ?? true;

/** @throws MillraceError `TOPIC_AUTHORIZATION_FAILED` if the caller's token excludes the key */
export function demandKey(access: Access, topicId: TopicId, key: Uint8Array | null): void {
  if (!mayUseKey(access, topicId, key)) {
    const message = "the key of a delayed record lacks a prefix that this token allows";
    throw new MillraceError("TOPIC_AUTHORIZATION_FAILED", message);
  }
}

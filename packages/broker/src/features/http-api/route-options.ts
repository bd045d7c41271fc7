// The options that the routes under /v1 share.

import { MAX_MESSAGE_BYTES_DEFAULT, MillraceError } from "@millrace/protocol";
import type { RouteRequest } from "../../http/route.js";
import { type Authorization, topicResource } from "../../requests/authorization.js";
import { apiErrorResponse } from "./responses/errors.js";
import type { HttpApiBroker } from "./services.js";

export const TOPIC_PATH = "/v1/topics/:topic";

export const common = {
  encodeError: apiErrorResponse,
  // Writers choose the bytes of these responses, so a browser must never run them as a page.
  headers: {
    // A proxy that compresses a response holds its events back, and changes its ETag.
    "cache-control": "private, no-store, no-transform",
    "content-security-policy": "sandbox; default-src 'none'",
    "cross-origin-resource-policy": "same-origin",
    "x-content-type-options": "nosniff",
  },
} as const;

export const onTopic = (
  operation: "read" | "write",
): Authorization<{ readonly topic: string }> => ({
  topic: operation,
  whole: ({ topic }) => [topicResource(topic)],
});

export const topicOf = ({ params }: RouteRequest): string => params["topic"] ?? "";

export function maxBodyBytes({ partitions }: HttpApiBroker, request: RouteRequest): number {
  return Number(
    partitions.configEntries(topicOf(request))["max.message.bytes"] ?? MAX_MESSAGE_BYTES_DEFAULT,
  );
}

/** Counts a long poll as a connection. @throws MillraceError `BROKER_OVERLOADED` */
export function admitted<Read extends { readonly live: string | undefined }>(
  { http }: RouteRequest,
  read: Read,
): Read {
  if (read.live === "long-poll" && http.countAsConnection?.() === false) {
    throw new MillraceError(
      "BROKER_OVERLOADED",
      "the broker has reached its connections.max, or its limit of open files or memory; its log says which",
    );
  }
  return read;
}

// The routes under /v1. Each is an operation of the request pipeline.

import { MAX_MESSAGE_BYTES_DEFAULT, MillraceError } from "@millrace/protocol";
import { json } from "../../http/responses.js";
import { operationRoute, type Route, type RouteRequest } from "../../http/route.js";
import { topicText } from "../../requests/audit-texts.js";
import { type Authorization, topicResource } from "../../requests/authorization.js";
import type { JsonEncoding } from "../registry/shared.js";
import { apiErrorResponse, sendResponse } from "./errors.js";
import type { EventStreams } from "./event-streams.js";
import { LINK_SECONDS_DEFAULT, LINK_SECONDS_MAX, openApi } from "./openapi.js";
import { page } from "./pages.js";
import { numberIn, refuseUnknown } from "./parameters.js";
import { decodeRead, type ReadRequest } from "./read-request.js";
import { RecordSender } from "./record-sender.js";
import { decodeSend, type SendRequest } from "./send-request.js";
import type { HttpApiBroker } from "./services.js";
import type { SharedReads } from "./shared-reads.js";
import { createLink, userOfLink } from "./signed-links.js";
import { topicNamed } from "./topic.js";
import { TopicReader } from "./topic-reader.js";

interface LinkRequest {
  readonly topic: string;
  readonly lifetimeMs: number;
}

interface Parts {
  readonly encoding: JsonEncoding;
  readonly shared: SharedReads;
  readonly streams: EventStreams;
}

const TOPIC_PATH = "/v1/topics/:topic";

const common = {
  encodeError: apiErrorResponse,
  // Writers choose the bytes of these responses, so a browser must never run them as a page.
  headers: {
    "cache-control": "private, no-store",
    "content-security-policy": "sandbox; default-src 'none'",
    "cross-origin-resource-policy": "same-origin",
    "x-content-type-options": "nosniff",
  },
} as const;

const onTopic = (operation: "read" | "write"): Authorization<{ readonly topic: string }> => ({
  topic: operation,
  whole: ({ topic }) => [topicResource(topic)],
});

const topicOf = ({ params }: RouteRequest): string => params["topic"] ?? "";

function maxBodyBytes({ partitions }: HttpApiBroker, request: RouteRequest): number {
  return Number(
    partitions.configEntries(topicOf(request))["max.message.bytes"] ?? MAX_MESSAGE_BYTES_DEFAULT,
  );
}

export function httpApiRoutes(
  broker: HttpApiBroker,
  { encoding, shared, streams }: Parts,
): Route[] {
  const sender = new RecordSender(broker, encoding);
  return [
    operationRoute({
      ...common,
      method: "POST",
      path: TOPIC_PATH,
      name: "http.send",
      maxBodyBytes: (request) => maxBodyBytes(broker, request),
      decode: decodeSend,
      operation: {
        authorize: onTopic("write"),
        audit: "none",
        quota: "produce",
        handle: (_, request: SendRequest, call) => sender.send(request, call),
      },
      encode: sendResponse,
    }),
    operationRoute({
      ...common,
      method: "GET",
      path: TOPIC_PATH,
      name: "http.read",
      refusesPublicHosts: true,
      loginFromUrl(request) {
        const link = request.query.get("link");
        return link === undefined ? undefined : () => userOfLink(broker, link, topicOf(request));
      },
      decode(request) {
        const read = decodeRead(request);
        if (read.live === "long-poll" && request.http.countAsConnection?.() === false) {
          throw new MillraceError(
            "BROKER_OVERLOADED",
            "the broker has connections.max connections",
          );
        }
        return read;
      },
      operation: {
        authorize: onTopic("read"),
        audit: "none",
        // Each step of the reader counts against the quota for fetches.
        quota: "exempt",
        handle(_, request: ReadRequest, { caller }) {
          const reader = new TopicReader(broker, shared, request, caller);
          return request.live === "sse"
            ? streams.open(reader)
            : page(reader, request, broker.runtime.clock);
        },
      },
      encode: (response) => response,
    }),
    operationRoute({
      ...common,
      method: "POST",
      path: `${TOPIC_PATH}/links`,
      name: "http.createLink",
      decode(request): LinkRequest {
        refuseUnknown(request.query, ["seconds"]);
        const seconds =
          numberIn(request.query, "seconds", 1, LINK_SECONDS_MAX) ?? LINK_SECONDS_DEFAULT;
        return { topic: topicOf(request), lifetimeMs: seconds * 1_000 };
      },
      operation: {
        authorize: onTopic("read"),
        audit: ({ topic }) => [topicText(topic)],
        quota: "time",
        async handle(_, request: LinkRequest, { caller }) {
          await topicNamed(broker, request.topic);
          return createLink(broker, caller.credentials.user, request);
        },
      },
      encode: (link) => json(200, link),
    }),
    {
      method: "GET",
      path: "/v1/openapi.json",
      access: "public",
      respond: () => json(200, openApi()),
    },
  ];
}

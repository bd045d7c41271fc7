// The routes under /v1. Each is an operation of the request pipeline.

import { MillraceError } from "@millrace/protocol";
import { json } from "../../http/responses.js";
import { operationRoute, type Route } from "../../http/route.js";
import type { JsonEncoding } from "../registry/shared.js";
import { sendResponse } from "./errors.js";
import type { EventStreams } from "./event-streams.js";
import { linkRoute, loginByLink } from "./links.js";
import { openApi } from "./openapi.js";
import { page } from "./pages.js";
import { decodeRead, type ReadRequest } from "./read-request.js";
import { RecordSender } from "./record-sender.js";
import { common, maxBodyBytes, onTopic, TOPIC_PATH } from "./route-options.js";
import { decodeSend, type SendRequest } from "./send-request.js";
import type { HttpApiBroker } from "./services.js";
import type { SharedReads } from "./shared-reads.js";
import { TopicReader } from "./topic-reader.js";

interface Parts {
  readonly encoding: JsonEncoding;
  readonly shared: SharedReads;
  readonly streams: EventStreams;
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
      loginFromUrl: (request) => loginByLink(broker, request),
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
    linkRoute(broker),
    {
      method: "GET",
      path: "/v1/openapi.json",
      access: "public",
      respond: () => json(200, openApi()),
    },
  ];
}

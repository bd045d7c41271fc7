// The routes under /v1. Each is an operation of the request pipeline.

import { json } from "../../http/responses.js";
import { operationRoute, type Route } from "../../http/route.js";
import { keyRoutes, type RouteParts } from "./keys/key-routes.js";
import { linkRoute, loginByLink } from "./links.js";
import { openApi } from "./openapi.js";
import { decodeRead, type ReadRequest } from "./reading/read-request.js";
import { TopicReader } from "./reading/topic-reader.js";
import { sendResponse } from "./responses/errors.js";
import { page } from "./responses/pages.js";
import { admitted, common, maxBodyBytes, onTopic, TOPIC_PATH } from "./route-options.js";
import { RecordSender } from "./sending/record-sender.js";
import { decodeSend, type SendRequest } from "./sending/send-request.js";
import type { HttpApiBroker } from "./services.js";

export function httpApiRoutes(
  broker: HttpApiBroker,
  { encoding, shared, streams }: RouteParts,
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
      loginFromUrl: (request) => loginByLink(broker, request),
      decode: (request) => admitted(request, decodeRead(request)),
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
    ...keyRoutes(broker, { encoding, shared, streams }),
    {
      method: "GET",
      path: "/v1/openapi.json",
      access: "public",
      respond: () => json(200, openApi()),
    },
  ];
}

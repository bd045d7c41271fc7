// The routes that read a key and append to it.

import type { NodeId } from "@millrace/protocol";
import { operationRoute, type Route } from "../../../http/route.js";
import type { JsonEncoding } from "../../registry/shared.js";
import type { EventStreams } from "../event-streams.js";
import { loginByLink } from "../links.js";
import { admitted, common, maxBodyBytes, onTopic, TOPIC_PATH } from "../route-options.js";
import type { HttpApiBroker } from "../services.js";
import type { SharedReads } from "../shared-reads.js";
import { KeyAppender } from "./key-appender.js";
import { KeyReader } from "./key-reader.js";
import { decodeKeyAppend, decodeKeyRead, type KeyAppend, type KeyRead } from "./key-requests.js";
import { keyEvents, keyPage } from "./key-responses.js";
import { LeaderFeed } from "./leader-feed.js";

export interface RouteParts {
  readonly encoding: JsonEncoding;
  readonly shared: SharedReads;
  readonly streams: EventStreams;
}

const ofKey = { ...common, path: `${TOPIC_PATH}/keys/**`, hasRawRest: true } as const;

export function keyRoutes(
  broker: HttpApiBroker,
  { encoding, shared, streams }: RouteParts,
): Route[] {
  const appender = new KeyAppender(broker, encoding);
  const feeds = new Map<NodeId, LeaderFeed>();
  const feedOf = (leader: NodeId): LeaderFeed => {
    const feed = feeds.get(leader) ?? new LeaderFeed(broker, leader);
    feeds.set(leader, feed);
    return feed;
  };
  const parts = { broker, shared, feedOf };
  return [
    operationRoute({
      ...ofKey,
      method: "POST",
      name: "http.appendKey",
      maxBodyBytes: (request) => maxBodyBytes(broker, request),
      decode: decodeKeyAppend,
      operation: {
        authorize: onTopic("write"),
        audit: "none",
        quota: "produce",
        handle: (_, request: KeyAppend, call) => appender.append(request, call),
      },
      encode: (response) => response,
    }),
    operationRoute({
      ...ofKey,
      method: "GET",
      name: "http.readKey",
      refusesPublicHosts: true,
      loginFromUrl: (request) => loginByLink(broker, request),
      decode: (request) => admitted(request, decodeKeyRead(request)),
      operation: {
        // Each step of the reader checks the key, and counts against the quota for fetches.
        authorize: { topic: "read" },
        audit: "none",
        quota: "exempt",
        async handle(_, request: KeyRead, { caller }) {
          const reader = new KeyReader(parts, request, caller);
          if (request.live !== "sse") {
            return await keyPage(parts, reader);
          }
          const opening = [await reader.step()];
          return streams.respond("\n", (isWanted) => keyEvents(parts, reader, opening, isWanted));
        },
      },
      encode: (response) => response,
    }),
  ];
}

// The routes that read a key and append to it.

import { KeyPoll, PendingKeys } from "@millrace/client-core";
import type { NodeId } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { operationRoute, type Route } from "../../../http/route.js";
import type { JsonEncoding } from "../../registry/shared.js";
import { slashWarner } from "../key-urls.js";
import { loginByLink } from "../links.js";
import { TRAVEL_MS } from "../reading/leader-reads.js";
import { type SharedReads, WAIT_MS } from "../reading/shared-reads.js";
import type { EventStreams } from "../responses/event-streams.js";
import { admitted, common, maxBodyBytes, onTopic, TOPIC_PATH } from "../route-options.js";
import type { HttpApiBroker } from "../services.js";
import { KeyAppender } from "./key-appender.js";
import { KeyReader } from "./key-reader.js";
import { decodeKeyAppend, decodeKeyRead, type KeyAppend, type KeyRead } from "./key-requests.js";
import { keyEvents, keyPage } from "./key-responses.js";

export interface RouteParts {
  readonly encoding: JsonEncoding;
  readonly shared: SharedReads;
  readonly streams: EventStreams;
}

const ofKey = {
  ...common,
  path: `${TOPIC_PATH}/keys/**`,
  hasRawRest: true,
} as const;

const POLL_BYTES = new Budget("http.watch.bytes", 256 * 1024);

function createPoll({ nodes, runtime }: HttpApiBroker, leader: NodeId): KeyPoll {
  const options = { channel: "client-waits", timeoutMs: WAIT_MS + TRAVEL_MS } as const;
  return new KeyPoll({
    clock: runtime.clock,
    maxWaitMs: WAIT_MS,
    maxBytes: POLL_BYTES.limit,
    send: (request) => nodes.request(leader, "fetchKeys", request, options),
  });
}

export function keyRoutes(
  broker: HttpApiBroker,
  { encoding, shared, streams }: RouteParts,
): Route[] {
  const appender = new KeyAppender(broker, encoding);
  const polls = new Map<NodeId, KeyPoll>();
  const pollAt = (leader: NodeId): KeyPoll =>
    polls.getOrInsertComputed(leader, () => createPoll(broker, leader));
  const parts = { broker, shared, pollAt, pending: new PendingKeys() };
  const checked = slashWarner(broker.runtime.logger);
  return [
    operationRoute({
      ...ofKey,
      method: "POST",
      name: "http.appendKey",
      maxBodyBytes: (request) => maxBodyBytes(broker, request),
      decode: (request, body) => decodeKeyAppend(checked(request), body),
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
      loginFromUrl: (request) => loginByLink(broker, request),
      decode: (request) => admitted(request, decodeKeyRead(checked(request))),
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

// Signed links over HTTP. They let a client without headers, such as an EventSource, log in.

import { isSame, splitLink, textBytes } from "@millrace/client-core";
import { linkFor } from "../../handlers/security/links.js";
import { json } from "../../http/responses.js";
import { operationRoute, type Route, type RouteRequest } from "../../http/route.js";
import { topicText } from "../../requests/audit-texts.js";
import type { User } from "../../security/login.js";
import { type LinkRequest, userOfLink } from "../../security/signed-links.js";
import { keysInQuery, urlOfKey } from "./key-urls.js";
import { LINK_SECONDS_DEFAULT, LINK_SECONDS_MAX } from "./openapi.js";
import { invalid, numberIn, refuseUnknown } from "./parameters.js";
import { common, TOPIC_PATH, topicOf } from "./route-options.js";
import type { HttpApiBroker } from "./services.js";

/** Returns the login by the parameter `link`, for a route that only reads the path's topic. */
export function loginByLink(
  broker: HttpApiBroker,
  request: RouteRequest,
): (() => Promise<User>) | undefined {
  const link = request.query.get("link");
  if (link === undefined) {
    return undefined;
  }
  const { claims, signature } = splitLink(link);
  const hasSignature = (expected: Uint8Array): boolean => isSame(textBytes(signature), expected);
  return () => userOfLink(broker, { claims, topic: topicOf(request), hasSignature });
}

function decodeLinkRequest(request: RouteRequest): LinkRequest {
  const { query } = request;
  refuseUnknown(query, ["seconds", "key", "keyEncoding"]);
  if (query.has("keyEncoding") && !query.has("key")) {
    throw invalid("the parameter keyEncoding needs the parameter key");
  }
  const seconds = numberIn(query, "seconds", 1, LINK_SECONDS_MAX) ?? LINK_SECONDS_DEFAULT;
  const keys = query.has("key") ? keysInQuery(request) : undefined;
  return { topic: topicOf(request), keys, lifetimeMs: seconds * 1_000 };
}

export const linkRoute = (broker: HttpApiBroker): Route =>
  operationRoute({
    ...common,
    method: "POST",
    path: `${TOPIC_PATH}/links`,
    name: "http.createLink",
    decode: decodeLinkRequest,
    operation: {
      authorize: { topic: "read" },
      // As in the native protocol, a link for keys gets no entry.
      audit: ({ keys, topic }) => (keys === undefined ? [topicText(topic)] : []),
      quota: "time",
      async handle(_, request: LinkRequest, call) {
        const { expiresAtMs, link } = await linkFor(broker, request, call);
        const { keys: [first] = [], topic } = request;
        return first === undefined
          ? { path: `/v1/topics/${topic}?link=${link}`, expiresAtMs }
          : { path: urlOfKey(topic, first, `link=${link}`), link, expiresAtMs };
      },
    },
    encode: (link) => json(200, link),
  });

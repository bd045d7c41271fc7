// Converts the requests to a key's URL. The key's version is its entity tag (RFC 9110, section 13).

import { quoteInput } from "@millrace/client-core/internal";
import { expectationProblem, NO_VERSION, versionProblem } from "@millrace/protocol/internal";
import type { RouteRequest } from "../../../http/route.js";
import { type Encoding, encodings } from "../encode-line.js";
import { keyInPath } from "../key-urls.js";
import { choiceIn, invalid, numberIn, refuseUnknown } from "../parameters.js";
import { LIMIT_MAX, liveModes } from "../read-request.js";
import { topicOf } from "../route-options.js";
import { decodeContent, type SendRequest } from "../send-request.js";

export interface KeyRead {
  readonly topic: string;
  readonly key: Uint8Array;
  readonly after: string;
  /** The read begins with the key's last record. */
  readonly isLatest: boolean;
  readonly limit: number | undefined;
  readonly live: (typeof liveModes)[number] | undefined;
  readonly encoding: Encoding;
  /** The versions in `If-None-Match`. */
  readonly knownVersions: readonly string[];
}

export interface KeyAppend extends SendRequest {
  readonly key: Uint8Array;
  /** Undefined if the request has no precondition. */
  readonly expect: string | undefined;
}

/** A proxy that compresses a response marks its tag as weak, and a shell user may omit the quotes. */
const versionOfTag = (tag: string): string => tag.trim().replace(/^(?:W\/)?"(.*)"$/, "$1");

export function decodeKeyRead(request: RouteRequest): KeyRead {
  const { http, query } = request;
  refuseUnknown(query, ["after", "latest", "limit", "live", "encoding", "keyEncoding", "link"]);
  const key = keyInPath(request);
  const isLatest = choiceIn(query, "latest", ["true", "false"]) === "true";
  if (isLatest && query.has("after")) {
    throw invalid("the parameters latest and after exclude each other");
  }
  // An EventSource reconnects with its first URL.
  const resumed = http.headers["last-event-id"] || undefined;
  const after = versionOfTag(resumed ?? query.get("after") ?? NO_VERSION);
  const problem = versionProblem(after, key);
  if (problem !== undefined) {
    throw invalid(`${resumed ? "Last-Event-ID" : "after"} ${quoteInput(after)}: ${problem}`);
  }
  return {
    topic: topicOf(request),
    key,
    after,
    isLatest: isLatest && resumed === undefined,
    limit: numberIn(query, "limit", 1, LIMIT_MAX),
    live: choiceIn(query, "live", liveModes),
    encoding: choiceIn(query, "encoding", encodings) ?? "text",
    knownVersions: http.headers["if-none-match"]?.split(",").map(versionOfTag) ?? [],
  };
}

export function decodeKeyAppend(request: RouteRequest, body: Uint8Array): KeyAppend {
  refuseUnknown(request.query, ["headers", "encoding", "message", "keyEncoding"]);
  const key = keyInPath(request);
  return { ...decodeContent(request, body), key, expect: expectationOf(request, key) };
}

function expectationOf({ http }: RouteRequest, key: Uint8Array): string | undefined {
  const { "if-match": match, "if-none-match": noneMatch } = http.headers;
  if (noneMatch !== undefined) {
    if (noneMatch !== "*" || match !== undefined) {
      throw invalid(
        "an append takes either If-Match with a version, or If-None-Match: * for a new key",
      );
    }
    return NO_VERSION;
  }
  if (match === undefined) {
    return undefined;
  }
  const expect = versionOfTag(match);
  const problem = /[*,]/.test(match)
    ? 'name one version, or "any" to append without a check'
    : expectationProblem(expect, key);
  if (problem !== undefined) {
    throw invalid(`If-Match ${quoteInput(expect)}: ${problem}`);
  }
  return expect;
}

// Converts the requests to a key's URL.

import { quoteInput } from "@millrace/client-core";
import { NO_VERSION, versionProblem } from "@millrace/protocol";
import type { RouteRequest } from "../../../http/route.js";
import { keyInUrl, keyParameters } from "../key-urls.js";
import { type Encoding, encodings } from "../lines/encode-line.js";
import { choiceIn, invalid, numberIn, refuseUnknown } from "../parameters.js";
import { LIMIT_MAX, liveModes } from "../reading/read-request.js";
import { topicOf } from "../route-options.js";
import { allowedVersions, versionOfTag, versionsIn } from "../sending/preconditions.js";
import { decodeContent, type SendRequest } from "../sending/send-request.js";

export interface KeyRead {
  readonly topic: string;
  readonly key: Uint8Array;
  readonly after: string;
  /** The read begins with the key's last record, or with the `last` ones in front of `before`. */
  readonly isLatest: boolean;
  readonly last: number | undefined;
  readonly before: string | undefined;
  readonly limit: number | undefined;
  readonly live: (typeof liveModes)[number] | undefined;
  readonly encoding: Encoding;
  /** The versions in `If-None-Match`. */
  readonly knownVersions: readonly string[];
}

export interface KeyAppend extends SendRequest {
  readonly key: Uint8Array;
  /** The versions in `If-Match`. It is empty if the request has no precondition. */
  readonly allowed: readonly string[];
}

export function decodeKeyRead(request: RouteRequest): KeyRead {
  const { http, query } = request;
  refuseUnknown(query, [
    "after",
    "before",
    "last",
    "latest",
    "limit",
    "live",
    "encoding",
    ...keyParameters(request),
    "link",
  ]);
  const key = keyInUrl(request);
  const isLatest = choiceIn(query, "latest", ["true", "false"]) === "true";
  if (isLatest && query.has("after")) {
    throw invalid("the parameters latest and after exclude each other");
  }
  const { before, last } = backwardRange(request, key);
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
    isLatest: (isLatest || last !== undefined) && resumed === undefined,
    last,
    before,
    limit: numberIn(query, "limit", 1, LIMIT_MAX),
    live: choiceIn(query, "live", liveModes),
    encoding: choiceIn(query, "encoding", encodings) ?? "text",
    knownVersions: versionsIn(http.headers["if-none-match"]),
  };
}

function backwardRange({ query }: RouteRequest, key: Uint8Array): Pick<KeyRead, "before" | "last"> {
  const tag = query.get("before") ?? undefined;
  const before = tag === undefined ? undefined : versionOfTag(tag);
  const last = numberIn(query, "last", 1, LIMIT_MAX);
  const rivals = ["after", "latest", "limit", ...(before === undefined ? [] : ["live"])];
  const rival = rivals.find((name) => query.has(name));
  if (rival !== undefined && (before ?? last) !== undefined) {
    throw invalid(
      `the parameters ${before === undefined ? "last" : "before"} and ${rival} exclude each other`,
    );
  }
  if (before === undefined) {
    return { before, last };
  }
  const problem = versionProblem(before, key);
  if (problem !== undefined) {
    throw invalid(`before ${quoteInput(before)}: ${problem}`);
  }
  return { before, last: last ?? LIMIT_MAX };
}

export function decodeKeyAppend(request: RouteRequest, body: Uint8Array): KeyAppend {
  refuseUnknown(request.query, ["headers", "encoding", "message", ...keyParameters(request)]);
  const key = keyInUrl(request);
  // A send would take the parameter as its record's key, without regard to keyEncoding.
  const query = new Map([...request.query].filter(([name]) => name !== "key"));
  return {
    ...decodeContent({ ...request, query }, body),
    key,
    allowed: allowedVersions(request, key),
  };
}

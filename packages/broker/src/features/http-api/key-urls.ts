// Keys in URLs. A key is percent-encoded, or written in base64url with `keyEncoding=base64url`.
// Clients and proxies remove the segments "." and ".." from a path, and some proxies merge its
// slashes. They leave the query alone, so the key can stand there too.

import { quoteInput, textBytes } from "@millrace/client-core";
import { keyLimits } from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import { queryPairs, splitAt } from "../../http/query.js";
import type { RouteRequest } from "../../http/route.js";
import { fromBase64Url, toBase64Url } from "../../util/base64url.js";
import { choiceIn, invalid } from "./parameters.js";

export const keyEncodings = ["text", "base64url"] as const;

const isBase64 = ({ query }: RouteRequest): boolean =>
  choiceIn(query, "keyEncoding", keyEncodings) === "base64url";

function decodeBase64(text: string): Uint8Array {
  const key = fromBase64Url(text);
  if (key === undefined) {
    throw invalid(`the key ${quoteInput(text)} is not base64url: use letters, digits, - and _`);
  }
  return key;
}

function percentDecode(text: string): Uint8Array {
  if (/%(?![0-9a-f]{2})/i.test(text)) {
    throw invalid(`the key ${quoteInput(text)} is not percent-encoded: write a literal % as %25`);
  }
  // HTTP servers read each byte of a path as one character.
  return Uint8Array.from(text.match(/%..|./gs) ?? [], (part) =>
    part.length === 1 ? part.charCodeAt(0) : Number.parseInt(part.slice(1), 16),
  );
}

/** Returns the text that follows `/v1/topics/TOPIC/keys/`, with all of its slashes. */
const restOfPath = ({ http }: RouteRequest): string =>
  /^(?:\/+[^/?]+){4}\/([^?]*)/.exec(http.path)?.[1] ?? "";

/**
 * Returns a function that passes requests on, and warns once of a key with an unencoded slash. That is
 * the only sign of a proxy that decodes paths. Clients may send such paths too, so they are served.
 */
export function slashWarner(logger: Logger): (request: RouteRequest) => RouteRequest {
  let hasWarned = false;
  return (request) => {
    if (!hasWarned && restOfPath(request).includes("/")) {
      hasWarned = true;
      logger.warn(
        {},
        "a key's HTTP path has an unencoded slash. If a proxy has decoded it, that proxy may also merge slashes, and so name another key: pass such keys as /keys/?key=KEY",
      );
    }
    return request;
  };
}

/** Returns the names of the parameters that can describe this request's key. */
export const keyParameters = (request: RouteRequest): string[] =>
  restOfPath(request) === "" ? ["key", "keyEncoding"] : ["keyEncoding"];

function keyInPath(request: RouteRequest): Uint8Array {
  const text = restOfPath(request);
  if (text === "" && !isBase64(request)) {
    throw invalid(
      "the URL has no key behind /keys/ or in the parameter key; the empty key needs keyEncoding=base64url",
    );
  }
  return isBase64(request) ? decodeBase64(text.replace(/%3d/gi, "=")) : percentDecode(text);
}

export function keyInUrl(request: RouteRequest): Uint8Array {
  const [inQuery, another] = keysInQuery(request);
  if (another !== undefined) {
    throw invalid("the parameter key is repeated: send a request for each key");
  }
  const key = inQuery !== undefined && inQuery.length > 0 ? inQuery : keyInPath(request);
  if (key.length > keyLimits.keyBytes) {
    throw invalid(`the key has ${key.length} bytes, and the limit is ${keyLimits.keyBytes}`);
  }
  return key;
}

/** Returns the values of the parameter `key`, which may be repeated. */
export function keysInQuery(request: RouteRequest): Uint8Array[] {
  const decode = isBase64(request) ? decodeBase64 : textBytes;
  const [, query] = splitAt(request.http.path, "?");
  return queryPairs(query).flatMap(([name, value]) => (name === "key" ? [decode(value)] : []));
}

/** Returns the path of a key with a query, in a form that no client or proxy changes. */
export function urlOfKey(topic: string, key: Uint8Array, query: string): string {
  const text = String.fromCharCode(...key);
  return /^\w[\w.-]*$/.test(text)
    ? `/v1/topics/${topic}/keys/${text}?${query}`
    : `/v1/topics/${topic}/keys/${toBase64Url(key)}?keyEncoding=base64url&${query}`;
}

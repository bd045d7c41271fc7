// Responses that all routes share, and the HTTP status of each error.

import { type MillraceError, reasonOf } from "@millrace/protocol";
import type { HttpResponse } from "@millrace/runtime";

type Headers = Readonly<Record<string, string>>;

export const text = (status: number, body: string, headers: Headers = {}): HttpResponse => ({
  status,
  headers: { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store", ...headers },
  body,
});

export const json = (status: number, body: unknown, headers: Headers = {}): HttpResponse =>
  text(status, `${JSON.stringify(body)}\n`, { "content-type": "application/json", ...headers });

export const notFound = json(404, { error: "not found" });

export function errorResponse(error: MillraceError): HttpResponse {
  const { code, retriable } = error;
  const body = { error: reasonOf(error), code, retriable };
  if (code === "SASL_AUTHENTICATION_FAILED") {
    return json(401, body, { "www-authenticate": 'Basic realm="millrace", charset="UTF-8"' });
  }
  if (code === "THROTTLING_QUOTA_EXCEEDED") {
    return json(429, body, { "retry-after": "60" });
  }
  if (code.endsWith("_AUTHORIZATION_FAILED")) {
    return json(403, body);
  }
  if (code === "UNKNOWN_SERVER_ERROR") {
    return json(500, body);
  }
  return retriable ? json(503, body, { "retry-after": "1" }) : json(400, body);
}

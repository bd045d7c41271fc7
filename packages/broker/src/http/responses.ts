// Responses that all routes share, and the HTTP status of each error.

import { type MillraceError, reasonOf } from "@millrace/protocol";
import type { HttpResponse } from "@millrace/runtime";
import { RegistryError } from "@millrace/schema-registry";

type Headers = Readonly<Record<string, string>>;

export const text = (status: number, body: string, headers: Headers = {}): HttpResponse => ({
  status,
  headers: { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store", ...headers },
  body,
});

export const json = (status: number, body: unknown, headers: Headers = {}): HttpResponse =>
  text(status, `${JSON.stringify(body)}\n`, { "content-type": "application/json", ...headers });

/** Every error also has `error_code` and `message`, which clients of the schema registry need. */
export const failure = (status: number, error: string, headers?: Headers): HttpResponse =>
  json(status, { error, error_code: status, message: error }, headers);

export const notFound = failure(404, "not found");

export function errorResponse(error: MillraceError): HttpResponse {
  if (error instanceof RegistryError) {
    return json(error.status, { error_code: error.registryCode, message: error.reason });
  }
  const { code, retriable } = error;
  const reason = reasonOf(error);
  const respond = (status: number, errorCode: number, headers?: Headers): HttpResponse =>
    json(
      status,
      { error: reason, code, retriable, error_code: errorCode, message: reason },
      headers,
    );
  if (code === "SASL_AUTHENTICATION_FAILED") {
    return respond(401, 40101, { "www-authenticate": 'Basic realm="millrace", charset="UTF-8"' });
  }
  if (code === "THROTTLING_QUOTA_EXCEEDED") {
    return respond(429, 429, { "retry-after": "60" });
  }
  if (code.endsWith("_AUTHORIZATION_FAILED")) {
    return respond(403, 40301);
  }
  if (code === "UNKNOWN_SERVER_ERROR") {
    return respond(500, 500);
  }
  return retriable ? respond(503, 503, { "retry-after": "1" }) : respond(400, 400);
}

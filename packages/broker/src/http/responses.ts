// Responses that all routes share, and the HTTP status of each error.

import { type ErrorName, MillraceError, reasonOf } from "@millrace/protocol";
import type { HttpResponse } from "@millrace/runtime";

type Headers = Readonly<Record<string, string>>;

export const text = (status: number, body: string, headers: Headers = {}): HttpResponse => ({
  status,
  headers: { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store", ...headers },
  body,
});

export const json = (status: number, body: unknown, headers: Headers = {}): HttpResponse =>
  text(status, `${JSON.stringify(body)}\n`, { "content-type": "application/json", ...headers });

/** Returns the start of an event stream. Without a `stream`, an EventSource soon reconnects. */
export const eventStream = (events: string): HttpResponse =>
  text(200, `retry: 500\n${events}`, {
    "content-type": "text/event-stream; charset=utf-8",
    // Otherwise nginx holds small writes back.
    "x-accel-buffering": "no",
  });

export const problemOf = (
  error: MillraceError,
): { readonly code: string; readonly message: string; readonly retriable: boolean } => ({
  code: error.code,
  message: reasonOf(error),
  retriable: error.retriable,
});

function statusOf({ code, retriable }: MillraceError): number {
  if (code === "SASL_AUTHENTICATION_FAILED") {
    return 401;
  }
  if (code === "THROTTLING_QUOTA_EXCEEDED") {
    return 429;
  }
  if (code.endsWith("_AUTHORIZATION_FAILED")) {
    return 403;
  }
  if (code === "UNKNOWN_SERVER_ERROR") {
    return 500;
  }
  return retriable ? 503 : 400;
}

const headersByStatus: Readonly<Record<number, Headers>> = {
  401: { "www-authenticate": 'Basic realm="millrace", charset="UTF-8"' },
  429: { "retry-after": "60" },
  503: { "retry-after": "1" },
};

/** Clients of the schema registry expect these values of `error_code`. */
const registryCodes: Readonly<Record<number, number>> = { 401: 40101, 403: 40301 };

interface ErrorDetails {
  /** Default: the usual status of the error's code. */
  readonly status?: number | undefined;
  readonly fields?: object;
  readonly headers?: Headers;
}

export function errorResponse(
  error: MillraceError,
  { fields, headers, status = statusOf(error) }: ErrorDetails = {},
): HttpResponse {
  const problem = problemOf(error);
  const forRegistry = { error: problem.message, error_code: registryCodes[status] ?? status };
  return json(
    status,
    { ...problem, ...fields, ...forRegistry },
    { ...headersByStatus[status], ...headers },
  );
}

const codesByStatus: Readonly<Record<number, ErrorName>> = {
  413: "MESSAGE_TOO_LARGE",
  503: "BROKER_OVERLOADED",
};

/** Returns the response to a request that reaches no operation. */
export const failure = (status: number, reason: string, headers: Headers = {}): HttpResponse =>
  errorResponse(new MillraceError(codesByStatus[status] ?? "INVALID_REQUEST", reason), {
    status,
    headers,
  });

export const notFound = failure(404, "not found");

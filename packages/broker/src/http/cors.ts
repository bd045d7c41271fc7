// Lets the web pages that may open a WebSocket also use HTTP (CORS, in the Fetch Standard).

import type { HttpRequest, HttpResponse } from "@millrace/runtime";

/** The response allows no cookies and no stored logins: a page sends its own credentials. */
export const sharedWith = (origin: string, response: HttpResponse): HttpResponse => ({
  ...response,
  headers: {
    ...response.headers,
    "access-control-allow-origin": origin,
    "access-control-expose-headers": "etag, retry-after",
    vary: "origin",
  },
});

export const preflight = ({ headers }: HttpRequest, methods: string): HttpResponse => ({
  status: 200,
  headers: {
    "access-control-allow-methods": methods,
    "access-control-allow-headers": headers["access-control-request-headers"] ?? "",
    "access-control-max-age": "600",
  },
  body: "",
});

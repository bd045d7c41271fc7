// The dashboard's files. They are public: the page logs in over its WebSocket.

import type { HttpResponse } from "@millrace/runtime";
import { json, notFound, text } from "./responses.js";
import type { Route, RouteRequest, Site } from "./route.js";

export const dashboardRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/",
    access: "public",
    respond(request) {
      const accepted = request.http.headers["accept"] ?? "";
      if (accepted.includes("text/html")) {
        return file(request);
      }
      // Clients of Confluent's registry check its liveness here.
      const wantsJson = accepted.includes("json") && !accepted.includes("text/plain");
      return wantsJson ? json(200, {}) : text(200, welcome(request.site));
    },
  },
  { method: "GET", path: "/index.html", access: "public", respond: file },
  { method: "GET", path: "/assets/**", access: "public", respond: file },
];

function file({ http, site }: RouteRequest): HttpResponse {
  const found = site.page?.(http);
  return found ? { ...found, headers: { ...found.headers, ...pageHeaders(site) } } : notFound;
}

/** Returns the text for clients that ask for no HTML, such as curl. */
function welcome({ health, page, url }: Site): string {
  const { status, version } = health();
  const inBrowser = page === undefined ? "" : "Open this address in a browser for the dashboard. ";
  return [
    `Millrace ${version} is ${status}.`,
    `Clients connect to ${url}`,
    `${inBrowser}Others: /health /metrics /livez /readyz /caughtupz`,
    "",
  ].join("\n");
}

/**
 * Returns headers that let the page run only its own scripts and connect only to the cluster. Older
 * browsers do not count a WebSocket to the page's own address as `'self'`.
 */
function pageHeaders({ otherUrls, url }: Site): Record<string, string> {
  // A source with a path would only allow that very path.
  const hosts = [url, ...otherUrls].map((each) => each.replace(/^(wss?:\/\/[^/]+)\/.*$/, "$1"));
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    `connect-src 'self' ${[...new Set(hosts)].filter(isPlainUrl).join(" ")}`,
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ];
  return {
    "content-security-policy": policy.join("; "),
    "cross-origin-resource-policy": "same-origin",
    "cross-origin-opener-policy": "same-origin",
    "referrer-policy": "no-referrer",
  };
}

/** Refuses characters that could end the policy's list and begin another. */
const isPlainUrl = (url: string): boolean => /^wss?:\/\/[\w.:[\]-]+$/.test(url);

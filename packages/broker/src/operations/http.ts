// The broker's responses to plain HTTP. All of it reads; every change goes over the WebSocket,
// where a foreign page is refused by its origin.

import type { HttpRequest, HttpResponse } from "@millrace/runtime";
import type { Health } from "./health.js";
import { METRICS_CONTENT_TYPE, MetricsText } from "./metrics-text.js";

export interface HttpSources {
  readonly health: () => Health;
  /** Absent while the broker starts. */
  readonly metrics: ((withPartitions: boolean) => Promise<string>) | undefined;
  /** A file of the dashboard; undefined: there is none at this path. */
  readonly page: ((request: HttpRequest) => HttpResponse | undefined) | undefined;
  /** Where clients reach this broker, seen from this request. */
  readonly url: string;
  /** Where clients reach the cluster's other brokers. */
  readonly otherUrls: readonly string[];
}

const jsonHeaders = { "content-type": "application/json", "cache-control": "no-store" } as const;
const textHeaders = {
  "content-type": "text/plain; charset=utf-8",
  "cache-control": "no-store",
} as const;

/**
 * `/livez` says 200 as long as anything is answered, `/readyz` and `/health` only while the broker serves, also on a full
 * disk. Everything else but GET and HEAD is 405.
 */
export async function answerHttp(
  request: HttpRequest,
  sources: HttpSources,
): Promise<HttpResponse> {
  if (request.method !== "GET" && request.method !== "HEAD") {
    return json(405, { error: "method not allowed" }, { allow: "GET, HEAD" });
  }
  const answer = await route(request, sources);
  return request.method === "HEAD" ? { ...answer, body: "" } : answer;
}

async function route(request: HttpRequest, sources: HttpSources): Promise<HttpResponse> {
  const [path, query = ""] = request.path.split("?");
  switch (path) {
    case "/livez":
      return { status: 200, headers: textHeaders, body: "alive\n" };
    case "/readyz": {
      const { status } = sources.health();
      return {
        status: status === "running" ? 200 : 503,
        headers: textHeaders,
        body: `${status}\n`,
      };
    }
    case "/caughtupz": {
      const { status, replicasBehind = 0 } = sources.health();
      const isCaughtUp = status === "running" && replicasBehind === 0;
      const state = status === "running" ? `${replicasBehind} replicas are catching up` : status;
      const body = `${isCaughtUp ? "caught up" : state}\n`;
      return { status: isCaughtUp ? 200 : 503, headers: textHeaders, body };
    }
    case "/health": {
      const health = sources.health();
      return json(health.status === "running" ? 200 : 503, health);
    }
    case "/metrics": {
      const headers = { ...textHeaders, "content-type": METRICS_CONTENT_TYPE };
      const withPartitions = query.split("&").includes("detail=partitions");
      const body = (await sources.metrics?.(withPartitions)) ?? startingMetrics();
      return { status: 200, headers, body };
    }
    default:
      return page(request, sources) ?? json(404, { error: "not found" });
  }
}

function page(request: HttpRequest, sources: HttpSources): HttpResponse | undefined {
  const isRoot = request.path.split("?")[0] === "/";
  if (isRoot && !(request.headers["accept"] ?? "").includes("text/html")) {
    return { status: 200, headers: textHeaders, body: welcome(sources) };
  }
  const answer = sources.page?.(request);
  return answer && { ...answer, headers: { ...answer.headers, ...pageHeaders(sources) } };
}

/** For people with curl. */
function welcome({ health, page, url }: HttpSources): string {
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
 * The page runs its own scripts, talks to the cluster, and nothing else. Older browsers do not count WebSockets of its own
 * address as `'self'`.
 */
function pageHeaders({ otherUrls, url }: HttpSources): Record<string, string> {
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

/** Nothing that could end the policy's list and begin another. */
const isPlainUrl = (url: string): boolean => /^wss?:\/\/[\w.:[\]-]+$/.test(url);

function startingMetrics(): string {
  const text = new MetricsText();
  text.add("millrace_ready", 0);
  return text.toString();
}

function json(
  status: number,
  body: unknown,
  more: Readonly<Record<string, string>> = {},
): HttpResponse {
  return { status, headers: { ...jsonHeaders, ...more }, body: `${JSON.stringify(body)}\n` };
}

// Health probes and metrics. The probes are public. Metrics name topics and groups, so they require
// the permission to describe the cluster.

import type { HttpResponse } from "@millrace/runtime";
import type { Needs } from "../broker-services.js";
import type { Health } from "../monitoring/health.js";
import { METRICS_CONTENT_TYPE, MetricsText } from "../monitoring/metrics-text.js";
import { onCluster } from "../requests/authorization.js";
import { json, text } from "./responses.js";
import { operationRoute, type Route, type RouteRequest } from "./route.js";

type Services = Needs<"callers" | "logins">;

const anonymous = { isNode: false, credentials: { user: undefined } } as const;

/** Returns whether an anonymous client may describe the cluster. */
export const isOpenToAll = ({ callers, logins }: Services): boolean =>
  !logins.isRequired &&
  callers.access(anonymous, { cluster: "describe" }).problem("cluster", "") === undefined;

/** Returns the health for anonymous clients that may not describe the cluster. */
export const withoutNames = (health: Health): Health => ({
  ...health,
  quarantined: health.quarantined.map(() => "a partition"),
  uncleanable: health.uncleanable.map(() => "a partition"),
  stalls: (health.stalls ?? []).map(() => "an operation"),
  problems: (health.problems ?? []).map(({ severity }) => ({ severity, message: "a problem" })),
});

const probe = (path: string, respond: (health: Health) => HttpResponse): Route => ({
  method: "GET",
  path,
  access: "public",
  respond: ({ site }) => respond(site.health()),
});

const metricsResponse = (body: string): HttpResponse =>
  text(200, body, { "content-type": METRICS_CONTENT_TYPE });

/** `/readyz` and `/health` respond with 200 while the broker serves, also on a full disk. */
export const monitoringRoutes: readonly Route[] = [
  { method: "GET", path: "/livez", access: "public", respond: () => text(200, "alive\n") },
  probe("/readyz", (health) => text(health.status === "running" ? 200 : 503, statusLine(health))),
  probe("/caughtupz", caughtUp),
  probe("/health", (health) => json(health.status === "running" ? 200 : 503, health)),
  operationRoute({
    method: "GET",
    path: "/metrics",
    name: "metrics",
    operation: {
      authorize: onCluster("describe"),
      audit: "none",
      quota: "exempt",
      handle: async (_broker, { site, query }: RouteRequest) =>
        (await site.metrics?.(query.get("detail") === "partitions")) ?? startingMetrics(),
    },
    decode: (request) => request,
    encode: metricsResponse,
    // A scraper may have its credentials before the broker has its users.
    isOpenToAll,
    ignoresCertificates: true,
    takesAnyOrigin: true,
    whileStarting: () => metricsResponse(startingMetrics()),
  }),
];

function statusLine({ host, status }: Health): string {
  return status === "starting" && host !== undefined && host.downPorts.length > 0
    ? `this host waits for ${host.downPorts.length} of its ${host.nodes} nodes (port ${host.downPorts.join(", ")})\n`
    : `${status}\n`;
}

function caughtUp(health: Health): HttpResponse {
  const { status, replicasBehind = 0 } = health;
  if (status !== "running") {
    return text(503, statusLine(health));
  }
  return replicasBehind === 0
    ? text(200, "caught up\n")
    : text(503, `${replicasBehind} replicas are catching up\n`);
}

function startingMetrics(): string {
  const metrics = new MetricsText();
  metrics.add("millrace_ready", 0);
  return metrics.toString();
}

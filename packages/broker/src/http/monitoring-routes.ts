// Health probes and metrics. The probes are public. Metrics name topics and groups, so they require
// the permission to describe the cluster.

import { brokerNames } from "@millrace/controller";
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

/** After this time a restart is the best remedy left, for example on another machine. */
const STALLED_DISK_MS_MAX = 60_000;

/** `/health` responds with 200 while the broker serves, also with a fault or a full disk. */
export const monitoringRoutes: readonly Route[] = [
  probe("/livez", alive),
  probe("/readyz", (health) => responseFor(whyNotReady(health), "running")),
  probe("/caughtupz", (health) =>
    responseFor(whyNotReady(health) ?? whyBehind(health), "caught up"),
  ),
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

const responseFor = (problem: string | undefined, success: string): HttpResponse =>
  text(problem === undefined ? 200 : 503, `${problem ?? success}\n`);

/** A restart cures neither a network nor a lost quorum, so only a hanging disk fails this probe. */
function alive({ diskStalledMs = 0 }: Health): HttpResponse {
  const problem = `the disk has not finished an operation for ${Math.round(diskStalledMs / 1000)} s`;
  return responseFor(diskStalledMs >= STALLED_DISK_MS_MAX ? problem : undefined, "alive");
}

function whyNotReady({ fault, host, status }: Health): string | undefined {
  if (status === "starting" && host !== undefined && host.downPorts.length > 0) {
    return `this host waits for ${host.downPorts.length} of its ${host.nodes} nodes (port ${host.downPorts.join(", ")})`;
  }
  return status === "running" ? fault : status;
}

/** Returns why a rolling update must not stop the next broker yet. */
function whyBehind(health: Health): string | undefined {
  const { coordinatorsLoading = 0, disk, notReachedBy = [], replicasBehind = 0 } = health;
  if (replicasBehind > 0) {
    return disk === "full"
      ? `the disk is full, and ${replicasBehind} replicas are out of sync`
      : `${replicasBehind} replicas are catching up`;
  }
  if (coordinatorsLoading > 0) {
    return `${coordinatorsLoading} coordinators are loading`;
  }
  return notReachedBy.length > 0
    ? `waiting to be reached by ${brokerNames(notReachedBy, "and")}`
    : undefined;
}

function startingMetrics(): string {
  const metrics = new MetricsText();
  metrics.add("millrace_ready", 0);
  return metrics.toString();
}

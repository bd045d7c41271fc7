// Client connections: the sweep of idle ones, and the metrics of connections and requests.

import { changesAcls } from "@millrace/controller";
import { apis } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import type { BrokerMetrics } from "../monitoring/broker-metrics.js";
import type { MetricsText } from "../monitoring/metrics-text.js";
import type { Connections } from "../network/connections.js";
import type { BrokerListener } from "../network/listener.js";
import type { Part, PartContext } from "./part.js";

const SWEEP_INTERVAL_MS = 10_000;
/** Changes of ACLs within this time share one wake-up of all readers. */
const ACL_DELAY_MS = 500;

export function clientsPart(
  broker: PartContext,
  connections: Connections,
  listener: BrokerListener,
): Part {
  const { config, figures, responses, runtime } = broker;
  const unwatchAcls = endWaitsAtAclChanges(broker);
  return {
    timers: [
      {
        name: "idle connections",
        intervalMs: Math.min(SWEEP_INTERVAL_MS, config["connections.max.idle.ms"]),
        run: () => connections.sweep(runtime.clock.monotonicMs()),
      },
    ],
    metrics(text) {
      text.add("millrace_connections", listener.connectionCount);
      text.add("millrace_request_queue_bytes", connections.queuedBytes);
      text.add("millrace_response_queue_bytes", responses.usedBytes);
      text.add("millrace_pushed_fetches", broker.pushes.size);
      addTraffic(text, broker);
      addRequests(text, figures);
    },
    disconnectClients: () => connections.disconnectClients(),
    drain() {
      unwatchAcls();
      broker.parkedFetches.close();
    },
  };
}

/** Lets an idle reader learn that it has lost a right. Returns the unsubscribe function. */
function endWaitsAtAclChanges({ controller, parkedFetches, runtime }: PartContext): () => void {
  let timer: Timer | undefined;
  const unsubscribe = controller.subscribe((records) => {
    if (timer === undefined && records.some(changesAcls)) {
      timer = runtime.clock.setTimer(ACL_DELAY_MS, () => {
        timer = undefined;
        parkedFetches.endAll();
      });
    }
  });
  return () => {
    unsubscribe();
    timer?.cancel();
  };
}

function addTraffic(text: MetricsText, { figures, quotas }: PartContext): void {
  text.add("millrace_connections_opened_total", figures.openedConnections);
  text.add("millrace_failed_logins_total", figures.failedLogins);
  for (const { clientId: client_id, ms, user } of quotas.waits.values()) {
    text.add("millrace_throttled_seconds_total", ms / 1000, { user, client_id });
  }
  for (const [reason, count] of Object.entries(figures.refusedConnections)) {
    text.add("millrace_connections_refused_total", count, { reason });
  }
  text.add("millrace_received_bytes_total", figures.receivedBytes);
  text.add("millrace_sent_bytes_total", figures.sentBytes);
}

function addRequests(text: MetricsText, figures: BrokerMetrics): void {
  for (const api of Object.keys(apis) as (keyof typeof apis)[]) {
    text.add("millrace_requests_total", figures.requests[api], { api });
  }
  for (const [key, count] of figures.errors) {
    const [api = "", code = ""] = key.split(" ");
    text.add("millrace_request_errors_total", count, { api, code });
  }
  for (const [api, histogram] of Object.entries(figures.durations)) {
    text.addDurations("millrace_request_duration_seconds", histogram, { api });
  }
}

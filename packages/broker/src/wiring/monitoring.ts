// The broker's view of itself: statistics for the dashboard, stalled work, and process metrics.

import type { BrokerMetrics } from "../monitoring/broker-metrics.js";
import { STALL_REPORT_INTERVAL_MS } from "../monitoring/cluster-stalls.js";
import type { MetricsText } from "../monitoring/metrics-text.js";
import type { Part, PartContext } from "./part.js";

const STATS_INTERVAL_MS = 1_000;

export function monitoringPart(broker: PartContext): Part {
  const { figures, runtime, softwareVersion: version, stalls, stats } = broker;
  return {
    timers: [
      {
        name: "statistics",
        intervalMs: STATS_INTERVAL_MS,
        run: () => stats.take(runtime.clock.monotonicMs()),
      },
      { name: "stall reports", intervalMs: STALL_REPORT_INTERVAL_MS, run: () => stalls.publish() },
    ],
    metrics(text) {
      text.add("millrace_build_info", 1, { version, node_version: figures.platform.nodeVersion });
      text.add("millrace_ready", broker.status() === "running" ? 1 : 0);
      text.add("millrace_stalled_operations", runtime.stalls?.list().length ?? 0);
      addProcess(text, figures);
      addCapacity(text, broker);
    },
  };
}

function addCapacity(text: MetricsText, { capacity: { openFilesMax, shares } }: PartContext): void {
  text.add("process_max_fds", Number.isFinite(openFilesMax) ? openFilesMax : -1);
  for (const [resource, share] of Object.entries(shares)) {
    text.add("millrace_capacity_used_ratio", share, { resource });
  }
}

function addProcess(text: MetricsText, { platform }: BrokerMetrics): void {
  text.add("millrace_event_loop_stalls_total", platform.loopStalls);
  text.add("millrace_event_loop_utilization_ratio", platform.loopUtilization);
  text.add("process_cpu_seconds_total", platform.cpuSeconds);
  text.add("process_resident_memory_bytes", platform.residentBytes);
  text.add("process_open_fds", platform.openFiles);
  text.add("process_start_time_seconds", platform.startedAtMs / 1000);
  text.add("nodejs_eventloop_lag_p99_seconds", platform.loopDelayP99Ms / 1000);
  text.add("nodejs_heap_size_used_bytes", platform.heapUsedBytes);
  if (platform.certificateEndsAtMs !== undefined) {
    const seconds = platform.certificateEndsAtMs / 1000;
    text.add("millrace_tls_certificate_expiry_timestamp_seconds", seconds);
  }
  const { gcCount: count, gcSeconds: seconds } = platform;
  text.addSummary("nodejs_gc_duration_seconds", { count, seconds });
}

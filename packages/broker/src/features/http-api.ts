// The HTTP API for topics: sending, reading and signed links.

import { EventStreams } from "../http-api/event-streams.js";
import { httpApiRoutes } from "../http-api/routes.js";
import { SharedReads } from "../http-api/shared-reads.js";
import type { Feature, FeatureContext } from "./feature.js";

const TRIM_INTERVAL_MS = 10_000;

export function httpApiFeature(broker: FeatureContext, isOn: boolean): Feature {
  const shared = new SharedReads(broker);
  const streams = new EventStreams(broker.runtime.clock, shared);
  return {
    routes: isOn ? httpApiRoutes(broker, shared, streams) : [],
    timers: [
      { name: "batches of HTTP readers", intervalMs: TRIM_INTERVAL_MS, run: () => shared.trim() },
    ],
    metrics: (text) => text.add("millrace_http_event_streams", streams.count),
    drain: () => shared.close(),
  };
}

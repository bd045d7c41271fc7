// The HTTP API for topics: sending, reading and signed links.

import { failure } from "../../http/responses.js";
import type { Route } from "../../http/route.js";
import { missingFeature } from "../../util/missing-feature.js";
import type { FeatureContext, RunningFeature } from "../feature.js";
import type { JsonEncoding, RegistryShares } from "../registry/shared.js";
import { SharedReads } from "./reading/shared-reads.js";
import { EventStreams } from "./responses/event-streams.js";
import { httpApiRoutes } from "./routes.js";

const TRIM_INTERVAL_MS = 10_000;

const refusals = (["GET", "POST"] as const).map(
  (method): Route => ({
    method,
    path: "/v1/**",
    access: "public",
    respond: () => failure(404, "the HTTP API is off; start the broker without --no-http-api"),
  }),
);

const refuseSchemas = (): Promise<never> => Promise.reject(missingFeature("schemas"));
const withoutRegistry: JsonEncoding = { load: refuseSchemas, run: refuseSchemas };

export function httpApi(broker: FeatureContext & RegistryShares): RunningFeature {
  const encoding = broker.jsonEncoding ?? withoutRegistry;
  const shared = new SharedReads(broker);
  const streams = new EventStreams(broker.runtime.clock, shared);
  return {
    operations: {},
    kafkaOperations: {},
    routes: broker.servesHttpApi ? httpApiRoutes(broker, { encoding, shared, streams }) : refusals,
    timers: [
      { name: "batches of HTTP readers", intervalMs: TRIM_INTERVAL_MS, run: () => shared.trim() },
    ],
    metrics: (text) => text.add("millrace_http_event_streams", streams.count),
    disconnectClients: () => streams.endAll(),
    drain: () => shared.close(),
  };
}

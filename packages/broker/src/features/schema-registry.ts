// The schema registry. It creates its topic with the first write.

import { registryEndpoints } from "../handlers/cluster/schema-registry.js";
import { importRoute } from "../registry/import-route.js";
import { nativeEndpoint } from "../registry/native-endpoint.js";
import type { RegistryHost } from "../registry/registry-host.js";
import { registryRoutes } from "../registry/registry-routes.js";
import type { Feature, FeatureContext } from "./feature.js";

export function schemaRegistryFeature(broker: FeatureContext, host: RegistryHost): Feature {
  registryEndpoints.set(broker.shards, nativeEndpoint(broker, host));
  return { routes: [...registryRoutes(host), importRoute(host)] };
}

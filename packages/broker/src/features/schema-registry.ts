// The schema registry. It creates its topic with the first write.

import { importRoute } from "../registry/import-route.js";
import { RegistryHost } from "../registry/registry-host.js";
import { registryRoutes } from "../registry/registry-routes.js";
import type { Feature, FeatureContext } from "./feature.js";

export function schemaRegistryFeature(broker: FeatureContext): Feature {
  const host = new RegistryHost(broker);
  return { routes: [...registryRoutes(host), importRoute(host)] };
}

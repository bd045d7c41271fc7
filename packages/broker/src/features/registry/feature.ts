// The schema registry. It creates its topic with the first write.

import type { Feature, FeatureContext } from "../../wiring/feature.js";
import { importRoute } from "./import-route.js";
import { nativeEndpoint } from "./native-endpoint.js";
import type { RegistryHost } from "./registry-host.js";
import { registryRoutes } from "./registry-routes.js";
import { SubjectIds } from "./subject-ids.js";

export function schemaRegistryFeature(broker: FeatureContext, host: RegistryHost): Feature {
  broker.endpoints.set("registry", nativeEndpoint(broker, host));
  broker.partitions.schemas.subjects = new SubjectIds(host, broker.runtime.clock);
  return { routes: [...registryRoutes(host), importRoute(host)] };
}

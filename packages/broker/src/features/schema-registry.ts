// The schema registry. It creates its topic with the first write.

import { importRoute } from "../registry/import-route.js";
import { nativeEndpoint } from "../registry/native-endpoint.js";
import type { RegistryHost } from "../registry/registry-host.js";
import { registryRoutes } from "../registry/registry-routes.js";
import { SubjectIds } from "../registry/subject-ids.js";
import type { Feature, FeatureContext } from "./feature.js";

export function schemaRegistryFeature(broker: FeatureContext, host: RegistryHost): Feature {
  broker.endpoints.set("registry", nativeEndpoint(broker, host));
  broker.partitions.schemas.subjects = new SubjectIds(host, broker.runtime.clock);
  return { routes: [...registryRoutes(host), importRoute(host)] };
}

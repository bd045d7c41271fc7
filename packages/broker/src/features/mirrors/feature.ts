// Mirrors. A broker loads their code when the metadata has a mirror, or a request needs it.

import { mirrorsOf } from "@millrace/controller/internal";
import { MillraceError } from "@millrace/protocol";
import type { Feature, FeatureContext } from "../../wiring/feature.js";
import type { RegistryHost } from "../registry/registry-host.js";
import type { MirrorService } from "./mirror-service.js";

let Service: typeof MirrorService | undefined;

/** Loads the code. A simulation calls it beforehand, because an import takes real time. */
export async function loadMirrors(): Promise<typeof MirrorService> {
  Service ??= (await import("./mirror-service.js")).MirrorService;
  return Service;
}

export function mirrorsFeature(broker: FeatureContext, registry: RegistryHost): Feature {
  const { controller, runtime } = broker;
  let service: MirrorService | undefined;
  let isClosed = false;
  const load = async (): Promise<MirrorService> => {
    const Loaded = await loadMirrors();
    if (isClosed) {
      throw new MillraceError("BROKER_NOT_AVAILABLE", "the broker is stopping");
    }
    service ??= new Loaded(broker, registry);
    return service;
  };
  const startIfUsed = (): void => {
    if (service === undefined && mirrorsOf(controller.image).size > 0) {
      load().catch((error: unknown) => runtime.stalls?.blocked({ operation: "mirrors" }, error));
    }
  };
  broker.endpoints.set("mirrors", load);
  const unsubscribe = controller.subscribe(startIfUsed);
  startIfUsed();
  return {
    metrics: (text) => service?.addMetrics(text),
    async close(waitFor) {
      isClosed = true;
      unsubscribe();
      if (service !== undefined) {
        await waitFor(service.close(), "timed out waiting for the mirrors to stop");
      }
    },
  };
}

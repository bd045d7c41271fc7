// The services of the core and of other features that mirrors use.

import type { BrokerServices } from "../../broker-services.js";
import type { SharedServices } from "../feature.js";

export type MirrorBroker = BrokerServices & Pick<SharedServices, "registry" | "schedulers">;

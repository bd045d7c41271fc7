// The services of the core and of other features that backups, restores and tiering use.

import type { BrokerServices } from "../../broker-services.js";
import type { SharedServices } from "../feature.js";

export type StorageBroker = BrokerServices & Pick<SharedServices, "registry" | "schedulers">;

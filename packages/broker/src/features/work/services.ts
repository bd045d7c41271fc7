import type { FeatureContext } from "../feature.js";
import type { HoldShares } from "../holds/shared.js";
import type { QueueShares } from "../queues/shared.js";
import type { LedPositions } from "./led-positions.js";

export type WorkBroker = FeatureContext &
  Partial<HoldShares & QueueShares> & { readonly ledPositions: LedPositions };

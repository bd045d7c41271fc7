// The part of holds that other features may import.

import type { HoldRules } from "./rules.js";

export interface HoldShares {
  readonly holdRules: HoldRules;
}

import type { FeatureState } from "../feature-state.js";
import { loadSchemas } from "./load-schemas.js";

export const registryState: FeatureState = {
  onRestore: { because: "the registry's log returns whole, and its new ids begin after a gap" },
  onTopicRestore: { subject: "schemas", prepare: loadSchemas },
  onPromotion: { because: "a mirror imports each schema before the first record that uses it" },
};

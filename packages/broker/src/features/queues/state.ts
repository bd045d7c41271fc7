// A queue's state is its group's positions, so these steps serve consumer groups too.

import { CONSUMER_OFFSETS_TOPIC } from "@millrace/controller";
import type { FeatureState } from "../feature-state.js";
import { restoreGroups, rewindGroups } from "./storage/promoted-groups.js";
import { loadGroups, repairGroups } from "./storage/restored-groups.js";

export const queuesState: FeatureState = {
  onRestore: { repair: repairGroups },
  onTopicRestore: { internalTopic: CONSUMER_OFFSETS_TOPIC, load: loadGroups },
  onPromotion: { promote: restoreGroups, rewind: rewindGroups },
};

import { SCHEDULED_TOPIC } from "@millrace/protocol";
import type { FeatureState, Switch, SwitchedTopic } from "../feature-state.js";
import { withLateDeliveries } from "./mirroring/late-deliveries.js";
import { OwnDelayLog } from "./mirroring/own-delay-log.js";
import { loadDelayed } from "./restore/load-delayed.js";
import { finishArrived } from "./restore/restored-delay-log.js";

const scheduleOf = (
  mirror: Switch,
  topics: readonly SwitchedTopic[] = mirror.topics("copying"),
): OwnDelayLog =>
  new OwnDelayLog(
    mirror,
    topics.map(({ topic }) => topic.topicId),
  );

export const schedulingState: FeatureState = {
  onRestore: { repair: finishArrived },
  onTopicRestore: { internalTopic: SCHEDULED_TOPIC, load: loadDelayed },
  onPromotion: {
    extendCut: (mirror, cut) => withLateDeliveries(mirror, scheduleOf(mirror), cut),
    promote: (mirror, cut) => scheduleOf(mirror).resetTo(cut),
    // The topics of one promotion have the same ends. The mirror copies the records back.
    handOver: (mirror, topics) =>
      scheduleOf(mirror, topics).handOver(topics[0]?.entry.handOver ?? []),
  },
};

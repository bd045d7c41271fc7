// Another broker checks whether it reaches this one, or whether it still leads its partitions.

import type { Needs } from "../../broker-services.js";
import type { NativeOperation } from "../base/handler.js";

export const probeBroker: NativeOperation<"probeBroker", Needs<"fitness" | "registration">> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle({ fitness, registration }, request) {
    fitness.links.probedBy(request);
    const timeMs = Math.floor(fitness.clock.machineMs());
    return { body: { disk: fitness.disk, hasController: registration.hasController, timeMs } };
  },
};

export const leaderEpochs: NativeOperation<
  "leaderEpochs",
  Needs<"controller" | "fitness" | "registration">
> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle({ controller, fitness, registration }, { topicIds }) {
    const topics = [...new Set(topicIds)]
      .flatMap((topicId) => controller.image.topicsById.get(topicId) ?? [])
      .map(({ partitions, topicId }) => ({
        topicId,
        epochs: partitions.map(({ leaderEpoch }) => leaderEpoch),
      }));
    return { body: { topics, isCurrent: registration.hasController && !fitness.isOutdated } };
  },
};

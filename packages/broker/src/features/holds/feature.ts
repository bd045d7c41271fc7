// Holds: retention deletes nothing that a queue, a dead letter or a group still needs (ADR 64).

import { expiredGroups, queueObjects } from "@millrace/controller";
import type { GroupHolds } from "../../extensions.js";
import { type FeatureContext, type RunningFeature, withServices } from "../feature.js";
import { type QueueShares, recordQueue } from "../queues/shared.js";
import { HoldBounds } from "./bounds.js";
import { expiryOf, lossesOf } from "./ended-holds.js";
import { LetterPartitions } from "./letter-partitions.js";
import * as operations from "./operations.js";
import { RecordHolds } from "./record-holds.js";
import { HoldRules } from "./rules.js";
import type { HoldShares } from "./shared.js";
import { HoldSurvey } from "./survey.js";
import { TombstoneHolds } from "./tombstone-holds.js";

export function holds(
  broker: FeatureContext & Partial<QueueShares>,
): RunningFeature<keyof typeof operations> {
  const rules = new HoldRules(broker);
  const letters = new LetterPartitions(broker);
  const parts = {
    rules,
    bounds: new HoldBounds(broker),
    survey: new HoldSurvey(broker, rules, letters),
  };
  const tombstones = new TombstoneHolds(broker, parts);
  return {
    operations: withServices({ ...broker, rules }, operations),
    kafkaOperations: {},
    extensions: {
      holds: new RecordHolds(broker, { ...parts, jobs: broker.heldJobs, tombstones }),
      tombstoneHolds: tombstones,
      letters,
      groupHolds: groupHolds(broker, rules),
    },
    shares: { holdRules: rules } satisfies HoldShares,
    close: () => Promise.resolve(rules.close()),
  };
}

function groupHolds(broker: FeatureContext, rules: HoldRules): GroupHolds {
  const { controller, groups, runtime } = broker;
  return {
    losses: () =>
      groups.all().flatMap((coordinator) => lossesOf(controller.image, rules, coordinator)),
    lossesOf: (groupId) => [
      ...lossesOf(controller.image, rules, groups.of(groupId), groupId),
      ...expiryOf(controller.image, groups.of(groupId), groupId),
    ],
    async forget(groupId) {
      if (queueObjects.has(controller.image, groupId)) {
        await recordQueue(broker, { groupId, isDeleted: true });
      }
      if (expiredGroups.has(controller.image, groupId)) {
        await controller.submit("forgetExpiredGroup", { groupId }).catch((error: unknown) => {
          runtime.logger.warn({ group: groupId, error }, "a deleted group still counts as expired");
        });
      }
    },
  };
}

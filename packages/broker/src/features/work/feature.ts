// The work of groups and queues: how far behind each is, and why it waits (ADR 66).

import { type FeatureContext, type RunningFeature, withServices } from "../feature.js";
import { LedPositions } from "./led-positions.js";
import { addGroups } from "./metrics.js";
import * as operations from "./operations.js";

const FORGET_MS = 300_000;

export function work(core: FeatureContext): RunningFeature<keyof typeof operations> {
  const broker = { ...core, ledPositions: new LedPositions(core) };
  return {
    operations: withServices(broker, operations),
    kafkaOperations: {},
    timers: [
      {
        name: "forgetting the records at old positions",
        intervalMs: FORGET_MS,
        run: () => broker.ledPositions.forgetUnused(),
      },
    ],
    metrics: (text) => addGroups(text, broker),
  };
}

// Serves each key as a log of its own: reads, conditional appends and live reads (ADR 50).

import { type FeatureContext, type RunningFeature, withServices } from "../feature.js";
import { reorderObstacle } from "./key-order.js";
import { KeyFeeds } from "./live/key-feeds.js";
import { KeySessions } from "./live/key-sessions.js";
import { KeyFigures } from "./log/key-target.js";
import { TransactionWaits } from "./log/key-waits.js";
import * as operations from "./operations.js";
import { PlacementChecks } from "./placement-check.js";

const MAINTENANCE_INTERVAL_MS = 1_000;

export function keys(broker: FeatureContext): RunningFeature<keyof typeof operations> {
  const keyFigures = new KeyFigures();
  const feeds = new KeyFeeds(broker.runtime);
  const keySessions = new KeySessions({ ...broker, feeds, keyFigures });
  const checks = new PlacementChecks(broker);
  const unsubscribe = broker.controller.subscribe(() => checks.review());
  const transactionWaits = new TransactionWaits(broker);
  const bound = withServices({ ...broker, keyFigures, keySessions, transactionWaits }, operations);
  const maintain = (): void => {
    feeds.maintain();
    checks.review();
  };
  return {
    operations: bound,
    kafkaOperations: {},
    extensions: {
      keyCheckProblem: (topic) => checks.problemOf(topic),
      reorderObstacle: (topic, check) => reorderObstacle(broker, topic, check),
    },
    timers: [{ name: "keys", intervalMs: MAINTENANCE_INTERVAL_MS, run: maintain }],
    metrics(text) {
      text.add("millrace_key_reads_total", keyFigures.reads);
      for (const [outcome, count] of Object.entries(keyFigures.appends)) {
        text.add("millrace_key_appends_total", count, { outcome });
      }
      text.add("millrace_key_readers", feeds.readerCount);
      text.add("millrace_key_scanned_bytes_total", keyFigures.scannedBytes);
    },
    drain() {
      keySessions.drain();
      checks.close();
    },
    close() {
      checks.close();
      return Promise.resolve(unsubscribe());
    },
  };
}

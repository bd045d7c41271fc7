// The cluster settings that act on the node itself: its log level, and the bandwidth of moves.

import { givenSetting, isSettingRecord } from "@millrace/controller";
import type { LogLevel } from "@millrace/runtime";
import type { Part, PartContext } from "./part.js";

export function settingsPart(broker: PartContext): Part {
  const { controller, partitions } = broker;
  const followLevel = levelFollower(broker);
  followLevel();
  const unsubscribe = controller.subscribe((records) => {
    if (records.some(isSettingRecord)) {
      followLevel();
    }
  });
  return {
    metrics(text) {
      for (const direction of ["sent", "received"] as const) {
        const { totalBytes = 0, waitingCount = 0 } = partitions.moves?.[direction] ?? {};
        text.add("millrace_replica_move_bytes_total", totalBytes, { direction });
        text.add("millrace_replica_moves_throttled", waitingCount, { direction });
      }
    },
    close: async () => unsubscribe(),
  };
}

function levelFollower({ controller, nodeId, runtime: { logger } }: PartContext): () => void {
  let current: string | undefined;
  return () => {
    const logLevel = givenSetting(controller.image, "log.level", nodeId);
    if (logLevel === current) {
      return;
    }
    current = logLevel;
    const { threshold } = logger;
    if (threshold === undefined) {
      logger.warn({ logLevel }, "log.level has no effect on a logger that the program supplied");
      return;
    }
    threshold.current = (logLevel as LogLevel | "silent" | undefined) ?? threshold.initial;
    logger.info({ logLevel: threshold.current }, "the log level has changed");
  };
}

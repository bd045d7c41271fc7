// A broker's name indexes, and the flag that makes all replicas of a topic keep one.

import type { ClusterMetadata } from "@millrace/controller";
import { isIndexedTopic } from "@millrace/controller";
import type { ServerRuntime } from "@millrace/runtime";
import { atMostEvery, type IsDue, Mutex } from "@millrace/runtime";
import type { NameIndexes } from "@millrace/storage";
import { VersionBudget } from "./key-heads.js";

const FLAG_RETRY_MS = 30_000;
const MISPLACED_REPORT_MS = 10_000;

type NamesRuntime = Pick<ServerRuntime, "clock" | "logger" | "stalls">;

export class BrokerNames {
  readonly runtime: NamesRuntime;
  readonly indexes: NameIndexes;
  readonly versions = new VersionBudget();
  /** One partition at a time indexes its tiered records, so that readers keep most of the block cache. */
  readonly backfills: Mutex = new Mutex();
  readonly #controller: ClusterMetadata;
  /** The topics whose flag was requested since `#requestedSinceMs`. */
  readonly #requested = new Set<string>();
  #requestedSinceMs = 0;
  readonly #isReportDue: IsDue;

  constructor(runtime: NamesRuntime, controller: ClusterMetadata, indexes: NameIndexes) {
    this.runtime = runtime;
    this.#isReportDue = atMostEvery(runtime.clock, MISPLACED_REPORT_MS);
    this.indexes = indexes;
    this.#controller = controller;
  }

  /** Logs the refusal of a record in the wrong partition, because librdkafka hides its reason. */
  readonly reportMisplaced = (message: string): void => {
    if (this.#isReportDue()) {
      this.runtime.logger.warn({}, `a batch was refused: ${message}`);
    }
  };

  partitionCountOf(topicId: string): number {
    return this.#controller.image.topicsById.get(topicId)?.partitions.length ?? 1;
  }

  isFlagged(topicId: string): boolean {
    return isIndexedTopic(this.#controller.image, topicId);
  }

  /** Whether the topic is internal. Such a topic needs no index, although delayed records have names there. */
  isInternal(topicId: string): boolean {
    return this.#controller.image.topicsById.get(topicId)?.isInternal === true;
  }

  /** Asks for the flag in the background. Only the speed after a failover depends on it. */
  flag(topicId: string): void {
    const { clock, logger } = this.runtime;
    if (clock.monotonicMs() - this.#requestedSinceMs >= FLAG_RETRY_MS) {
      this.#requestedSinceMs = clock.monotonicMs();
      this.#requested.clear();
    }
    if (!this.isFlagged(topicId) && !this.#requested.has(topicId)) {
      this.#requested.add(topicId);
      this.#controller.submit("indexTopic", { topicId }).catch((error: unknown) => {
        logger.info({ topicId, error }, "the followers do not index the topic yet; retrying");
      });
    }
  }
}

// Follows the partitions of this broker's set-aside copies, and reports each copy that has no record
// left to send, so that health stops advising it.

import type { ClusterMetadata } from "@millrace/controller";
import { type Loss, losses, lossKey } from "@millrace/controller";
import { batchHeaders, type Offset } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { CopyCheck, dumpSegment, type Log, type LogManager } from "@millrace/storage";
import { readBatches } from "./set-aside-files.js";

const READ_BYTES = 1024 * 1024;
/** The reads of one round, for all copies together. */
const READS_MAX = 64;

export interface CopyWatchOptions {
  readonly runtime: Pick<ServerRuntime, "compute" | "fileSystem" | "logger">;
  readonly controller: Pick<ClusterMetadata, "image" | "nodeId" | "submit">;
  readonly logs: Pick<LogManager, "logs">;
}

interface Watched {
  readonly check: CopyCheck;
  nextOffset: Offset;
}

export class CopyWatch {
  readonly #options: CopyWatchOptions;
  /** By the loss's key. Null stands for a copy that cannot be read. */
  #watched = new Map<string, Watched | null>();

  constructor(options: CopyWatchOptions) {
    this.#options = options;
  }

  async round(): Promise<void> {
    const { controller, logs, runtime } = this.#options;
    const open = [...losses.all(controller.image).values()].filter(
      ({ file, isSettled, nodeId }) => nodeId === controller.nodeId && file !== null && !isSettled,
    );
    const keys = new Set(open.map(lossKey));
    this.#watched = new Map([...this.#watched].filter(([key]) => keys.has(key)));
    const settled: string[] = [];
    for (const loss of open) {
      const key = lossKey(loss);
      const log = logs
        .logs()
        .find(({ partition, topicId }) => topicId === loss.topicId && partition === loss.partition);
      if (log === undefined || log.topic.startsWith("__")) {
        continue;
      }
      try {
        if (await this.#isSettled(loss, log, Math.ceil(READS_MAX / open.length))) {
          settled.push(key);
        }
      } catch (error) {
        // The advice stays, and `log resend` makes the same check itself.
        runtime.logger.debug({ file: loss.file, error }, "a copy was not compared with its log");
      }
    }
    if (settled.length > 0) {
      await controller.submit("reportLosses", { added: [], erased: [], settled });
    }
  }

  async #isSettled(loss: Loss, log: Log, readsMax: number): Promise<boolean> {
    const key = lossKey(loss);
    if (!this.#watched.has(key)) {
      this.#watched.set(key, null);
      this.#watched.set(key, { check: await this.#open(loss, log), nextOffset: loss.firstOffset });
    }
    const watched = this.#watched.get(key);
    if (watched == null) {
      return false;
    }
    const { check } = watched;
    const endOffset = log.logEndOffset;
    for (let reads = 0; reads < readsMax && watched.nextOffset < endOffset; reads++) {
      const offset = Math.max(watched.nextOffset, log.logStartOffset);
      const bytes = await readBatches(log, offset, READ_BYTES);
      const headers = Array.from(batchHeaders(bytes), ({ header }) => header);
      if (headers.some((header) => check.beginsWith(header))) {
        // The truncation has not happened yet.
        return false;
      }
      await check.see(bytes, true);
      const lastOffset = headers.at(-1)?.lastOffset;
      watched.nextOffset = lastOffset === undefined ? endOffset : lastOffset + 1;
    }
    if (!check.hasNews) {
      return false;
    }
    const { committed, unfinished } = await check.count();
    check.hasNews = committed + unfinished === 0;
    return check.hasNews;
  }

  #open({ file }: Loss, { partition, topic }: Log): Promise<CopyCheck> {
    const { compute, fileSystem } = this.#options.runtime;
    return CopyCheck.open({
      compute,
      place: `${topic}-${partition}`,
      read: (visit) =>
        dumpSegment(fileSystem, file ?? "", {
          compute,
          records: true,
          async visit(item) {
            if (item.kind === "gap" || item.problem !== undefined) {
              throw new Error(`${file} is damaged: ${item.problem}`);
            }
            await visit(item);
            return true;
          },
        }),
    });
  }
}

// Keeps a copy of the records that a follower removes although they may have been acknowledged, and
// reports them to the controller. The copies have a bound, and a deadline for their erasure.

import type { ClusterMetadata } from "@millrace/controller";
import { type Loss, losses, lossKey } from "@millrace/controller";
import type { NodeId, Offset } from "@millrace/protocol";
import { FileError, type Logger, Mutex, type ServerRuntime, SharedRun } from "@millrace/runtime";
import type { Log, LogManager } from "@millrace/storage";
import { type Copy, folderOf, type Note, SetAsideFiles } from "./set-aside-files.js";

const DAY_MS = 86_400_000;
const KEPT_MS = { lost: 7 * DAY_MS, unconfirmed: DAY_MS } as const;
/** The size of all copies of one broker. */
const SET_ASIDE_BYTES_MAX = 1024 ** 3;

const MESSAGES = {
  lost: "committed records are lost: the leader lacks them, so this replica has removed them too",
  unconfirmed:
    "records that may have been acknowledged are set aside: the leader lacks them after a restart",
} as const;

export interface SetAsideOptions {
  readonly runtime: Pick<ServerRuntime, "clock" | "fileSystem" | "logger">;
  readonly controller: Pick<ClusterMetadata, "image" | "nodeId" | "submit">;
  readonly logs: Pick<LogManager, "isDiskFull" | "path">;
  /** Default 1 GiB. */
  readonly bytesMax?: number;
}

export interface RemovedRecords {
  readonly kind: keyof typeof KEPT_MS;
  /** They reach to the log's end. */
  readonly firstOffset: Offset;
  readonly leaderId: NodeId;
}

export class SetAside {
  readonly #options: SetAsideOptions;
  readonly #logger: Logger;
  readonly #files: SetAsideFiles;
  /** By folder. */
  readonly #notes = new Map<string, Note>();
  /** The times at which the folders with unreadable notes are erased. */
  readonly #unreadable = new Map<string, number>();
  readonly #mutex = new Mutex();
  readonly #reporting = new SharedRun(() => this.#reportOnce());
  #isLoaded = false;
  /** The time of the last `tend`. */
  #reachedMs = 0;

  constructor(options: SetAsideOptions) {
    this.#options = options;
    this.#logger = options.runtime.logger.child({ component: "replication" });
    this.#files = new SetAsideFiles(options.runtime.fileSystem, options.logs.path);
  }

  /** Never rejects: without a copy, the offsets are reported all the same. */
  async keep(log: Log, removed: RemovedRecords): Promise<void> {
    await this.#mutex.run(() => this.#keep(log, removed));
    // `tend` repeats a report that has failed, and shows the failure in health.
    this.#reporting.run().catch(() => undefined);
  }

  /**
   * Erases the copies that are due, or whose topic is deleted, and brings the controller up to date.
   * @param nowMs the time by which this broker may delete
   */
  async tend(nowMs: number): Promise<void> {
    this.#reachedMs = nowMs;
    await this.#mutex.run(async () => {
      await this.#load();
      for (const [folder, erasesAtMs] of this.#unreadable) {
        if (nowMs >= erasesAtMs) {
          await this.#files.remove(folder);
          this.#unreadable.delete(folder);
        }
      }
      const { topicsById } = this.#options.controller.image;
      for (const [folder, note] of this.#notes) {
        if (note.file !== null && (nowMs >= note.erasesAtMs || !topicsById.has(note.topicId))) {
          await this.#erase(folder, note);
        }
      }
    });
    await this.#reporting.run();
  }

  async #keep(log: Log, removed: RemovedRecords): Promise<void> {
    const { controller, runtime } = this.#options;
    const { firstOffset, kind, leaderId } = removed;
    const { logEndOffset, partition, topic, topicId } = log;
    await this.#load().catch((error: unknown) => {
      this.#logger.warn({ error }, "the earlier copies of removed records could not be listed");
    });
    const folder = folderOf(log, firstOffset, {
      has: (name) => this.#notes.has(name) || this.#unreadable.has(name),
    });
    const copy = await this.#copy(folder, log, removed);
    const atMs = Math.round(runtime.clock.nowMs());
    const note: Note = {
      ...{ kind, nodeId: controller.nodeId, topic, topicId, partition, atMs },
      ...{ firstOffset, lastOffset: logEndOffset - 1, erasesAtMs: atMs + KEPT_MS[kind] },
      file: copy?.file ?? null,
      copiedEndOffset: copy?.endOffset ?? firstOffset,
      sizeBytes: copy?.sizeBytes ?? 0,
      isReported: false,
    };
    const { file, lastOffset } = note;
    const fields = { topic, partition, leaderId, firstOffset, lastOffset, file };
    this.#logger.warn(fields, MESSAGES[kind]);
    await this.#store(folder, note);
  }

  async #copy(
    folder: string,
    log: Log,
    { firstOffset, kind }: RemovedRecords,
  ): Promise<Copy | undefined> {
    const { bytesMax = SET_ASIDE_BYTES_MAX, logs } = this.#options;
    try {
      const usedBytes = [...this.#notes.values()].reduce((sum, note) => sum + note.sizeBytes, 0);
      // Half of the room stays for records that are known to be lost.
      const roomBytes = kind === "lost" ? bytesMax : bytesMax / 2;
      const maxBytes = logs.isDiskFull ? 0 : roomBytes - usedBytes;
      return await this.#files.copy(folder, log, { firstOffset, maxBytes });
    } catch (error) {
      this.#logger.error({ folder, error }, "the removed records could not be copied");
      await this.#files.remove(folder).catch(() => undefined);
      return undefined;
    }
  }

  /** On a full disk the note is only in memory. */
  async #store(folder: string, note: Note): Promise<void> {
    this.#notes.set(folder, note);
    await this.#files.storeNote(folder, note).catch((error: unknown) => {
      this.#logger.warn({ folder, error }, "the note about removed records was not stored");
    });
  }

  /** A loss that the controller does not know yet keeps its note. */
  async #erase(folder: string, note: Note): Promise<void> {
    await this.#files.remove(folder);
    this.#notes.delete(folder);
    this.#logger.info({ file: note.file }, "records that were set aside are erased");
    if (!note.isReported && note.kind === "lost") {
      const { firstOffset: copiedEndOffset } = note;
      await this.#store(folder, { ...note, file: null, copiedEndOffset, sizeBytes: 0 });
    }
  }

  /** A folder that the disk fails to read is tried again by the next call. */
  async #load(): Promise<void> {
    let isWhole = true;
    for (const folder of this.#isLoaded ? [] : await this.#files.folders()) {
      try {
        await this.#loadNote(folder).catch((error: unknown) => this.#noteDamage(folder, error));
      } catch (error) {
        isWhole = false;
        this.#logger.warn({ folder, error }, "a note about removed records could not be read");
      }
    }
    this.#isLoaded = isWhole;
  }

  async #noteDamage(folder: string, error: unknown): Promise<void> {
    if (error instanceof FileError) {
      throw error;
    }
    this.#unreadable.set(folder, (await this.#files.modifiedMs(folder)) + KEPT_MS.lost);
    const message = "the note about removed records is damaged: their copy stays for 7 days";
    this.#logger.warn({ folder, error }, message);
  }

  /** A folder without a note is a copy that a crash interrupted, before anything was removed. */
  async #loadNote(folder: string): Promise<void> {
    const note = this.#notes.get(folder) ?? (await this.#files.readNote(folder));
    if (note === undefined) {
      await this.#files.remove(folder);
    } else {
      this.#notes.set(folder, note);
    }
  }

  async #reportOnce(): Promise<void> {
    const { controller } = this.#options;
    const { image, nodeId } = controller;
    const notes = [...this.#notes];
    const unreported = notes.filter(([, note]) => !note.isReported);
    const kept = new Set(notes.map(([, note]) => note.file));
    const isKept = (file: string): boolean =>
      kept.has(file) || [...this.#unreadable.keys()].some((it) => file.includes(`/${it}/`));
    // A notice without a copy ends when the copy would have been erased.
    const isErased = ({ erasesAtMs, file, kind }: Loss): boolean =>
      file === null ? kind === "unconfirmed" && this.#reachedMs >= erasesAtMs : !isKept(file);
    const erased = [...losses.all(image).values()].filter(
      (loss) => this.#isLoaded && loss.nodeId === nodeId && isErased(loss),
    );
    if (unreported.length + erased.length === 0) {
      return;
    }
    const added = unreported.map(([, { isReported, sizeBytes, topic, ...loss }]) => loss);
    await controller.submit("reportLosses", { added, erased: erased.map(lossKey) });
    await this.#mutex.run(async () => {
      for (const [folder, note] of unreported.filter(([it, its]) => this.#notes.get(it) === its)) {
        await (note.file === null
          ? this.#erase(folder, { ...note, isReported: true })
          : this.#store(folder, { ...note, isReported: true }));
      }
    });
  }
}

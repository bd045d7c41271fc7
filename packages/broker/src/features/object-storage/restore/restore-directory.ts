// The directory of an unfinished restore. Its plan is written first and removed last: it keeps a
// broker out, and lets a repeated command continue with the same backup.

import { MillraceError, type TopicId } from "@millrace/protocol";
import { createTextDecoder, createTextEncoder, type FileSystem, joinPath } from "@millrace/runtime";
import { clearDataDirectory } from "@millrace/storage";
import { KEYRING_FILE } from "../../../security/keyring.js";
import { type Backup, openBackup } from "../backups/backups.js";
import { RESTORE_PLAN_FILE } from "./plan-file.js";

const DAMAGED_PREFIX = "restore-damaged-";

/** The options of a restore, apart from its backup. */
export interface Selection {
  readonly nodeId?: number | undefined;
  readonly topic?: string | undefined;
  readonly atMs?: number | undefined;
}

interface Plan extends Selection {
  readonly key: string;
  /** The backup turned out to be damaged, so a newer one is preferred. */
  readonly isDamaged?: boolean;
}

interface LogName {
  readonly topicId: TopicId;
  readonly partition: number;
}

const damagedFile = ({ partition, topicId }: LogName): string =>
  `${DAMAGED_PREFIX}${topicId}-${partition}`;

export class RestoreDirectory {
  readonly #files: FileSystem;
  readonly #path: string;
  #names = new Set<string>();
  #plan: Plan | undefined;

  constructor(files: FileSystem, path: string) {
    this.#files = files;
    this.#path = path;
  }

  /**
   * Returns the backup to restore: that of an earlier attempt if the command is the same, although a
   * newer one may exist by now. Another command removes what the earlier attempt has written.
   * @throws MillraceError `INVALID_ARGUMENT` if the directory has anything else
   */
  async begin(
    found: Backup,
    { atMs, nodeId, topic }: Selection,
  ): Promise<{ readonly backup: Backup; readonly isResumed: boolean }> {
    await this.#files.createDirectory(this.#path);
    const entries = (await this.#files.readDirectory(this.#path)).filter(
      ({ name }) => name !== "lost+found" && name !== ".gitignore",
    );
    this.#names = new Set(entries.map(({ name }) => name));
    if (entries.length > 0 && !this.#names.has(RESTORE_PLAN_FILE)) {
      const message = `cannot restore into ${this.#path}, which is not empty: name a new directory`;
      throw new MillraceError("INVALID_ARGUMENT", message);
    }
    const plan = entries.length > 0 ? await this.#readPlan() : undefined;
    const isAlike = plan !== undefined && plan.nodeId === nodeId && plan.topic === topic;
    const earlier = isAlike ? await backupOf(plan, found, atMs) : undefined;
    if (earlier !== undefined) {
      this.#plan = plan;
      return { backup: earlier, isResumed: true };
    }
    if (entries.length > 0) {
      // The lock fails while the earlier attempt is still running.
      await (await this.#files.lockDirectory(this.#path)).release();
      await this.#write(RESTORE_PLAN_FILE, "");
      await this.#clear();
    }
    this.#plan = { key: found.name.key, atMs, nodeId, topic };
    await this.#write(RESTORE_PLAN_FILE, JSON.stringify(this.#plan));
    return { backup: found, isResumed: false };
  }

  /** Notes that a log is going to differ from its backup, so that no later attempt continues it. */
  async markDamaged(log: LogName): Promise<void> {
    await this.#write(damagedFile(log), "");
  }

  isDamaged(log: LogName): boolean {
    return this.#names.has(damagedFile(log));
  }

  /** Lets the next attempt take a newer backup, such as one made with `--full`. */
  async releaseBackup(): Promise<void> {
    await this.#write(RESTORE_PLAN_FILE, JSON.stringify({ ...this.#plan, isDamaged: true }));
  }

  async finish(): Promise<void> {
    for (const name of [RESTORE_PLAN_FILE, ...this.#markers]) {
      await this.#files.removeFile(joinPath(this.#path, name));
      await this.#files.syncDirectory(this.#path);
    }
  }

  /** Returns undefined for a plan that a crash has torn. */
  async #readPlan(): Promise<Plan | undefined> {
    const bytes = await this.#files.readFile(joinPath(this.#path, RESTORE_PLAN_FILE));
    try {
      return JSON.parse(createTextDecoder().decode(bytes)) ?? undefined;
    } catch {
      return undefined;
    }
  }

  get #markers(): string[] {
    return [...this.#names].filter((name) => name.startsWith(DAMAGED_PREFIX));
  }

  async #clear(): Promise<void> {
    await clearDataDirectory(this.#files, this.#path, [KEYRING_FILE, ...this.#markers]);
    this.#names = new Set([RESTORE_PLAN_FILE]);
  }

  async #write(name: string, text: string): Promise<void> {
    const file = await this.#files.open(joinPath(this.#path, name), "readWrite");
    try {
      await file.truncate(0);
      await file.write([createTextEncoder().encode(text)], 0);
      await file.sync();
    } finally {
      await file.close();
    }
    await this.#files.syncDirectory(this.#path);
    this.#names.add(name);
  }
}

/** Returns the plan's backup; undefined if the command means another one, or if it has expired. */
async function backupOf(plan: Plan, found: Backup, atMs?: number): Promise<Backup | undefined> {
  if (plan.key === found.name.key) {
    return found;
  }
  const isRepeated = plan.atMs === atMs && plan.isDamaged !== true;
  const name = isRepeated && (await found.archive.snapshots()).find(({ key }) => key === plan.key);
  return name ? await openBackup(found.archive, name) : undefined;
}

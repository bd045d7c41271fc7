// Backups on one broker: it uploads on request, and runs the rounds while it is the controller.

import { AbortSource } from "@millrace/client-core";
import { readBarrier, roundsOf } from "@millrace/controller";
import { MillraceError, type ResponseOf } from "@millrace/protocol";
import type { Work } from "@millrace/runtime";
import { deletionTime } from "@millrace/runtime";
import { hasSlept } from "../../util/has-slept.js";
import { Archive } from "./archive/archive.js";
import { WatchedStore } from "./archive/watched-store.js";
import { backupAgeMs } from "./backup-age.js";
import { collectGarbage } from "./backups/collect-garbage.js";
import { listBackups } from "./backups/list-backups.js";
import { BackupRound } from "./backups/round.js";
import { isRoundDue, type LastRound } from "./backups/round-due.js";
import { SnapshotSteps } from "./backups/snapshot-steps.js";
import type { StorageBroker } from "./services.js";
import { ReadFaults } from "./tiering/read-faults.js";
import { TieringService } from "./tiering/tiering-service.js";
import { TopicRestores } from "./topic-restore/topic-restores.js";
import { type BackupContext, problemText, Uploader } from "./uploads/uploader.js";

const TICK_MS = 250;
/** Garbage is collected this often within the snapshots' retention: hourly by default. */
const COLLECTIONS_PER_RETENTION = 24;
const OVERDUE_INTERVALS = 3;
const OVERDUE_MS_MIN = 60_000;
const SLOW_REQUEST_MS = 15_000;

const backup = { operation: "the backup" };
const request = { operation: "a request to the object store" };
const collection = { operation: "the deletion of expired backups" };

export class BackupService {
  readonly uploader: Uploader;
  readonly tiering: TieringService;
  readonly restores: TopicRestores;
  readonly #context: BackupContext;
  /** Each tiered partition listens, and Node's `AbortSignal` warns of more than ten listeners. */
  readonly #stop = new AbortSource();
  readonly #startedMs: number;
  readonly #running: Promise<void>;
  #store: WatchedStore | undefined;
  #archive: Archive | undefined;
  #work: Promise<void> | undefined;
  /** It runs beside the rounds, so that it delays none. */
  #collection: Promise<void> | undefined;
  readonly #steps = new SnapshotSteps();
  #last: LastRound = { atMs: Number.NEGATIVE_INFINITY, requested: 0, isRecorded: true };
  #collectedAtMs = Number.NEGATIVE_INFINITY;

  constructor(broker: StorageBroker, url: string) {
    const { clusterId, runtime } = broker;
    const { signal } = this.#stop;
    const openArchive = async (): Promise<Archive> => {
      if (runtime.openObjectStore === undefined) {
        throw new MillraceError("INVALID_CONFIG", "this broker's runtime has no object stores");
      }
      if (this.#archive === undefined) {
        const store = await runtime.openObjectStore(url, signal);
        this.#store ??= new WatchedStore(store, runtime.clock);
        const isDirectory = url.startsWith("file:");
        this.#archive ??= new Archive(this.#store, clusterId, runtime, { isDirectory });
      }
      return this.#archive;
    };
    this.#context = { broker, signal, openArchive };
    const faults = new ReadFaults(this.#context);
    this.uploader = new Uploader(this.#context, faults);
    this.tiering = new TieringService(this.#context, this.uploader, faults);
    this.restores = new TopicRestores(this.#context);
    this.#startedMs = runtime.clock.nowMs();
    this.#running = this.#run();
  }

  /** The age of the last complete backup; without one, the time since this broker's start. */
  get ageMs(): number {
    return backupAgeMs(this.#context.broker, this.#startedMs);
  }

  /** Why the backups are not in order; undefined if they are. */
  get problem(): string | undefined {
    const { config, controller, runtime } = this.#context.broker;
    const intervalMs = config["remote.storage.backup.interval.ms"];
    const overdueMs = Math.max(OVERDUE_MS_MIN, OVERDUE_INTERVALS * intervalMs);
    const isOverdue = Math.min(this.ageMs, runtime.clock.nowMs() - this.#startedMs) > overdueMs;
    const overdue = `no complete backup for ${Math.round(this.ageMs / 1000)} s: the object store is slow, or the controller lacks remote.storage.url`;
    return roundsOf(controller.image).problem ?? (isOverdue ? overdue : undefined);
  }

  list(atMs: number | null): Promise<ResponseOf<"listBackups">> {
    return listBackups(this.#context, atMs);
  }

  async close(): Promise<void> {
    this.#stop.abort(new MillraceError("BROKER_NOT_AVAILABLE", "the broker is stopping"));
    await Promise.all([
      this.#running,
      this.#work?.then(() => this.#collection),
      this.#collection,
      this.uploader.whenIdle(),
      this.tiering.stopped,
      this.restores.stopped,
    ]);
  }

  async #run(): Promise<void> {
    const { broker, signal } = this.#context;
    const { clock, stalls } = broker.runtime;
    while (await hasSlept(clock, TICK_MS, signal)) {
      this.#report(backup, this.problem);
      const waitMs = this.#store?.longestWaitMs ?? 0;
      const slow = `no response for ${Math.round(waitMs / 1000)} s: the object store hangs or is slow`;
      this.#report(request, waitMs < SLOW_REQUEST_MS ? undefined : slow);
      if (broker.controller.controllerId !== broker.nodeId) {
        stalls?.resolved(collection);
      } else if (this.#work === undefined && this.#isDue()) {
        this.#work = this.#backUp().finally(() => {
          this.#work = undefined;
        });
      }
    }
  }

  #report(work: Work, problem: string | undefined): void {
    const { stalls } = this.#context.broker.runtime;
    if (problem === undefined) {
      stalls?.resolved(work);
    } else {
      stalls?.blocked(work, problem);
    }
  }

  #isDue(): boolean {
    const { config, controller, runtime } = this.#context.broker;
    const intervalMs = config["remote.storage.backup.interval.ms"];
    return isRoundDue(roundsOf(controller.image), this.#last, { clock: runtime.clock, intervalMs });
  }

  /** Never rejects. */
  async #backUp(): Promise<void> {
    const { broker, signal } = this.#context;
    const { controller, runtime } = broker;
    const { requested } = roundsOf(controller.image);
    this.#last = { atMs: runtime.clock.monotonicMs(), requested, isRecorded: false };
    try {
      await readBarrier(controller);
      const before = roundsOf(controller.image);
      const round = new BackupRound(this.#context, before);
      const problem = await this.#context
        .openArchive()
        .then((archive) => round.run(archive))
        .catch(problemText);
      if (signal.aborted || controller.controllerId !== broker.nodeId) {
        return;
      }
      if (problem !== null) {
        runtime.logger.warn({ problem }, "the backup failed or is incomplete; retrying");
      }
      const { claimed, timeMs: startedMs } = round;
      const outcome = { served: before.requested, claimed, startedMs, problem };
      await controller.submit("endBackup", outcome);
      this.#last = { ...this.#last, isRecorded: true };
    } catch (error) {
      runtime.logger.warn({ error }, "the controller cannot record the backup; retrying");
      return;
    }
    this.#collection ??= this.#collect().finally(() => {
      this.#collection = undefined;
    });
  }

  /** Also runs after a failed round, because a full store recovers only by deletions. */
  async #collect(): Promise<void> {
    const { config, controller, runtime } = this.#context.broker;
    const { clock, logger, stalls } = runtime;
    const retentionMs = config["remote.storage.backup.retention.ms"];
    const isDue =
      clock.monotonicMs() - this.#collectedAtMs >= retentionMs / COLLECTIONS_PER_RETENTION;
    if (!isDue || this.#archive === undefined) {
      return;
    }
    try {
      // The last complete backup stays, however many incomplete ones follow it.
      const { completeMs } = roundsOf(controller.image);
      const expiredMs = deletionTime(clock) - retentionMs;
      const expiredBeforeMs = completeMs < 0 ? expiredMs : Math.min(expiredMs, completeMs);
      const refusal = await collectGarbage(this.#archive, {
        controller,
        expiredBeforeMs,
        steps: this.#steps,
        whenRoundEnds: () => this.#work,
      });
      this.#collectedAtMs = clock.monotonicMs();
      if (refusal !== undefined) {
        throw refusal;
      }
      stalls?.resolved(collection);
    } catch (error) {
      if (!this.#context.signal.aborted) {
        stalls?.blocked(collection, error);
        logger.warn({ error }, "expired backups cannot be deleted; retrying");
      }
    }
  }
}

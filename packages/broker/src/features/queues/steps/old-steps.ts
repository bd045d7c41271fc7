// Trims the steps of the runs that have ended (ADR 73, ADR 75). Retention never deletes steps, so any doubt keeps them.
//
// Invariants:
//   1. A run stays while it has a record younger than its `keepMs`, and while its job is unfinished or delayed.
//   2. The run of an open letter stays for 45 days, unless a disk is tight.
//   3. The steps of a job that can return go only after its run has the record `lost` behind them. That record is
//      written again whenever it is about to go itself.

import { holdRefusals, readOnlyReason, roleOf, type TopicImage } from "@millrace/controller";
import { deadLetterTopicOf, type Offset, type PartitionHold } from "@millrace/protocol";
import { deletionTime, SharedRun } from "@millrace/runtime";
import type { StepHolds, WeighedSteps } from "../../../extensions.js";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { Partition } from "../../../partitions/partition.js";
import { ClusterRequests, demandSuccess } from "../../cluster-requests.js";
import { PeerLog } from "../letters/peer-log.js";
import { StoredRun } from "../letters/stored-run.js";
import type { QueueBroker } from "../services.js";
import { isYoung, keepMsOf, oldRunsIn, RUNS_MAX, type Run, recordsIn } from "./old-runs.js";
import { type Need, RunNeeds } from "./run-needs.js";

/** An open letter keeps its steps for this long after its failure, or after their topic got its role. */
const FAILED_MS_MAX = 45 * 86_400_000;
const TRIM_TIMEOUT_MS = 4_000;
const MARKS_AT_ONCE = 32;

/** A run that stays. Without a need it is young. */
interface Stop {
  readonly run: Run;
  readonly need: Need | undefined;
}

/** The findings of a pass. While its first stop lasts, the next pass reads no log. */
interface Finding {
  /** The ids of the topics, the leader's epoch, and the log's end if no other run is old. */
  readonly basis: string;
  readonly queue: string;
  readonly first: Stop;
  /** When the first stop ends at the latest; null unless it is a letter's. */
  readonly untilMs: number | null;
  /** The first stop for an unfinished job. */
  firm: Stop | undefined;
  /** The first stop that no letter causes. */
  next: Run | undefined;
  readonly holdsOthers: boolean;
  /** The bytes of all old records. */
  readonly bytes: number;
}

/** Returns the bytes from a run's first record on that are older than its `keepMs`. A pass may have read only some. */
function bytesFrom(partition: Partition, { bytes }: Finding, run: Run, nowMs: number): number {
  const { lastStableOffset: highWatermark, log, logStartOffset } = partition;
  const retentionMs = keepMsOf(run);
  const rules = { retentionMs, retentionBytes: -1, highWatermark, logStartOffset, nowMs };
  const kept = log.forecastRetention({ ...rules, keptOffset: run.firstOffset });
  return Math.max(
    bytes - run.bytesBefore,
    log.forecastRetention(rules).freedBytes - kept.freedBytes,
  );
}

export class OldSteps implements StepHolds {
  readonly #broker: QueueBroker;
  readonly #findings = new WeakMap<Partition, Finding>();
  /** The bytes for which the failed jobs of a partition are to give way. */
  readonly #wantedBytes = new WeakMap<Partition, number>();
  readonly #passedEpochs = new WeakMap<Partition, number>();
  readonly #pass = new SharedRun(() => this.#trimAll());

  constructor(broker: QueueBroker) {
    this.#broker = broker;
  }

  trim(): Promise<void> {
    return this.#pass.run();
  }

  /** Whether a pass should run before its time: for a tight disk, or because a new leader knows no hold yet. */
  get isPassDue(): boolean {
    const refusals = [...holdRefusals.all(this.#broker.controller.image).values()];
    return this.#led().some(
      ([{ topicId }, partition]) =>
        refusals.some((it) => it.topicId === topicId) ||
        this.#wantedBytes.has(partition) ||
        this.#passedEpochs.get(partition) !== partition.leaderEpoch,
    );
  }

  /** Returns the job that kept the old steps of other jobs at the last pass. */
  holdOf(partition: Partition): PartitionHold | undefined {
    const found = this.#holding(partition);
    return (
      found && {
        holder: found.queue,
        offset: found.first.run.firstOffset,
        jobId: found.first.run.jobId,
        heldBytes: bytesFrom(partition, found, found.first.run, this.#nowMs),
        kind: found.untilMs === null ? "jobs" : "letters",
        untilMs: found.untilMs,
        isOfTombstones: false,
        isOfSteps: true,
        others: [],
      }
    );
  }

  weigh(): WeighedSteps[] {
    return this.#led().flatMap(([, partition]) => {
      const found = this.#holding(partition);
      if (found === undefined) {
        return [];
      }
      const { firm } = found;
      const failedBytes = this.#failedBytes(partition, found);
      return {
        partition,
        failedBytes,
        firmBytes: firm ? bytesFrom(partition, found, firm.run, this.#nowMs) : 0,
        firmOffset: firm?.run.firstOffset ?? 0,
        giveWay: () => this.#wantedBytes.set(partition, failedBytes),
      };
    });
  }

  get #nowMs(): number {
    return deletionTime(this.#broker.runtime.clock);
  }

  #holding(partition: Partition): Finding | undefined {
    const found = this.#findings.get(partition);
    const isCurrent = found && found.first.run.firstOffset >= partition.logStartOffset;
    return isCurrent && found.holdsOthers && found.first.need ? found : undefined;
  }

  #failedBytes(partition: Partition, found: Finding): number {
    const [from, to] = [found.first.run, found.next].map((run) =>
      run ? bytesFrom(partition, found, run, this.#nowMs) : 0,
    );
    return Math.max(0, (from ?? 0) - (to ?? 0));
  }

  #led(): (readonly [TopicImage, Partition])[] {
    const { controller, partitions } = this.#broker;
    return [...controller.image.topicsById.values()]
      .flatMap((topic) => partitions.ledOf(topic).map((partition) => [topic, partition] as const))
      .filter(([, { log }]) => log.config.hasKeyIndex)
      .filter(([{ topicId }]) => roleOf(controller.image, topicId)?.role === "steps");
  }

  async #trimAll(): Promise<void> {
    for (const [topic, partition] of this.#led()) {
      this.#passedEpochs.set(partition, partition.leaderEpoch);
      try {
        while (await this.#trim(topic, partition)) {
          // The partition had more old runs than one pass takes.
        }
      } catch (error) {
        const { logger } = this.#broker.runtime;
        const fields = { topic: topic.name, partition: partition.partition, error };
        logger.warn(fields, "old steps could not be deleted; the next pass tries again");
      }
    }
  }

  /** Resolves to whether more runs may be ready to go. */
  async #trim(steps: TopicImage, partition: Partition): Promise<boolean> {
    const { controller, runtime } = this.#broker;
    const { owner: queue = "", sinceMs = 0 } = roleOf(controller.image, steps.topicId) ?? {};
    const names = [queue, deadLetterTopicOf(queue)];
    const [jobs, letters] = names.map((name) => controller.image.topicsByName.get(name));
    const wantedBytes = this.#wantedBytes.get(partition);
    this.#wantedBytes.delete(partition);
    // A mirror's copy follows its source.
    if ([steps, jobs, letters].some((it) => it && readOnlyReason(controller.image, it.topicId))) {
      return false;
    }
    const needs = new RunNeeds(this.#broker, jobs, letters);
    const log = await PeerLog.open(this.#broker, steps, partition.partition);
    const basisOf = (holdsOthers: boolean): string =>
      [
        jobs?.topicId,
        letters?.topicId,
        log.bounds.leaderEpoch,
        holdsOthers || log.bounds.end,
      ].join();
    const known = this.#findings.get(partition);
    const isKnown =
      known?.basis === basisOf(known?.holdsOthers === true) &&
      known.first.run.firstOffset >= log.bounds.start;
    if (isKnown && wantedBytes === undefined && (await this.#lasts(known, needs))) {
      return false;
    }
    const nowMs = this.#nowMs;
    const all = recordsIn(log, [{ from: 0, to: log.bounds.end }], runtime.clock);
    const { bytes, end, runs } = await oldRunsIn(all, nowMs);
    // A worker creates a deleted topic of letters again, without the letters of the earlier runs.
    const lettersSinceMs = letters && roleOf(controller.image, letters.topicId)?.sinceMs;
    const areLettersNewer = (lettersSinceMs ?? 0) > (runs[0]?.newestMs ?? 0);
    const doubted = names.filter((_, at) => (at === 0 ? !jobs : !letters || areLettersNewer));
    if (runs.length === 0 || (await this.#mayReturn(doubted))) {
      this.#findings.delete(partition);
      return false;
    }
    const needOf = await needs.of(runs);
    const endOf = (need: Need | undefined): number | null =>
      need?.by === "letter" ? Math.max(need.failedAtMs, sinceMs) + FAILED_MS_MAX : null;
    const stops = runs.flatMap((run): Stop | [] => {
      const need = run.loss ? undefined : needOf(run);
      const isNeeded = need !== undefined && nowMs < (endOf(need) ?? Number.POSITIVE_INFINITY);
      return isNeeded || isYoung(run, nowMs) ? { run, need: isNeeded ? need : undefined } : [];
    });
    const mayGiveWay = ({ need, run }: Stop): boolean =>
      need?.by === "letter" && !isYoung(run, nowMs);
    const findingFrom = ([first, ...others]: readonly Stop[]): Finding | undefined => {
      const holdsOthers = first?.run !== runs.at(-1);
      const next = first && [first, ...others].find((stop) => !mayGiveWay(stop));
      const firm = first && [first, ...others].find(({ need }) => need && need.by !== "letter");
      const rest = { queue, firm, next: next?.run, holdsOthers, bytes };
      return first && { ...rest, basis: basisOf(holdsOthers), first, untilMs: endOf(first.need) };
    };
    let found = findingFrom(stops);
    // The wish rests on an estimate. No job loses its steps for far less space than that.
    if (
      found &&
      wantedBytes !== undefined &&
      2 * this.#failedBytes(partition, found) >= wantedBytes
    ) {
      const at = stops.findIndex((stop) => !mayGiveWay(stop));
      found = findingFrom(at < 0 ? [] : stops.slice(at));
    }
    const stopOffset = found?.first.run.firstOffset ?? end;
    // A run with only notes has no step to repeat.
    const lost = runs.filter(
      (it) => it.firstOffset < stopOffset && it.hasStarted && it.loss !== "marked" && needOf(it),
    );
    const beforeOffset = Math.min(stopOffset, await this.#markLost(steps, lost));
    this.#findings.delete(partition);
    // After a change of leader, the offsets may belong to other records.
    if (
      beforeOffset > partition.logStartOffset &&
      partition.leaderEpoch === log.bounds.leaderEpoch
    ) {
      await this.#deleteBefore(partition, beforeOffset);
    }
    if (found && beforeOffset === stopOffset) {
      this.#findings.set(partition, found);
    }
    return found === undefined && beforeOffset === end && runs.length === RUNS_MAX;
  }

  /** Resolves to whether the first stop lasts, and forgets a later one that has ended. */
  async #lasts(found: Finding, needs: RunNeeds): Promise<boolean> {
    const { firm, first, untilMs } = found;
    const lasts = first.need
      ? this.#nowMs < (untilMs ?? Number.POSITIVE_INFINITY) && (await needs.lasts(first.need))
      : isYoung(first.run, this.#nowMs);
    if (lasts && firm?.need && firm !== first && !(await needs.lasts(firm.need))) {
      found.firm = undefined;
    }
    if (found.next && found.next !== found.firm?.run && !isYoung(found.next, this.#nowMs)) {
      found.next = found.firm?.run;
    }
    return lasts;
  }

  /** Resolves to whether a restore could bring back a deleted topic with one of the names. */
  async #mayReturn(names: readonly string[]): Promise<boolean> {
    for (const name of names) {
      if (await this.#broker.extensions.hasBackupOf?.(name)) {
        return true;
      }
    }
    return false;
  }

  /** Resolves to the first offset of the runs that have got a record meanwhile, and so must stay. */
  async #markLost(steps: TopicImage, runs: readonly Run[]): Promise<Offset> {
    let keptOffset = Number.POSITIVE_INFINITY;
    const mark = async (run: Run): Promise<void> => {
      const stored = await StoredRun.read(this.#broker, steps, run.runId);
      if (stored.last?.offset !== run.lastOffset || !(await stored.append("lost", run))) {
        keptOffset = Math.min(keptOffset, run.firstOffset);
      } else if (run.loss === undefined) {
        const fields = { topic: steps.name, jobId: run.jobId };
        this.#broker.runtime.logger.warn(fields, "a failed job loses its stored steps");
      }
    };
    await inParallel(runs, mark, MARKS_AT_ONCE);
    return keptOffset;
  }

  async #deleteBefore({ partition, topicId }: Partition, beforeOffset: Offset): Promise<void> {
    const request = {
      partitions: [{ topicId, partition, beforeOffset }],
      timeoutMs: TRIM_TIMEOUT_MS,
    };
    const requests = new ClusterRequests(this.#broker);
    const { body } = await requests.request(this.#broker.nodeId, "deleteRecords", request);
    demandSuccess(body.partitions);
  }
}

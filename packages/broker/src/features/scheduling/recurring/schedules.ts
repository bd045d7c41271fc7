// The schedules in one partition of `__millrace_scheduled`. A schedule waits like a delayed record.
// When it is due, one batch replaces it by its successor and by a run, which a spool delivers.

import { textBytes } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import { readBarrier } from "@millrace/controller";
import {
  encodeCbor,
  formatIdMark,
  labelOf,
  type Offset,
  partitionForKey,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  RECORD_MARK_HEADER,
  type Recurrence,
  type RequestOf,
  reasonOf,
  SCHEDULE_ID_HEADER,
  SCHEDULE_TIME_HEADER,
  SEND_ID_HEADER,
  sendIdText,
  shortHash,
} from "@millrace/protocol";
import { inSlices, timeSlices } from "@millrace/runtime";
import { sameBytes } from "../../../util/same-bytes.js";
import type { SchedulerContext } from "../context.js";
import type { Names } from "../labels/names.js";
import type { Plan, Rounds } from "../labels/rounds.js";
import { tombstoneOf } from "../log/delay-log.js";
import type { ListedSchedule } from "../replica/delay-index.js";
import { isReadOnly } from "../waiting/backlog.js";
import { type Authorize, demandWritable } from "../waiting/change-checks.js";
import {
  type Entry,
  type EntryContent,
  type EntryHead,
  enclose,
  type NewRecord,
  nameOf,
  newKey,
  openEnvelope,
} from "../waiting/entry.js";
import { firstRunOf, refuseMisread } from "./recurrence.js";
import { afterRun, firstTimes, isAhead, type RunTimes, rewound } from "./run-times.js";

export type Definition = RequestOf<"upsertSchedule">;

/** A due schedule, and its times after this run; undefined if no run follows. */
interface DueSchedule {
  readonly id: string;
  readonly entry: Entry;
  readonly next: RunTimes | undefined;
}

const operation = "running a schedule";
/** A cron expression with a time zone takes about a millisecond. */
const SLICE_MS = 10;

interface Run {
  readonly id: string;
  readonly recurrence: Recurrence | null | undefined;
  readonly topic: string;
  readonly dueAtMs: number;
  /** The time of the schedule's next run; undefined if none follows, or this run is out of turn. */
  readonly nextMs?: number | undefined;
}

/**
 * A restored schedule makes one run for all the times that it has missed. The time of the next run
 * gives that run the send id of the last of them.
 */
function sendIdOf({ dueAtMs, id, nextMs, recurrence, topic }: Run): string {
  const { cron, everyMs, timeZone } = recurrence ?? {};
  const time = nextMs === undefined ? `@${dueAtMs.toString(36)}` : `<${nextMs.toString(36)}`;
  return sendIdText(topic, shortHash(JSON.stringify([id, cron, timeZone, everyMs])) + time);
}

/** Returns the headers that a run has beside its schedule's own. */
export const runHeaders = (run: Run): Entry["headers"] => [
  { key: SEND_ID_HEADER, value: textBytes(sendIdOf(run)) },
  { key: SCHEDULE_ID_HEADER, value: textBytes(run.id) },
  { key: SCHEDULE_TIME_HEADER, value: textBytes(String(run.dueAtMs)) },
];

/** Returns a unique schedule's headers. Its id becomes the record id of each run, and no window drops a run. */
export function uniqueHeaders({ headers, id }: Definition): Definition["headers"] {
  return [
    ...headers.filter(({ key }) => key !== RECORD_COPY_HEADER && key !== RECORD_MARK_HEADER),
    { key: RECORD_ID_HEADER, value: textBytes(id) },
    { key: RECORD_MARK_HEADER, value: textBytes(formatIdMark(id, { rule: "replace" })) },
  ];
}

export class Schedules {
  readonly #context: SchedulerContext;
  readonly #names: Names;
  readonly #rounds: Rounds;
  /** The ids of the schedules that health names, because their next run is unknown. */
  readonly #blocked = new Set<string>();
  /** The ids of the schedules that health names, because they are ahead of the clock. */
  readonly #ahead = new Set<string>();

  constructor(context: SchedulerContext, names: Names, rounds: Rounds) {
    this.#context = context;
    this.#names = names;
    this.#rounds = rounds;
  }

  get #byOffset(): ReadonlyMap<Offset, ListedSchedule> {
    return this.#context.index.schedules;
  }

  /** The entry is about to leave the index. */
  remove(offset: Offset): void {
    const subject = this.#byOffset.get(offset)?.id;
    if (subject !== undefined) {
      this.#blocked.delete(subject);
      this.#context.services.runtime.stalls?.resolved({ operation, subject });
    }
  }

  stop(): void {
    for (const subject of [...this.#blocked, ...this.#ahead]) {
      this.#context.services.runtime.stalls?.resolved({ operation, subject });
    }
  }

  /** Resolves to those of the ids that a schedule of an existing topic has. */
  async takenAmong(ids: readonly string[]): Promise<Set<string>> {
    const found = await this.#rounds.read(() => this.#names.findAll(ids.map(nameOf.schedule)));
    const { topicsById } = this.#context.services.controller.image;
    const isTaken = (id: string): boolean =>
      found.get(nameOf.schedule(id))?.some(({ topicId }) => topicsById.has(topicId)) === true;
    return new Set(ids.filter(isTaken));
  }

  /** Resolves to a page in the order of the ids. */
  page(
    after: string,
    limit: number,
    isWanted: (schedule: ListedSchedule) => boolean,
  ): Promise<{ readonly items: ListedSchedule[]; readonly hasMore: boolean }> {
    const { clock } = this.#context.services.runtime;
    return this.#rounds.read(() =>
      inSlices(
        this.#context.index.schedulesById.page(after, limit, isWanted),
        timeSlices(clock, SLICE_MS),
      ),
    );
  }

  /**
   * Resolves to the time of the next run, which stays unless the recurrence changes.
   * @param demandRoom throws if there is no room for a new id beside this many others
   */
  upsert(
    definition: Definition,
    authorize: Authorize,
    demandRoom: (count: number) => void,
  ): Promise<number> {
    const { controller, runtime } = this.#context.services;
    const { id, recurrence, topicId } = definition;
    return this.#rounds.change(async (): Promise<Plan<number>> => {
      const { all, live } = await this.#find(id, authorize);
      const kept = live.find(({ label }) => isSameRecurrence(recurrence, label?.recurrence));
      if (kept !== undefined && all.length === 1 && isSameRecord(kept, definition)) {
        return { carryOut: () => kept.dueAtMs };
      }
      if (kept === undefined) {
        refuseMisread(recurrence);
      }
      const carryOut = async (): Promise<number> => {
        demandWritable(controller.image, topicId);
        if (all.length === 0) {
          demandRoom(this.#byOffset.size);
        }
        const nowMs = runtime.clock.nowMs();
        const times = kept ? timesOf(kept) : firstTimes(firstRunOf(recurrence, nowMs), nowMs);
        const label = { ...labelOf("schedule", id), recurrence };
        const schedule = withTimes({ ...definition, partition: 0, label }, times);
        const topic = controller.image.topicsById.get(topicId);
        const runs =
          definition.runsAtOnce === true && live.length === 0
            ? [runOf({ ...schedule, dueAtMs: Math.floor(nowMs) }, id, topic)]
            : [];
        await this.#replace(all, [...runs, schedule]);
        this.#context.counts.runs.started += runs.length;
        await this.#retireRefusedRuns(all);
        return times.dueAtMs;
      };
      return { subject: id, carryOut };
    });
  }

  /** Resolves to false if no schedule has the id. */
  delete(id: string, authorize: Authorize): Promise<boolean> {
    return this.#rounds.change(async () => {
      const { all, live, readOnly } = await this.#find(id, authorize);
      const carryOut = async (): Promise<boolean> => {
        for (const entry of live.length > 0 ? live : readOnly) {
          authorize(entry);
          demandWritable(this.#context.services.controller.image, entry.topicId);
        }
        await this.#replace(all, []);
        await this.#retireRefusedRuns(all);
        return live.length > 0;
      };
      return { subject: id, carryOut };
    });
  }

  /** Runs due schedules, within a round. Resolves to their offsets, except where the topic has become read-only. */
  async run(offsets: readonly Offset[]): Promise<readonly Offset[]> {
    if (offsets.length === 0) {
      return offsets;
    }
    const { counts, log, services } = this.#context;
    const { controller, runtime } = services;
    const entries = [...(await log.read(offsets, openEnvelope)).values()];
    const due = await this.#withNextTimes(entries);
    const stuck = await this.#stuckRuns(entries);
    if (entries.some(({ topicId }) => !controller.image.topicsById.has(topicId))) {
      await readBarrier(controller);
    }
    const { image } = controller;
    const staying = new Set(
      entries.flatMap(({ offset, topicId }) => (isReadOnly(image, topicId) ? [offset] : [])),
    );
    const outcomes: ("merged" | "started")[] = [];
    const changeOf = ({ entry, id, next }: DueSchedule): NewRecord[] => {
      const { topicId } = entry;
      const topic = image.topicsById.get(topicId);
      if (topic === undefined) {
        runtime.logger.warn(
          { schedule: id, topicId },
          "a schedule has ended: its topic was deleted",
        );
        return this.#replacement([entry], []);
      }
      const isStuck = stuck.has(runNameOf(entry));
      outcomes.push(isStuck ? "merged" : "started");
      const runs = isStuck ? [] : [runOf(entry, id, topic, next?.dueAtMs)];
      return this.#replacement(
        [entry],
        next === undefined ? runs : [...runs, withTimes(entry, next)],
      );
    };
    await log.writeGroups(due.filter(({ entry }) => !staying.has(entry.offset)).map(changeOf));
    for (const outcome of outcomes) {
      counts.runs[outcome] += 1;
    }
    return offsets.filter((offset) => !staying.has(offset));
  }

  /** Leaves out the schedules whose next run this broker cannot compute, and reports them. */
  async #withNextTimes(entries: readonly Entry[]): Promise<DueSchedule[]> {
    const { controller, runtime } = this.#context.services;
    const nextSlice = timeSlices(runtime.clock, SLICE_MS);
    const due: DueSchedule[] = [];
    for (const entry of entries) {
      await nextSlice();
      const schedule = this.#byOffset.get(entry.offset);
      if (schedule === undefined) {
        continue;
      }
      const { id, recurrence, topicId } = schedule;
      try {
        due.push({ id, entry, next: afterRun(recurrence, timesOf(entry), runtime.clock.nowMs()) });
      } catch (error) {
        if (controller.image.topicsById.has(topicId)) {
          // The broker that accepted the schedule may know more time zones than this one.
          const remedy = "update this broker's Node.js, or change the schedule";
          this.#blocked.add(id);
          runtime.stalls?.blocked({ operation, subject: id }, `${reasonOf(error)}: ${remedy}`);
        } else {
          due.push({ id, entry, next: undefined });
        }
      }
    }
    return due;
  }

  /** Returns a schedule from the future to the runs that it has skipped, or reports it. */
  rewind(offset: Offset): Promise<void> {
    const { controller, runtime } = this.#context.services;
    return this.#rounds.change(async () => {
      const schedule = this.#byOffset.get(offset);
      const entry = schedule && (await this.#context.log.read([offset], openEnvelope)).get(offset);
      const carryOut = async (): Promise<void> => {
        if (!schedule || !entry || isReadOnly(controller.image, entry.topicId)) {
          return;
        }
        const { id, recurrence } = schedule;
        const nowMs = runtime.clock.nowMs();
        const times = rewound(recurrence, timesOf(entry), nowMs);
        if (times !== undefined) {
          await this.#replace([entry], [withTimes(entry, times)]);
          runtime.logger.warn({ schedule: id }, "the clock went back, so a schedule runs earlier");
        } else if (isAhead(recurrence, entry.dueAtMs, nowMs)) {
          const cause = `its runs until ${new Date(entry.dueAtMs).toISOString()} took place while the clock was ahead: correct the clock, or run millrace schedules delete and upsert`;
          this.#ahead.add(id);
          runtime.stalls?.blocked({ operation, subject: id }, cause);
          runtime.logger.warn({ schedule: id }, `a schedule waits, because ${cause}`);
        }
      };
      return { subject: schedule?.id, carryOut };
    });
  }

  /** Ends the reports of `rewind`, because the clock has jumped again. */
  endClockReports(): void {
    for (const subject of this.#ahead) {
      this.#context.services.runtime.stalls?.resolved({ operation, subject });
    }
    this.#ahead.clear();
  }

  /** Cancels the schedules' runs that their topics refuse, so that they hold up no later version. */
  async #retireRefusedRuns(
    schedules: readonly Entry[],
    isKept: (run: Entry) => boolean = () => false,
  ): Promise<void> {
    const { count, spoolAt, log } = this.#context;
    const names = schedules.map(runNameOf);
    const refused = [...(await this.#names.findAll(names)).values()]
      .flat()
      .flatMap(({ offset }) => (spoolAt(offset)?.refused.has(offset) ? [offset] : []));
    const runs = [...(await log.read(refused, openEnvelope)).values()].filter(
      (run) => !isKept(run) && spoolAt(run.offset)?.reserve(run.offset),
    );
    await log.writeAll(runs.map(tombstoneOf));
    for (const { offset, topicId } of runs) {
      spoolAt(offset)?.remove(offset);
      count(topicId, "cancelled");
    }
  }

  /** Returns the names of the runs that cannot reach their topics. Each stands for the later ones too. */
  async #stuckRuns(schedules: readonly Entry[]): Promise<ReadonlySet<string>> {
    const byName = new Map(schedules.map((schedule) => [runNameOf(schedule), schedule]));
    // A run of an earlier version may have been refused after the upsert.
    await this.#retireRefusedRuns(schedules, (run) => {
      const schedule = byName.get(runNameOf(run));
      return schedule === undefined || isRunOf(schedule, run);
    });
    const isStuck = ({ offset }: EntryHead): boolean =>
      this.#context.spoolAt(offset)?.isStuck(offset) === true;
    const found = await this.#names.findAll([...byName.keys()]);
    return new Set([...found].flatMap(([name, runs]) => (runs.some(isStuck) ? [name] : [])));
  }

  /** `all` are the entries that a change replaces, and `live` those of them whose topic exists. */
  async #find(
    id: string,
    authorize: Authorize,
  ): Promise<Record<"all" | "live" | "readOnly", Entry[]>> {
    const { log, services } = this.#context;
    const offsets = (await this.#names.find(nameOf.schedule(id))).map(({ offset }) => offset);
    const entries = [...(await log.read(offsets, openEnvelope)).values()];
    const { image } = services.controller;
    const readOnly = entries.filter(({ topicId }) => isReadOnly(image, topicId));
    const all = entries.filter((entry) => !readOnly.includes(entry));
    const live = all.filter(({ topicId }) => image.topicsById.has(topicId));
    for (const entry of live) {
      authorize(entry);
    }
    return { all, live, readOnly };
  }

  #replace(old: readonly Entry[], fresh: readonly EntryContent[]): Promise<void> {
    return this.#context.log.write(this.#replacement(old, fresh));
  }

  #replacement(old: readonly Entry[], fresh: readonly EntryContent[]): NewRecord[] {
    const { random } = this.#context.services.runtime;
    return [...old.map(tombstoneOf), ...fresh.map((content) => enclose(content, newKey(random)))];
  }
}

const runNameOf = ({ label, topicId }: Entry): string => nameOf.run(topicId, label?.name ?? "");

const timesOf = ({ dueAtMs, label }: Entry): RunTimes => ({
  dueAtMs,
  skipped: label?.skipped ?? [],
  resumesAt: label?.resumesAt ?? 0,
});

function withTimes(
  schedule: Omit<EntryContent, "dueAtMs">,
  { dueAtMs, ...past }: RunTimes,
): EntryContent {
  return { ...schedule, dueAtMs, label: schedule.label && { ...schedule.label, ...past } };
}

const runHeaderNames = [SEND_ID_HEADER, SCHEDULE_ID_HEADER, SCHEDULE_TIME_HEADER];

const withoutRunHeaders = (entry: Entry): Entry => ({
  ...entry,
  headers: entry.headers.filter(({ key }) => !runHeaderNames.includes(key)),
});

const isRunOf = (schedule: Entry, run: Entry): boolean =>
  isSameRecord(withoutRunHeaders(schedule), withoutRunHeaders(run));

function runOf(
  schedule: EntryContent,
  id: string,
  topic: TopicImage | undefined,
  nextMs?: number,
): EntryContent {
  const { dueAtMs, headers, key, label } = schedule;
  const run = { id, recurrence: label?.recurrence, topic: topic?.name ?? "", dueAtMs, nextMs };
  return {
    ...schedule,
    partition: partitionForKey(key ?? textBytes(id), topic?.partitions.length ?? 1),
    label: labelOf("run", id),
    headers: [...headers, ...runHeaders(run)],
  };
}

const isSameRecurrence = (one: Recurrence, other: Recurrence | null | undefined): boolean =>
  one.cron === other?.cron && one.timeZone === other.timeZone && one.everyMs === other.everyMs;

function isSameRecord(entry: Entry, definition: Entry | Definition): boolean {
  const bytesOf = ({ headers, key, topicId, value }: Entry | Definition): Uint8Array =>
    encodeCbor([topicId, key, value, headers.map((it) => [it.key, it.value])]);
  return sameBytes(bytesOf(entry), bytesOf(definition));
}

// The schedules in one partition of `__millrace_scheduled`. A schedule waits like a delayed record.
// When it is due, one batch replaces it by its successor and by a run, which a lane delivers.

import { textBytes } from "@millrace/client-core";
import { readBarrier } from "@millrace/controller/internal";
import {
  encodeCbor,
  type Offset,
  partitionForKey,
  type RequestOf,
  reasonOf,
  type TopicId,
} from "@millrace/protocol";
import {
  labelOf,
  type Recurrence,
  SCHEDULE_ID_HEADER,
  SCHEDULE_TIME_HEADER,
} from "@millrace/protocol/internal";
import { isReadOnly } from "./backlog.js";
import { type Authorize, demandWritable } from "./change-checks.js";
import type { SchedulerContext } from "./context.js";
import { type Entry, type EntryContent, enclose, nameOf, newKey, openEnvelope } from "./entry.js";
import type { Names } from "./names.js";
import { firstRunOf, nextRunOf } from "./recurrence.js";
import type { Plan, Rounds } from "./rounds.js";
import { type ScheduledEnvelope, tombstoneOf } from "./schedule-log.js";

export type Definition = RequestOf<"upsertSchedule">;

export interface ListedSchedule {
  readonly id: string;
  readonly topicId: TopicId;
  readonly recurrence: Recurrence;
  readonly nextAt: number;
}

const operation = "running a schedule";

/** Returns the headers that a run has beside its schedule's own. */
export const runHeaders = (id: string, dueAtMs: number): Entry["headers"] => [
  { key: SCHEDULE_ID_HEADER, value: textBytes(id) },
  { key: SCHEDULE_TIME_HEADER, value: textBytes(String(dueAtMs)) },
];

export class Schedules {
  readonly #context: SchedulerContext;
  readonly #names: Names;
  readonly #rounds: Rounds;
  readonly #byOffset = new Map<Offset, ListedSchedule>();

  constructor(context: SchedulerContext, names: Names, rounds: Rounds) {
    this.#context = context;
    this.#names = names;
    this.#rounds = rounds;
  }

  add(topicId: TopicId, { dueAtMs: nextAt, label, offset }: ScheduledEnvelope): void {
    if (label?.recurrence) {
      this.#byOffset.set(offset, { id: label.name, topicId, recurrence: label.recurrence, nextAt });
    }
  }

  remove(offset: Offset): void {
    const subject = this.#byOffset.get(offset)?.id;
    if (subject !== undefined) {
      this.#byOffset.delete(offset);
      this.#context.services.runtime.stalls?.resolved({ operation, subject });
    }
  }

  stop(): void {
    for (const { id: subject } of this.#byOffset.values()) {
      this.#context.services.runtime.stalls?.resolved({ operation, subject });
    }
  }

  list(): Promise<ListedSchedule[]> {
    return this.#rounds.read(() => [...this.#byOffset.values()]);
  }

  /** Resolves to the time of the next run, which stays unless the recurrence changes. */
  upsert(definition: Definition, authorize: Authorize): Promise<number> {
    const { controller, runtime } = this.#context.services;
    const { id, recurrence, topicId } = definition;
    return this.#rounds.change(async (): Promise<Plan<number>> => {
      const { all, live } = await this.#find(id, authorize);
      const kept = live.find(({ label }) => isSameRecurrence(recurrence, label?.recurrence));
      if (kept !== undefined && all.length === 1 && isSameRecord(kept, definition)) {
        return { carryOut: () => kept.dueAtMs };
      }
      const carryOut = async (): Promise<number> => {
        demandWritable(controller.image, topicId);
        const dueAtMs = kept?.dueAtMs ?? firstRunOf(recurrence, runtime.clock.nowMs());
        const label = { ...labelOf("schedule", id), recurrence };
        await this.#replace(all, [{ ...definition, partition: 0, dueAtMs, label }]);
        return dueAtMs;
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
        return live.length > 0;
      };
      return { subject: id, carryOut };
    });
  }

  /** Runs a due schedule, within a round. Resolves to false if its topic has become read-only. */
  async run(offset: Offset): Promise<boolean> {
    const { controller, runtime } = this.#context.services;
    const schedule = this.#byOffset.get(offset);
    const entry = (await this.#context.log.read([offset], openEnvelope)).get(offset);
    if (schedule === undefined || entry === undefined) {
      return true;
    }
    const { id, topicId } = schedule;
    const isStuck = await this.#hasStuckRun(schedule);
    if (!controller.image.topicsById.has(topicId)) {
      await readBarrier(controller);
    }
    if (isReadOnly(controller.image, topicId)) {
      return false;
    }
    const topic = controller.image.topicsById.get(topicId);
    if (topic === undefined) {
      await this.#replace([entry], []);
      runtime.logger.warn({ schedule: id, topicId }, "a schedule has ended: its topic was deleted");
      return true;
    }
    let nextMs: number | undefined;
    try {
      nextMs = nextRunOf(schedule.recurrence, entry.dueAtMs, runtime.clock.nowMs());
    } catch (error) {
      // The broker that accepted the schedule may know more time zones than this one.
      const remedy = "update this broker's Node.js, or change the schedule";
      runtime.stalls?.blocked({ operation, subject: id }, `${reasonOf(error)}: ${remedy}`);
      return true;
    }
    const runs = isStuck ? [] : [runOf(entry, id, topic.partitions.length)];
    const successors = nextMs === undefined ? [] : [{ ...entry, dueAtMs: nextMs }];
    await this.#replace([entry], [...runs, ...successors]);
    this.#context.counts.runs[isStuck ? "merged" : "started"] += 1;
    return true;
  }

  /** A run that cannot reach its topic stands for the later ones too. */
  async #hasStuckRun({ id, topicId }: ListedSchedule): Promise<boolean> {
    const runs = await this.#names.find(nameOf.run(topicId, id));
    return runs.some(({ offset }) => this.#context.laneAt(offset)?.isStuck(offset));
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
    const { log, services } = this.#context;
    const envelopes = fresh.map((content) => enclose(content, newKey(services.runtime.random)));
    return log.write([...old.map(tombstoneOf), ...envelopes]);
  }
}

function runOf(schedule: Entry, id: string, partitionCount: number): EntryContent {
  return {
    ...schedule,
    partition: partitionForKey(schedule.key ?? textBytes(id), partitionCount),
    label: labelOf("run", id),
    headers: [...schedule.headers, ...runHeaders(id, schedule.dueAtMs)],
  };
}

const isSameRecurrence = (one: Recurrence, other: Recurrence | null | undefined): boolean =>
  one.cron === other?.cron && one.timeZone === other.timeZone && one.everyMs === other.everyMs;

function isSameRecord(entry: Entry, definition: Definition): boolean {
  const bytesOf = ({ headers, key, topicId, value }: Entry | Definition): Uint8Array =>
    encodeCbor([topicId, key, value, headers.map((it) => [it.key, it.value])]);
  const [one, other] = [bytesOf(entry), bytesOf(definition)];
  return one.length === other.length && one.every((byte, at) => byte === other[at]);
}

// The delay log's part in unique jobs (ADR 59). The queue's leader decides: it asks which ids have a
// delayed job, and may then store new ones. Each question fences the writes of the questions before it,
// so a write that arrives late cannot make an answer wrong.

import {
  labelOf,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  type TopicId,
  tokenOf,
} from "@millrace/protocol";
import type { SchedulerContext } from "../context.js";
import { holderOf } from "../log/dropped-duplicates.js";
import type { DelayedJob } from "../replica/delay-index.js";
import { demandWritable } from "../waiting/change-checks.js";
import { type Entry, enclose, type NewRecord, nameOf } from "../waiting/entry.js";
import type { LabelledEntries } from "./labelled-entries.js";
import type { RecordRequests } from "./record-requests.js";

export interface SentJob {
  readonly recordId: string;
  /** The sender's random token, which all attempts share. */
  readonly token: string;
  /** Its bytes are views of the batch. A delay counts from the reading. */
  readonly entry: Entry;
  /** Present if the sender gave the time as a delay. */
  readonly delayMs: number | undefined;
}

/** The pause before another look at a job that is being delivered, and the longest wait for it. */
const DELIVERY_POLL_MS = 2;
const DELIVERY_WAIT_MS = 2_000;

export class UniqueIds {
  readonly #context: SchedulerContext;
  readonly #labelled: LabelledEntries;
  readonly #records: RecordRequests;
  readonly #fences = new Map<TopicId, number>();

  constructor(context: SchedulerContext, labelled: LabelledEntries, records: RecordRequests) {
    this.#context = context;
    this.#labelled = labelled;
    this.#records = records;
  }

  async find(request: RequestOf<"findDelayedJobs">): Promise<ResponseOf<"findDelayedJobs">> {
    const { jobs, queueEpoch, scheduleEpoch, topicId } = request;
    const { index, log, services } = this.#context;
    const queue = services.controller.image.topicsById.get(topicId)?.partitions[0];
    if (queue?.leaderEpoch !== queueEpoch || log.partition.leaderEpoch !== scheduleEpoch) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", "a leader has changed; try again");
    }
    const fence = (this.#fences.get(topicId) ?? 0) + 1;
    this.#fences.set(topicId, fence);
    const waiting = await this.#waiting(topicId, new Set(jobs.map(({ recordId }) => recordId)));
    const holders = jobs.map(
      ({ recordId, token }) => index.uniqueJobs.resultOf(token) ?? waiting.get(recordId) ?? null,
    );
    return { holders, fence };
  }

  /** A job that is being delivered may be done already, so it is awaited, and left to its queue. */
  async #waiting(topicId: TopicId, ids: ReadonlySet<string>): Promise<Map<string, DelayedJob>> {
    const { sectionAt, services } = this.#context;
    const { clock } = services.runtime;
    const giveUpAtMs = clock.monotonicMs() + DELIVERY_WAIT_MS;
    const waiting = new Map<string, DelayedJob>();
    let open = [...ids];
    do {
      // This drops a job with a plain id that its topic would drop later, and that must not count.
      const { holders, isUnchecked } = await this.#records.confirm(topicId, open, () => false);
      open = [];
      for (const holder of holders) {
        if (holder?.label?.kind !== "record") {
          continue;
        }
        const hasLeft = sectionAt(holder.offset)?.isDelivering(holder.offset) ?? true;
        if (hasLeft || (isUnchecked && holder.isReplacement !== true)) {
          open.push(holder.label.name);
        } else {
          waiting.set(holder.label.name, holderOf(holder));
        }
      }
      if (open.length === 0) {
        return waiting;
      }
      await clock.sleep(DELIVERY_POLL_MS);
    } while (clock.monotonicMs() < giveUpAtMs);
    const message = "an earlier job with the id is on its way to the queue; try again";
    throw new MillraceError("RECORD_ID_PENDING", message);
  }

  store(
    { fence, scheduleEpoch, topicId }: RequestOf<"storeDelayedJobs">,
    jobs: readonly SentJob[],
  ): Promise<(DelayedJob | null)[]> {
    const { log, services } = this.#context;
    const { names, rounds } = this.#labelled;
    const wanted = jobs.map(({ recordId }) => nameOf.record(topicId, recordId));
    return rounds.change(async () => {
      const found = await names.findAll(wanted);
      const isFree = wanted.map(
        (name) => names.judge(found.get(name) ?? []).holder?.label?.kind !== "record",
      );
      const carryOut = async (): Promise<(DelayedJob | null)[]> => {
        if (this.#fences.get(topicId) !== fence || log.partition.leaderEpoch !== scheduleEpoch) {
          throw new MillraceError("RECORD_ID_PENDING", "the check of the ids is stale; try again");
        }
        demandWritable(services.controller.image, topicId);
        const stored = jobs.map((job, index) => (isFree[index] ? this.#enclose(job) : undefined));
        await log.writeAll(stored.flatMap((it) => it?.envelope ?? []));
        return stored.map((it) => it?.job ?? null);
      };
      return { carryOut };
    });
  }

  /** The origin puts the job before the sends that have arrived during this round, so it replaces none of them. */
  #enclose({ delayMs, entry, recordId }: SentJob): { envelope: NewRecord; job: DelayedJob } {
    const nowMs = Math.floor(this.#context.services.runtime.clock.nowMs());
    const place = { offset: this.#labelled.names.settledEnd, token: tokenOf(entry.envelopeKey) };
    const label = { ...labelOf("record", recordId), origin: { ...place, isIdPlace: false } };
    const deliverAt = delayMs === undefined ? entry.dueAtMs : nowMs + delayMs;
    return {
      envelope: enclose({ ...entry, label }, entry.envelopeKey, delayMs),
      job: { ...place, deliverAt, checksum: null },
    };
  }
}

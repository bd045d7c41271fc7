// A mirror's copies of its source's delayed records, in one partition of the delay log. They wait
// like any other record, but no spool delivers to a topic before its promotion.

import { mirroredTopics, mirrorsOf } from "@millrace/controller";
import {
  type CopyOrigin,
  copyKey,
  copyOriginOf,
  encodeCbor,
  encodeEnvelope,
  MillraceError,
  type Offset,
  RECORD_ID_HEADER,
  type RequestOf,
  type ResponseOf,
  tokenOf,
} from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { Mutex, yieldToEventLoop } from "@millrace/runtime";
import { inParallel } from "../../../partitions/in-parallel.js";
import { partitionCountOf } from "../../../partitions/record-ids/other-partitions.js";
import type { SchedulerContext } from "../context.js";
import { lastingHeaders, partitionAmong } from "../delivery/delivered-form.js";
import type { Spool } from "../delivery/spool.js";
import type { Names } from "../labels/names.js";
import { tombstone, tombstoneOf } from "../log/delay-log.js";
import { enableUniqueSchedules } from "../log/enable-unique.js";
import { nextRunOf } from "../recurring/recurrence.js";
import {
  type EntryHead,
  enclose,
  headOf,
  isCancellationNote,
  isUniqueJob,
  nameOf,
  openEnvelope,
  ownNameOf,
} from "../waiting/entry.js";
import type { SectionTally } from "../waiting/section.js";
import { selectRecords } from "../waiting/select-records.js";
import { flags, type WaitingRecord } from "../waiting/waiting-block.js";
import { type DelayLogEnd, visitAtCut, type WaitingCopy } from "./delay-changes.js";

type Request = RequestOf<"followSchedule">;
type Response = ResponseOf<"followSchedule">;

interface Copy extends CopyOrigin {
  readonly offset: Offset;
  readonly token: string;
}

const NOTHING: Response = { tokens: [], digests: [] };

/** Returns a hash that a waiting record shares with its delivery. */
export function digestOf(
  record: Pick<WaitingCopy, "headers" | "key" | "partition" | "topicId" | "value">,
  { compute }: Pick<ServerRuntime, "compute">,
): string {
  const { headers, key, partition, topicId, value } = record;
  const lasting = lastingHeaders(headers).map((it) => [it.key, it.value]);
  const fields = [topicId, partition, key, value, lasting];
  return tokenOf(compute.sha256(encodeCbor(fields)));
}

/** Returns the name of the id that a record takes, or that a note says is cancelled. */
function idNameOf({ label, topicId }: WaitingCopy): string | undefined {
  const entry = { label: label ?? undefined, topicId };
  return label?.kind === "record" || isCancellationNote(entry) ? ownNameOf(entry) : undefined;
}

const isUniqueSchedule = ({ headers, label }: WaitingCopy): boolean =>
  label?.kind === "schedule" && headers.some(({ key }) => key === RECORD_ID_HEADER);

export class DelayCopies {
  readonly #context: SchedulerContext;
  readonly #names: Names;
  /** Requests run one after the other, so that each sees the records of the last. */
  readonly #mutex = new Mutex();

  constructor(context: SchedulerContext, names: Names) {
    this.#context = context;
    this.#names = names;
  }

  /** Returns the offset of the copy that waits under a token. */
  offsetOf(token: string): Offset | undefined {
    return this.#copyOf(token)?.offset;
  }

  /** Of several copies with the token, the newest counts. */
  #copyOf(token: string): Copy | undefined {
    return this.#names
      .candidatesFor(nameOf.copy(token))
      .toSorted((a, b) => b - a)
      .map((offset) => this.#copyAt(offset))
      .find((copy) => copy?.token === token);
  }

  #copyAt(offset: Offset): Copy | undefined {
    const key = this.#context.waiting.copyKeyOf(offset);
    return key && { ...(copyOriginOf(key) as CopyOrigin), offset, token: tokenOf(key) };
  }

  #select(isWanted: (copy: Copy) => boolean): Promise<Copy[]> {
    const pick = ({ offset }: Pick<Copy, "offset">): Copy | undefined => {
      const copy = this.#copyAt(offset) as Copy;
      return isWanted(copy) ? copy : undefined;
    };
    return selectRecords(this.#context, pick, flags.copy);
  }

  /** As the old source: resolves to the number of records that the promoted mirror never saw, by topic. */
  async countStranded(spools: readonly Spool[]): Promise<Map<string, number>> {
    const topicIds = spools.filter(({ isDormant }) => isDormant).map(({ topicId }) => topicId);
    const counts = new Map(topicIds.map((topicId) => [topicId, 0]));
    const isDormant = this.#dormantIn(topicIds);
    const { index, waiting } = this.#context;
    const count = ({ offset, section }: WaitingRecord): undefined => {
      const { key, topicId } = index.sections[section - 1] as SectionTally;
      const earlier = typeof key === "number" ? counts.get(topicId) : undefined;
      const copyKey = earlier === undefined ? undefined : waiting.copyKeyOf(offset);
      const origin = copyKey && copyOriginOf(copyKey);
      if (earlier !== undefined && !(origin && isDormant({ ...origin, offset }))) {
        counts.set(topicId, earlier + 1);
      }
    };
    if (counts.size > 0) {
      await selectRecords(this.#context, count);
    }
    return counts;
  }

  serve(request: Request): Promise<Response> {
    return this.#mutex.run(async () => {
      await this.#context.whenRead();
      const response = await this.#run(request);
      await this.#context.whenRead();
      return response;
    });
  }

  async #run(request: Request): Promise<Response> {
    const { end, step, topicIds } = request;
    if (step === "add") {
      return await this.#add(request);
    }
    if (step === "listDue") {
      await this.#skipRuns(request);
      return await this.#listDue(request);
    }
    if (step === "handOver" && end !== null) {
      await this.#handOver(topicIds, end);
    } else {
      await this.#remove(request);
    }
    return NOTHING;
  }

  async #add(request: Request): Promise<Response> {
    const { cutNumber, records, tokens } = request;
    const { image } = this.#context.services.controller;
    if (records.some(isUniqueSchedule)) {
      await enableUniqueSchedules(this.#context.services);
    }
    const topicOf = (token: string): string | undefined => {
      const offset = this.offsetOf(token);
      return offset === undefined ? undefined : this.#context.sectionAt(offset)?.topicId;
    };
    const unseen = await this.#unseenAmong(request);
    // A record that merely returns is older than an unseen one with its id.
    const fresh = records
      .filter(({ token, topicId }) => topicOf(token) !== topicId)
      .filter((record) => record.isOwn !== false || !unseen.has(idNameOf(record) ?? ""));
    // A restored topic's records have the tokens of the deleted topic's, whose copies may still wait.
    const orphans = fresh.flatMap(({ token }) => {
      const [copy, topicId] = [this.#copyOf(token), topicOf(token)];
      const isOrphan = copy && topicId !== undefined && !image.topicsById.has(topicId);
      return isOrphan ? [tombstone(copy.offset, copyKey(token, copy))] : [];
    });
    const envelopes = fresh.map(({ deliverAt: timeMs, headers, offset: _, token, ...record }) => {
      const entry = mirroredTopics(image).get(record.topicId);
      const state = mirrorsOf(image).get(entry?.mirror ?? "")?.state;
      // A late request must not add to the records that a promotion has settled.
      if (entry?.phase !== "copying" || (state !== "running" && state !== "draining")) {
        throw new MillraceError("INVALID_UPDATE_VERSION", "the mirror has stopped copying");
      }
      const key = copyKey(token, { generation: entry.generation, cutNumber: cutNumber ?? 0 });
      const label = record.label ?? undefined;
      return { key, value: encodeEnvelope({ ...record, label, isDelay: false, timeMs }), headers };
    });
    await this.#context.log.writeAll([...orphans, ...envelopes]);
    await this.#giveWay(records, unseen);
    return { ...NOTHING, tokens: tokens.filter((token) => this.offsetOf(token) !== undefined) };
  }

  /** As the old source: finds its records with these ids that never reached the promoted cluster. */
  async #unseenAmong({ records, topicIds }: Request): Promise<Map<string, EntryHead>> {
    const offsets = records.flatMap((record) => {
      const name = idNameOf(record);
      return name === undefined ? [] : this.#names.candidatesFor(name);
    });
    const isDormant = this.#dormantIn(topicIds);
    const unseen = new Map<string, EntryHead>();
    for (const entry of (await this.#context.log.read(offsets, headOf)).values()) {
      const origin = copyOriginOf(entry.envelopeKey);
      const isCopy = origin !== undefined && isDormant({ ...origin, offset: entry.offset });
      const name = entry.label?.kind === "record" ? ownNameOf(entry) : undefined;
      if (name !== undefined && !isCopy) {
        unseen.set(name, entry);
      }
    }
    return unseen;
  }

  /** Removes the unseen records whose ids the promoted cluster has since sent or cancelled. */
  async #giveWay(
    records: Request["records"],
    unseen: ReadonlyMap<string, EntryHead>,
  ): Promise<void> {
    const { count, sectionAt, log } = this.#context;
    const losers = records.flatMap((record) => {
      const entry = record.isOwn === true ? unseen.get(idNameOf(record) ?? "") : undefined;
      return entry !== undefined && sectionAt(entry.offset)?.reserve(entry.offset) === true
        ? [{ entry, isCancelled: record.label?.kind === "cancellation" }]
        : [];
    });
    await log.writeAll(losers.map(({ entry }) => tombstoneOf(entry)));
    for (const { entry, isCancelled } of losers) {
      count(entry.topicId, isCancelled ? "cancelled" : "replaced");
    }
  }

  async #remove({ cutNumber, tokens, topicIds }: Request): Promise<void> {
    const isDormant = this.#dormantIn(topicIds);
    const later = cutNumber === null ? [] : await this.#select((it) => it.cutNumber > cutNumber);
    const named = [...new Set(tokens)]
      .flatMap((token) => this.#copyOf(token) ?? [])
      .filter((it) => cutNumber === null || it.cutNumber <= cutNumber);
    const tombstones = [...named, ...later]
      .filter(isDormant)
      .map((copy) => tombstone(copy.offset, copyKey(copy.token, copy)));
    await this.#context.log.writeAll(tombstones);
  }

  /** Moves the copies of schedules past the runs that the source has delivered after the cut. */
  async #skipRuns({ runs, topicIds }: Request): Promise<void> {
    const { sectionAt, log } = this.#context;
    const isDormant = this.#dormantIn(topicIds);
    const lastRuns = new Map(runs.map((run) => [`${run.topicId} ${run.id}`, run.dueAt]));
    const isWanted = (copy: Copy): boolean =>
      isDormant(copy) && sectionAt(copy.offset)?.content === "schedules";
    const copies = runs.length > 0 ? await this.#select(isWanted) : [];
    const entries = await log.read(
      copies.map(({ offset }) => offset),
      openEnvelope,
    );
    await inParallel([...entries.values()], async (entry) => {
      const lastMs = lastRuns.get(`${entry.topicId} ${entry.label?.name}`) ?? -1;
      if (entry.label?.recurrence && entry.dueAtMs <= lastMs) {
        const dueAtMs = nextRunOf(entry.label.recurrence, entry.dueAtMs, lastMs);
        // The key stays, because the stored cut knows the copy by it.
        const next =
          dueAtMs === undefined ? [] : [enclose({ ...entry, dueAtMs }, entry.envelopeKey)];
        await log.write([tombstoneOf(entry), ...next]);
      }
    });
  }

  async #listDue({ topicIds, untilMs }: Request): Promise<Response> {
    const { sectionAt, log, services, waiting } = this.#context;
    const isDormant = this.#dormantIn(topicIds);
    const dueAt = ({ offset }: Copy): number => waiting.get(offset)?.dueAtMs ?? 0;
    const due = await this.#select(
      (it) => dueAt(it) <= untilMs && isDormant(it) && sectionAt(it.offset)?.content === "records",
    );
    // Of equal records, the source has delivered the earliest.
    const offsets = due.sort((one, other) => dueAt(one) - dueAt(other)).map((it) => it.offset);
    const found = await log.read(offsets, (envelope) => {
      const { envelopeKey, ...content } = openEnvelope(envelope);
      const count = partitionCountOf(services, content.topicId);
      const partition = partitionAmong(content, count);
      const digest = digestOf({ ...content, partition }, services.runtime);
      return { token: tokenOf(envelopeKey), digest };
    });
    const listed = offsets.flatMap((offset) => found.get(offset) ?? []);
    return { tokens: listed.map((it) => it.token), digests: listed.map((it) => it.digest) };
  }

  /** As the old source: removes the records that the promoted mirror delivers. */
  async #handOver(topicIds: readonly string[], end: DelayLogEnd): Promise<void> {
    const { sectionAt, log, services, waiting } = this.#context;
    const { controller, runtime } = services;
    const isReadOnly = (topicId: string): boolean =>
      (mirroredTopics(controller.image).get(topicId)?.phase ?? "writable") !== "writable";
    if (!topicIds.every(isReadOnly)) {
      throw new MillraceError("INVALID_UPDATE_VERSION", "a topic to hand over is still writable");
    }
    // A schedule may have run just before its topic became read-only.
    await this.#context.whenRead();
    const wanted = new Set(topicIds);
    const copied = new Set<Offset>();
    for (let from = end.stableOffset; from < end.endOffset;) {
      const range = { compute: runtime.compute, end, from };
      from = await visitAtCut(log.partition, range, ({ offset }) => void copied.add(offset));
    }
    const isAtCut = (offset: Offset): boolean => offset < end.stableOffset || copied.has(offset);
    const later: EntryHead[] = [];
    for (const page of waiting.pages(0, this.#context.readEnd())) {
      const offsets = page
        .filter(({ isLabelled, offset }) => isAtCut(offset) || isLabelled)
        .map(({ offset }) => offset)
        .filter((offset) => wanted.has(sectionAt(offset)?.topicId ?? ""));
      const entries = [...(await log.read(offsets, headOf)).values()];
      const handed = entries.filter((it) => isAtCut(it.offset) || isSuperseded(it, end));
      await log.writeAll(handed.map(tombstoneOf));
      await yieldToEventLoop(runtime.clock);
      later.push(...handed.filter((it) => it.label?.kind === "schedule" && !isAtCut(it.offset)));
    }
    if (later.length > 0) {
      const fields = { schedules: later.map(({ label }) => label?.name) };
      runtime.logger.warn(
        fields,
        "schedules give way to those of the promoted mirror: upsert any that it lacks",
      );
    }
  }

  /** A copy from before an earlier promotion of its topic is this cluster's own record. */
  #dormantIn(topicIds: readonly string[]): (copy: Omit<Copy, "token">) => boolean {
    const entries = mirroredTopics(this.#context.services.controller.image);
    const wanted = new Set(topicIds);
    return ({ generation, offset }) => {
      const topicId = this.#context.sectionAt(offset)?.topicId ?? "";
      const entry = wanted.has(topicId) ? entries.get(topicId) : undefined;
      return entry?.phase === "copying" && (entry.generation & 0xff) === generation;
    };
  }
}

/**
 * Whether the promoted mirror's state replaces a labelled entry that was written after its cut. Only
 * the records that the mirror has never seen remain.
 */
function isSuperseded({ envelopeKey, label }: EntryHead, { endOffset }: DelayLogEnd): boolean {
  const isUnseenRecord =
    isUniqueJob({ envelopeKey, label }) ||
    (label?.kind === "record" && (label.origin?.offset ?? endOffset) >= endOffset);
  return copyOriginOf(envelopeKey) === undefined && !isUnseenRecord;
}

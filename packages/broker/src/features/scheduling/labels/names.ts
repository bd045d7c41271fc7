// The entries of one partition of the delay log by name. Producers append sends and cancellations
// unconditionally, and `settle` gives them their effect once they are committed.

import { type Offset, parseJobRecord } from "@millrace/protocol";
import { sameBytes } from "../../../util/same-bytes.js";
import type { SchedulerContext } from "../context.js";
import { tombstoneOf } from "../log/delay-log.js";
import { tombstoneOfDuplicate } from "../log/dropped-duplicates.js";
import {
  type Circumstances,
  type Doubt,
  judgeRecords,
  judgeSchedules,
  type Loser,
  type NameDecision,
} from "../waiting/conflicts.js";
import {
  type EntryHead,
  enclose,
  headOf,
  isAlias,
  moved,
  namesOf,
  newKey,
  openEnvelope,
  ownNameOf,
  waitingSince,
} from "../waiting/entry.js";
import { CancelledIds } from "./cancelled-ids.js";
import type { ReceiptChecks } from "./receipt-checks.js";

export class Names {
  readonly cancelled: CancelledIds;
  readonly #context: SchedulerContext;
  readonly #checks: ReceiptChecks;
  /** Producers' entries from this offset on have no effect yet. */
  #settledEnd: Offset = 0;

  constructor(context: SchedulerContext, checks: ReceiptChecks) {
    this.#checks = checks;
    this.#context = context;
    this.cancelled = new CancelledIds(context);
  }

  get settledEnd(): Offset {
    return this.#settledEnd;
  }

  /** Returns the offsets of the entries that may have a name, settled or not. */
  candidatesFor(name: string): readonly Offset[] {
    const { waiting } = this.#context;
    return waiting.offsetsOf(waiting.hashOf(name), isAlias(name));
  }

  /** Returns the entries of each name that has any, in the order of the log. */
  async findAll(names: readonly string[]): Promise<Map<string, EntryHead[]>> {
    const wanted = new Set(names);
    const offsets = [...wanted].flatMap((name) => this.candidatesFor(name));
    const found = new Map<string, EntryHead[]>();
    for (const entry of (await this.#context.log.read(offsets, headOf)).values()) {
      const ownNames = this.#isSettled(entry) ? namesOf(entry) : [];
      for (const name of ownNames.filter((it) => wanted.has(it))) {
        const entries = found.get(name) ?? [];
        entries.push(entry);
        found.set(name, entries);
      }
    }
    return found;
  }

  async find(name: string): Promise<EntryHead[]> {
    return (await this.findAll([name])).get(name) ?? [];
  }

  #isSettled({ label, offset }: EntryHead): boolean {
    const isSent = label?.kind === "cancellation" || (label?.kind === "record" && !label.origin);
    return !isSent || offset < this.#settledEnd;
  }

  /** Returns the resolution of the entries with one record id's name. */
  judge(entries: readonly EntryHead[]): NameDecision {
    return judgeRecords(entries, this.#circumstances);
  }

  /**
   * Finishes the duplicates, the cancelled and replaced records, and the cancellations. Resolves to
   * the records that only their topic can judge.
   * @param offsets all entries so far that the index has reported as unsettled
   */
  async settle(offsets: readonly Offset[]): Promise<Doubt[]> {
    const { count, sectionAt, log, readEnd } = this.#context;
    this.#settledEnd = readEnd();
    const names = await log.read(offsets, (record) => ownNameOf(headOf(record)));
    const groups = await this.findAll([...names.values()].flatMap((name) => name ?? []));
    const resolutions = Array.from(groups.values(), (entries) =>
      entries[0]?.label?.kind === "schedule" ? judgeSchedules(entries) : this.judge(entries),
    );
    const losers = resolutions.flatMap(({ holder, losers: all }) =>
      all.filter((it) => !isTwin(it, holder)),
    );
    for (const { entry } of losers) {
      sectionAt(entry.offset)?.reserve(entry.offset);
    }
    await log.writeAll(
      losers.flatMap(({ entry, first, outcome }) => [
        ...(outcome === "cancelled" ? this.cancelled.notesOn(entry) : []),
        first === undefined ? tombstoneOf(entry) : tombstoneOfDuplicate(entry, first),
      ]),
    );
    for (const { entry, outcome } of losers) {
      sectionAt(entry.offset)?.remove(entry.offset);
      if (outcome !== undefined) {
        count(entry.topicId, outcome);
      }
    }
    await Promise.all(resolutions.map((resolution) => this.#rewrite(resolution)));
    return resolutions.flatMap(({ doubt }) => doubt ?? []);
  }

  /**
   * Writes the envelopes again that must change. It follows the losers' tombstones, because a copy
   * precedes all sends, and an earlier cancellation that is left over would hit it.
   *
   * An heir gets the start of the wait that it has taken over, and perhaps an earlier time.
   *
   * A producer without idempotence may store one envelope twice. The twin's tombstone would let
   * compaction remove both, so the holder gets a new key first. A holder that is being delivered
   * keeps its key, and its receipt finishes the twin.
   */
  async #rewrite({ heirs, holder, losers }: NameDecision): Promise<void> {
    const { sectionAt, log, services } = this.#context;
    const twins = losers.filter((it) => isTwin(it, holder)).map(({ entry }) => entry);
    const changed = new Set([...(heirs?.keys() ?? []), ...(holder && twins[0] ? [holder] : [])]);
    for (const head of changed) {
      const entry = (await log.read([head.offset], openEnvelope)).get(head.offset);
      if (entry === undefined) {
        continue;
      }
      const sinceMs = heirs?.get(head);
      const content =
        sinceMs === undefined ? moved(entry, entry.dueAtMs) : waitingSince(entry, sinceMs);
      if (sectionAt(entry.offset)?.reserve(entry.offset) === true) {
        const finished = head === holder ? [entry, ...twins] : [entry];
        const copy = enclose(content, newKey(services.runtime.random));
        await log.writeAll([copy, ...finished.map(tombstoneOf)]);
      }
    }
  }

  get #circumstances(): Circumstances {
    const { sectionAt, services } = this.#context;
    return {
      nowMs: services.runtime.clock.nowMs(),
      hasLeft: ({ offset }) => sectionAt(offset)?.isDelivering(offset) ?? true,
      isInTopic: ({ offset }) => this.#checks.isInTopic(offset),
      followedBy: ({ follows = "", topicId }) =>
        parseJobRecord(services.controller.image.topicsById.get(topicId)?.name ?? "", follows),
    };
  }
}

const isTwin = ({ entry }: Loser, holder: EntryHead | undefined): boolean =>
  holder !== undefined && sameBytes(holder.envelopeKey, entry.envelopeKey);

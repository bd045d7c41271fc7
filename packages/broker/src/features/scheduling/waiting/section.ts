// A section is a part of a scheduler's index: a topic's schedules, a topic's notes (receipts and
// cancellations), or the records for one of its partitions. The last kind is a spool, which delivers.
//
// An entry leaves in two steps: it is reserved while its tombstone is written, and then removed. Only
// one caller can reserve it, so an entry has one outcome.

import type { MetadataImage } from "@millrace/controller";
import { mirroredTopics } from "@millrace/controller";
import type { EnvelopeLabel, Offset, TopicId } from "@millrace/protocol";
import type { PartitionName } from "../../../util/partition-map.js";
import { isDeliverable } from "./entry.js";
import type { WaitingRecords } from "./waiting-records.js";

export type SectionContent = "records" | "schedules" | "notes";

/** Names a section among those of its topic: a spool by its partition. */
export type SectionKey = number | Exclude<SectionContent, "records">;

export function sectionKeyOf(
  { partition }: PartitionName,
  label: EnvelopeLabel | undefined,
): SectionKey {
  if (isDeliverable({ label })) {
    return partition;
  }
  return label?.kind === "schedule" ? "schedules" : "notes";
}

export interface SectionContext {
  readonly services: { readonly controller: { readonly image: MetadataImage } };
  readonly waiting: WaitingRecords;
  /** Takes an entry out of the index. */
  remove(offset: Offset): void;
}

/** A section, as the index of every replica has it. */
export interface SectionTally {
  readonly topicId: TopicId;
  readonly key: SectionKey;
  waitingCount: number;
}

export class Section {
  readonly topicId: TopicId;
  readonly content: SectionContent;
  readonly #tally: SectionTally;
  readonly #context: SectionContext;
  readonly #reserved = new Set<Offset>();

  constructor(tally: SectionTally, context: SectionContext) {
    this.topicId = tally.topicId;
    this.content = typeof tally.key === "number" ? "records" : tally.key;
    this.#tally = tally;
    this.#context = context;
  }

  /** The number of its entries in the index. */
  get waitingCount(): number {
    return this.#tally.waitingCount;
  }

  /** Whether its topic is a mirror's copy, whose source delivers the records until a promotion. */
  get isDormant(): boolean {
    const { image } = this.#context.services.controller;
    const phase = mirroredTopics(image).get(this.topicId)?.phase ?? "writable";
    return phase !== "writable" && phase !== "blocked" && image.topicsById.has(this.topicId);
  }

  isReserved(offset: Offset): boolean {
    return this.#reserved.has(offset);
  }

  /** Whether the entry may have reached its topic already. */
  isDelivering(_offset: Offset): boolean {
    return false;
  }

  /** Reserves an entry for its removal. Returns false if it is too late for that. */
  reserve(offset: Offset): boolean {
    if (this.#reserved.has(offset) || this.isDelivering(offset)) {
      return false;
    }
    this.#reserved.add(offset);
    return true;
  }

  /** Takes an entry out of the index. */
  remove(offset: Offset): void {
    this.#reserved.delete(offset);
    this.#context.remove(offset);
  }
}

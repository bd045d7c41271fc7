// After a forced promotion the old source may still have a delayed record that never arrived here. A
// cancellation of its id, or a delivered replacement, therefore leaves a note, which a reversed mirror
// carries back (ADR 34).

import { mirroredTopics, mirrorsOf } from "@millrace/controller";
import { copyOriginOf, labelOf } from "@millrace/protocol";
import type { SchedulerContext } from "../context.js";
import { type EntryHead, enclose, type NewRecord, newKey, originOf } from "../waiting/entry.js";

const NOTE_MS = 30 * 86_400_000;
/** An application repeats its lost sends soon after the promotion, so the earliest notes stay. */
const NOTES_MAX = 100_000;

export class CancelledIds {
  readonly #context: SchedulerContext;

  constructor(context: SchedulerContext) {
    this.#context = context;
  }

  /** The topic drops any other late record as a duplicate, but not an older replacement. */
  notesOnDelivery(entry: EntryHead): NewRecord[] {
    const isOwn = entry.isReplacement === true && copyOriginOf(entry.envelopeKey) === undefined;
    return isOwn ? this.notesOn(entry) : [];
  }

  /** Returns the note that the cancellation of this entry needs, if any. */
  notesOn(entry: EntryHead): NewRecord[] {
    const { controller, runtime } = this.#context.services;
    const { label, partition, topicId } = entry;
    const topic = mirroredTopics(controller.image).get(topicId);
    const mirror = topic && mirrorsOf(controller.image).get(topic.mirror);
    const mayBeReversed =
      topic?.phase === "writable" &&
      topic.promotionKind !== "planned" &&
      mirror?.address.startsWith("kafka") === false;
    const hasId = label?.kind === "record" && label.name !== "";
    if (!mayBeReversed || !hasId || this.#context.index.notes.size >= NOTES_MAX) {
      return [];
    }
    const note = {
      topicId,
      partition,
      label: { ...labelOf("cancellation", label.name), origin: originOf(entry) },
      dueAtMs: Math.ceil(runtime.clock.nowMs()) + NOTE_MS,
      key: null,
      value: null,
      headers: [],
    };
    return [enclose(note, newKey(runtime.random))];
  }
}

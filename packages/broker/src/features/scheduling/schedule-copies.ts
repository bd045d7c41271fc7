// A mirror's copies of its source's delayed records, in one partition of the schedule. They wait
// like any other record, but no lane delivers to a topic before its promotion.

import { mirroredTopics, mirrorsOf } from "@millrace/controller/internal";
import {
  encodeCbor,
  MillraceError,
  type Offset,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import {
  type CopyOrigin,
  copyKey,
  copyOriginOf,
  encodeEnvelope,
  tokenOf,
} from "@millrace/protocol/internal";
import type { ServerRuntime } from "@millrace/runtime";
import { type Lane, openEnvelope, type SchedulerServices } from "./lane.js";
import { type ScheduleEnd, visitAtCut, type WaitingCopy } from "./schedule-changes.js";
import { type ScheduleLog, tombstone } from "./schedule-log.js";
import type { WaitingRecords } from "./waiting-records.js";

type Request = RequestOf<"followSchedule">;
type Response = ResponseOf<"followSchedule">;

interface Copy extends CopyOrigin {
  readonly offset: Offset;
}

export interface CopiesContext {
  readonly services: SchedulerServices;
  readonly log: ScheduleLog;
  readonly waiting: WaitingRecords;
  laneAt(offset: Offset): Lane | undefined;
  /** Resolves when the index has every record of the log. */
  whenRead(): Promise<void>;
}

const NOTHING: Response = { tokens: [], digests: [] };

/** Returns a hash that a waiting record shares with its delivery. */
export function digestOf(
  record: Pick<WaitingCopy, "headers" | "key" | "partition" | "topicId" | "value">,
  { compute }: Pick<ServerRuntime, "compute">,
): string {
  const { headers, key, partition, topicId, value } = record;
  const fields = [topicId, partition, key, value, headers.map((it) => [it.key, it.value])];
  return tokenOf(compute.sha256(encodeCbor(fields)));
}

export class ScheduleCopies {
  readonly #context: CopiesContext;
  readonly #byToken = new Map<string, Copy>();
  /** Requests run one after the other, so that each sees the records of the last. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(context: CopiesContext) {
    this.#context = context;
  }

  scheduled(offset: Offset, key: Uint8Array): void {
    const origin = copyOriginOf(key);
    if (origin !== undefined) {
      this.#byToken.set(tokenOf(key), { ...origin, offset });
    }
  }

  finished(offset: Offset, key: Uint8Array): void {
    if (copyOriginOf(key) !== undefined && this.#byToken.get(tokenOf(key))?.offset === offset) {
      this.#byToken.delete(tokenOf(key));
    }
  }

  /** Returns the offset of the copy that waits under a token. */
  offsetOf(token: string): Offset | undefined {
    const offset = this.#byToken.get(token)?.offset ?? -1;
    return this.#context.waiting.get(offset)?.offset;
  }

  serve(request: Request): Promise<Response> {
    const result = this.#last.then(async () => {
      await this.#context.whenRead();
      const response = await this.#run(request);
      await this.#context.whenRead();
      return response;
    });
    this.#last = result.catch(() => undefined);
    return result;
  }

  async #run(request: Request): Promise<Response> {
    const { end, step, topicIds } = request;
    if (step === "add") {
      return await this.#add(request);
    }
    if (step === "listDue") {
      return await this.#listDue(request);
    }
    await (step === "handOver" && end !== null
      ? this.#handOver(topicIds, end)
      : this.#remove(request));
    return NOTHING;
  }

  async #add({ cutNumber, records, tokens }: Request): Promise<Response> {
    const { image } = this.#context.services.controller;
    const topicOf = (token: string) => this.#context.laneAt(this.offsetOf(token) ?? -1)?.topicId;
    const fresh = records.filter(({ token, topicId }) => topicOf(token) !== topicId);
    // A restored topic's records have the tokens of the deleted topic's, whose copies may still wait.
    const orphans = fresh.flatMap(({ token }) => {
      const [copy, topicId] = [this.#byToken.get(token), topicOf(token)];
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
      return { key, value: encodeEnvelope({ ...record, isDelay: false, timeMs }), headers };
    });
    await this.#context.log.writeAll([...orphans, ...envelopes]);
    return { ...NOTHING, tokens: tokens.filter((token) => this.offsetOf(token) !== undefined) };
  }

  async #remove({ cutNumber, tokens, topicIds }: Request): Promise<void> {
    const isDormant = this.#dormantIn(topicIds);
    const later =
      cutNumber === null ? [] : [...this.#byToken].filter(([, it]) => it.cutNumber > cutNumber);
    const tombstones = [...new Set([...tokens, ...later.map(([token]) => token)])].flatMap(
      (token) => {
        const copy = this.#byToken.get(token);
        return copy && isDormant(copy) ? [tombstone(copy.offset, copyKey(token, copy))] : [];
      },
    );
    await this.#context.log.writeAll(tombstones);
  }

  async #listDue({ topicIds, untilMs }: Request): Promise<Response> {
    const { laneAt, log, services, waiting } = this.#context;
    const isDormant = this.#dormantIn(topicIds);
    const dueAt = ({ offset }: Copy): number => waiting.get(offset)?.dueAtMs ?? 0;
    const due = [...this.#byToken.values()].filter((it) => isDormant(it) && dueAt(it) <= untilMs);
    // Of equal records, the source has delivered the earliest.
    const offsets = due.sort((one, other) => dueAt(one) - dueAt(other)).map((it) => it.offset);
    const found = await log.read(offsets, (envelope) => {
      const { envelopeKey, ...content } = openEnvelope(envelope);
      const { partition, topicId } = laneAt(envelope.offset) as Lane;
      const digest = digestOf({ ...content, topicId, partition }, services.runtime);
      return { token: tokenOf(envelopeKey), digest };
    });
    const listed = offsets.flatMap((offset) => found.get(offset) ?? []);
    return { tokens: listed.map((it) => it.token), digests: listed.map((it) => it.digest) };
  }

  /** As the old source: removes the records that the promoted mirror delivers. */
  async #handOver(topicIds: readonly string[], end: ScheduleEnd): Promise<void> {
    const { laneAt, log, services, waiting } = this.#context;
    const { controller, runtime } = services;
    const isReadOnly = (topicId: string): boolean =>
      (mirroredTopics(controller.image).get(topicId)?.phase ?? "writable") !== "writable";
    if (!topicIds.every(isReadOnly)) {
      throw new MillraceError("INVALID_UPDATE_VERSION", "a topic to hand over is still writable");
    }
    const wanted = new Set(topicIds);
    const copied = [...waiting.offsetsBefore(end.stableOffset)];
    for (let from = end.stableOffset; from < end.endOffset; ) {
      const range = { compute: runtime.compute, end, from };
      from = await visitAtCut(log.partition, range, ({ offset }) => void copied.push(offset));
    }
    const offsets = copied.filter((offset) => wanted.has(laneAt(offset)?.topicId ?? ""));
    const keys = await log.read(offsets, ({ key }) => new Uint8Array(key as Uint8Array));
    await log.writeAll(Array.from(keys, ([offset, key]) => tombstone(offset, key)));
  }

  /** A copy from before an earlier promotion of its topic is this cluster's own record. */
  #dormantIn(topicIds: readonly string[]): (copy: Copy) => boolean {
    const entries = mirroredTopics(this.#context.services.controller.image);
    const wanted = new Set(topicIds);
    return ({ generation, offset }) => {
      const topicId = this.#context.laneAt(offset)?.topicId ?? "";
      const entry = wanted.has(topicId) ? entries.get(topicId) : undefined;
      return entry?.phase === "copying" && (entry.generation & 0xff) === generation;
    };
  }
}

// A dead-letter topic during one request: its open letters, and the marks that finish them.

import { errorFromItem } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import {
  contentChecksum,
  type DecodedRecord,
  deadLetterHeaders,
  deadLetterMarksGroup,
  encodeMarks,
  HAS_RETRIES,
  hasOffset,
  kindOfFailure,
  LETTER_TEXT_MAX,
  Letter,
  MARKS_BYTES_MAX,
  MillraceError,
  mergeRanges,
  type Offset,
  type OffsetRange,
  type RequestOf,
  rangesAt,
  rangesOutside,
  supersededMarksGroup,
  TOO_MANY_MARKS,
} from "@millrace/protocol";
import type { Steps } from "../../../requests/caller.js";
import type { Call } from "../../../requests/operation.js";
import { cut } from "../../../util/cut.js";
import { marksOf } from "../answers/job/open-letters.js";
import { askNode } from "../answers/peers/peer-requests.js";
import type { QueueBroker } from "../services.js";
import { type FoundRecord, PeerLog } from "./peer-log.js";

type Marks = Map<number, OffsetRange[]>;

/** The offsets whose letters are finished together. */
interface Marked extends OffsetRange {
  readonly partition: number;
}

/** Returns as much of a letter's name or cause as a response repeats. */
export const shown = (text: string): string => cut(text, LETTER_TEXT_MAX);

export class StoredLetter extends Letter implements Marked {
  readonly partition: number;
  readonly offset: Offset;
  readonly timestamp: number;
  readonly from: Offset;
  /** The same for the letters of all groups about one record. The timestamp tells a recreated topic's records apart. */
  readonly subject: string;
  /** Present if the letter is kept without its value. */
  readonly #checksum: number | undefined;

  constructor(partition: number, { from, record }: FoundRecord, { isBrief = false } = {}) {
    super(isBrief ? briefOf(record) : record);
    const { place } = this;
    this.partition = partition;
    this.offset = record.offset;
    this.timestamp = record.timestamp;
    this.from = from;
    this.subject = place
      ? `${place.partition} ${place.offset} ${place.timestamp} ${place.topic}`
      : this.name;
    this.#checksum = isBrief ? contentChecksum(record.key, record.value) : undefined;
  }

  get to(): Offset {
    return this.offset + 1;
  }

  get name(): string {
    return `${this.partition}@${this.offset}`;
  }

  get kind(): string {
    return kindOfFailure(shown(this.cause));
  }

  /** The approximate size of the record. */
  get sizeBytes(): number {
    return this.headers.reduce(
      (sum, { key, value }) => sum + key.length + (value?.length ?? 0),
      (this.key?.length ?? 0) + (this.value?.length ?? 0),
    );
  }

  get isBrief(): boolean {
    return this.#checksum !== undefined;
  }

  get checksum(): number {
    return this.#checksum ?? contentChecksum(this.key, this.value);
  }
}

/** Copies the small parts of a letter, so that they do not hold its batch in memory. */
const briefOf = ({ headers, key, timestamp }: DecodedRecord): Omit<DecodedRecord, "offset"> => ({
  timestamp,
  key: key && new Uint8Array(key),
  value: null,
  headers: headers
    .filter((header) => header.key.startsWith("__") && header.key !== deadLetterHeaders.stack)
    .map((header) => ({ key: header.key, value: header.value && new Uint8Array(header.value) })),
});

export class LetterTopic {
  /** The findings of `checkFinish`. A dry run stores no marks, so its client adds up those of its pages. */
  readonly checkedMarks: { partition: number; addedBytes: number; freeBytes: number }[] = [];
  /** Each partition's marks with the letters that `checkFinish` has got. */
  readonly #checked = new Map<number, readonly OffsetRange[]>();
  readonly broker: QueueBroker;
  readonly image: TopicImage;
  readonly logs: readonly PeerLog[];
  readonly call: Call;
  /** Lets other requests run during long work. */
  readonly steps: Steps;
  /** When the request arrived. It may have waited for its turn since. */
  readonly askedAtMs: number;
  readonly #finished: Marks;
  #superseded: Promise<Marks> | undefined;

  private constructor(
    broker: QueueBroker,
    image: TopicImage,
    call: Call,
    logs: PeerLog[],
    finished: Marks,
  ) {
    const { clock } = broker.runtime;
    this.broker = broker;
    this.image = image;
    this.call = call;
    this.steps = call.caller.steps();
    this.askedAtMs = Math.floor(clock.nowMs() - (clock.monotonicMs() - call.startedAtMs));
    this.logs = logs;
    this.#finished = finished;
  }

  static async open(broker: QueueBroker, image: TopicImage, call: Call): Promise<LetterTopic> {
    const logs = await PeerLog.openAll(broker, image);
    const { finished } = await marksOf(broker, image);
    return new LetterTopic(broker, image, call, logs, new Map(finished));
  }

  /** Whether a letter behind an open one is finished. */
  get hasLaterMarks(): boolean {
    return [...this.#finished.values()].some((ranges) => ranges.some(({ from }) => from > 0));
  }

  openIn(partition: number, range: OffsetRange): OffsetRange[] {
    return rangesOutside(this.#finished.get(partition) ?? [], range);
  }

  isOpen({ offset, partition }: Pick<StoredLetter, "offset" | "partition">): boolean {
    return !hasOffset(this.#finished.get(partition), offset);
  }

  /** Resolves to the open offsets of each partition whose letters may have one of the names. */
  find(names: Pick<RequestOf<"findNames">, "failedOffsets" | "jobIds">): Promise<Offset[][]> {
    const findIn = async (log: PeerLog): Promise<Offset[]> =>
      (await log.find(names)).offsets
        .flat()
        .filter((offset) => this.isOpen({ partition: log.partition, offset }));
    return Promise.all(this.logs.map(findIn));
  }

  /** Resolves to the letters at these offsets of each partition. */
  async readAt(
    offsets: readonly (readonly Offset[])[],
    form: { readonly isBrief: boolean },
  ): Promise<StoredLetter[]> {
    const letters: StoredLetter[] = [];
    for (const log of this.logs) {
      for await (const { found } of log.read(rangesAt(offsets[log.partition] ?? []))) {
        for (const each of found) {
          letters.push(new StoredLetter(log.partition, each, form));
        }
        await this.steps.next();
      }
    }
    return letters;
  }

  /**
   * The marks of a request's calls add up, because the letters of one target can close the gaps of another.
   * @throws MillraceError `OFFSET_METADATA_TOO_LARGE` if the marks of these letters would not fit
   */
  checkFinish(letters: readonly Marked[]): void {
    const bytesOf = (ranges: readonly OffsetRange[]): number =>
      encodeMarks(ranges)?.progress.length ?? 0;
    for (const [partition, own] of Map.groupBy(letters, (it) => it.partition)) {
      const stored = this.#finished.get(partition) ?? [];
      const before = this.#checked.get(partition) ?? stored;
      const all = mergeRanges([...before, ...own]);
      const after = encodeMarks(all);
      if (after === undefined) {
        const message = `${this.image.name}-${partition}: finished and open letters would alternate ${all.length} times, and ${TOO_MANY_MARKS}`;
        throw new MillraceError("OFFSET_METADATA_TOO_LARGE", message);
      }
      this.#checked.set(partition, all);
      const addedBytes = after.progress.length - bytesOf(before);
      const freeBytes = MARKS_BYTES_MAX - bytesOf(stored);
      this.checkedMarks.push({ partition, addedBytes, freeBytes });
    }
  }

  /** Proves that `finish` can succeed. A partition's first marks need room at the coordinator. */
  async prepareFinish(letters: readonly Marked[]): Promise<void> {
    // Earlier letters are marked by now, or have stayed open.
    this.#checked.clear();
    this.checkFinish(letters);
    const unmarked = letters.filter(({ partition }) => !this.#finished.has(partition));
    await this.finish(unmarked.map(({ partition }) => ({ partition, from: 0, to: 0 })));
  }

  /** @param hasRetries whether a job has run again under a generated id */
  async finish(letters: readonly Marked[], hasRetries = false): Promise<void> {
    const groupId = deadLetterMarksGroup(this.image);
    await this.#commit(groupId, this.#finished, letters, hasRetries ? HAS_RETRIES : null);
  }

  /** Resolves to whether an earlier request has found the letter's job superseded. */
  async wasSuperseded({ offset, partition }: StoredLetter): Promise<boolean> {
    return hasOffset((await this.#supersededMarks()).get(partition), offset);
  }

  /** Stores that judgement, because retention may delete its evidence. Without it, such a letter still stays open. */
  async noteSuperseded(letters: readonly StoredLetter[]): Promise<void> {
    const marks = letters.length > 0 ? await this.#supersededMarks() : new Map();
    const added = letters.filter(
      ({ offset, partition }) => !hasOffset(marks.get(partition), offset),
    );
    // The finished letters before all open ones join them, so that old marks take no room.
    const heads = [...new Set(added.map(({ partition }) => partition))].flatMap((partition) => {
      const [head] = this.#finished.get(partition) ?? [];
      return head?.from === 0 ? { partition, ...head } : [];
    });
    const groupId = supersededMarksGroup(this.image);
    await this.#commit(groupId, marks, [...heads, ...added], null).catch((error: unknown) =>
      this.broker.runtime.logger.warn(
        { topic: this.image.name, error },
        "cannot store which letters are superseded",
      ),
    );
  }

  #supersededMarks(): Promise<Marks> {
    const groupId = supersededMarksGroup(this.image);
    this.#superseded ??= marksOf(this.broker, this.image, groupId).then(
      (it) => new Map(it.finished),
    );
    return this.#superseded;
  }

  /** The coordinator merges the marks with the stored ones, and ignores those of letters that the log has lost since. */
  async #commit(
    groupId: string,
    marks: Marks,
    letters: readonly Marked[],
    metadata: string | null,
  ): Promise<void> {
    const { broker, image } = this;
    const commit = async ([partition, own]: [number, Marked[]]): Promise<void> => {
      const all = mergeRanges([
        ...(marks.get(partition) ?? []),
        ...own.map(({ from, to }) => ({ from, to })),
      ]);
      const encoded = encodeMarks(all);
      if (encoded === undefined) {
        throw new MillraceError("OFFSET_METADATA_TOO_LARGE", TOO_MANY_MARKS);
      }
      const { leaderEpoch = -1 } = this.logs[partition]?.bounds ?? {};
      const entry = {
        topicId: image.topicId,
        partition,
        epoch: -1,
        leaderEpoch,
        metadata,
        ...encoded,
      };
      const request = { groupId, memberId: null, partitions: [entry], isOwn: true };
      const coordinator = await broker.groups.locate(groupId);
      const [result] = (await askNode(broker, coordinator, "offsetCommit", request)).partitions;
      if (result !== undefined && result.errorCode !== 0) {
        throw errorFromItem(result);
      }
      marks.set(partition, all);
    };
    await Promise.all(
      Array.from(
        Map.groupBy(letters, (it) => it.partition),
        commit,
      ),
    );
  }
}

// The marks of finished dead letters. They are the offsets and the progress of a group without
// members, which the broker never expires. The broker merges each commit with the stored marks.

import { type ClusterClient, errorFromItem } from "@millrace/client-core";
import {
  deadLetterMarksGroup,
  encodeMarks,
  finishedLetters,
  groupBesideMarks,
  HAS_RETRIES,
  type LetterSpan,
  MillraceError,
  mergeSpans,
  type Offset,
  type RequestOf,
  type ResponseOf,
  TOO_MANY_MARKS,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { firstIndexWhere, Mutex } from "@millrace/runtime";
import { entryOf, inRequests } from "../groups/committer.js";
import { type CoordinatorLink, sharedLink } from "../groups/coordinator-link.js";
import { withGroupLock } from "../groups/group-lock.js";

export interface LockOptions {
  readonly signal?: AbortSignalLike | undefined;
  /** Tells the user, before the work begins, that a missing right leaves it without the lock. */
  readonly warn: (text: string) => void;
  /** Refuses to work without the lock. */
  readonly needsLock?: boolean;
}
const TIMEOUT_MS = 30_000;

export type Span = LetterSpan;

/** Spans by partition. */
export type Spans = ReadonlyMap<number, readonly Span[]>;

type Stored = Pick<ResponseOf<"offsetFetch">["partitions"][number], "offset" | "progress">;

interface Topic {
  readonly name: string;
  readonly topicId: string;
}

export class DeadLetterMarks {
  /** Whether a job has run again under a generated id. It is stored with the next marks. */
  hasRetries = false;
  /** By partition, the leader epoch in which the letters were read. Marks of lost letters are then ignored. */
  readonly epochs: Map<number, number>;
  readonly #client: ClusterClient;
  readonly #topic: Topic;
  readonly #link: CoordinatorLink;
  /** The finished offsets of each partition: sorted, and neither overlapping nor adjacent. */
  readonly #done = new Map<number, readonly Span[]>();
  /** The progress that this object stored last, which need not be decoded again. */
  readonly #written = new Map<number, Stored>();
  readonly #writes = new Mutex();
  #isWritable = false;

  /** Of the marks of superseded letters: those of the finished ones. */
  readonly #finished: DeadLetterMarks | undefined;
  readonly #groupId: string;

  constructor(client: ClusterClient, topic: Topic, finished?: DeadLetterMarks) {
    this.#client = client;
    this.#topic = topic;
    this.#finished = finished;
    this.epochs = finished?.epochs ?? new Map();
    this.#groupId = finished ? groupBesideMarks(topic, "~superseded") : deadLetterMarksGroup(topic);
    this.#link = sharedLink(client, this.#groupId);
  }

  /** Returns a second set of marks, for the letters that are superseded. */
  superseded(): DeadLetterMarks {
    return new DeadLetterMarks(this.#client, this.#topic, this);
  }

  /** Returns the offset below which all letters of the partition are finished. */
  firstOpen(partition: number): Offset {
    const first = this.#done.get(partition)?.[0];
    return first?.from === 0 ? first.to : 0;
  }

  isDone(partition: number, offset: Offset): boolean {
    const spans = this.#done.get(partition) ?? [];
    const index = firstIndexWhere(spans.length, (at) => (spans[at] as Span).to > offset);
    return (spans[index]?.from ?? Number.POSITIVE_INFINITY) <= offset;
  }

  /** Takes in the stored marks, including those that other programs have added. */
  async load(signal?: AbortSignalLike): Promise<void> {
    const request = {
      groupId: this.#groupId,
      partitions: null,
      withProgress: true,
    };
    const { partitions } = await this.#retry(
      () => this.#link.request("offsetFetch", request, { signal }).then(throwRefusal),
      signal,
    );
    for (const stored of partitions) {
      const { metadata, partition, topicId } = stored;
      this.hasRetries ||= topicId === this.#topic.topicId && metadata === HAS_RETRIES;
      if (topicId === this.#topic.topicId && !isSame(stored, this.#written.get(partition))) {
        this.#done.set(partition, this.#merged(partition, finishedLetters(stored)));
      }
    }
  }

  /** Runs the work with the newest marks, while no other program does so for this topic. */
  exclusively<T>({ needsLock, signal, warn }: LockOptions, work: () => Promise<T>): Promise<T> {
    const groupId = groupBesideMarks(this.#topic, "~lock");
    const onLapsed = (): void =>
      warn(
        "This replay may have lost its lock. If a second one ran meanwhile, both can have sent the same letters.",
      );
    return withGroupLock(this.#client, { groupId, signal, onLapsed }, async (isLocked) => {
      if (!isLocked && needsLock) {
        const message = `retries take turns, for which they need the right to read the group ${groupId}`;
        throw new MillraceError("GROUP_AUTHORIZATION_FAILED", message);
      }
      if (!isLocked) {
        warn(
          `A second replay at this time would send the same letters. To take turns, replays need the right to read the group ${groupId}.`,
        );
      }
      await this.load(signal);
      return await work();
    });
  }

  /** @throws MillraceError `OFFSET_METADATA_TOO_LARGE` when these marks would not fit */
  check(added: Spans): void {
    this.#plan(added);
  }

  /** As `check`, and proves once that the caller can store marks. */
  async demandWritable(added: Spans): Promise<void> {
    this.check(added);
    if (this.#isWritable || added.size === 0) {
      return;
    }
    // Only a partition's first marks need room. For the right, a commit that stores nothing is enough.
    const unmarked = [...added.keys()].filter((partition) => !this.#done.has(partition));
    await (unmarked.length > 0
      ? this.add(new Map(unmarked.map((partition) => [partition, []])))
      : this.#commit([]));
  }

  /** Stores these marks beside all earlier ones. @throws MillraceError as `check`, ... */
  add(added: Spans): Promise<void> {
    return this.#writes.run(() => this.#store(added));
  }

  /** Marks single letters. The finished ones before all open letters join them, so that old marks take no room. */
  addOffsets(letters: readonly { partition: number; offset: Offset }[]): Promise<void> {
    const spans = new Map<number, Span[]>();
    for (const { offset, partition } of letters) {
      const own = spans.get(partition) ?? [
        { from: 0, to: this.#finished?.firstOpen(partition) ?? 0 },
      ];
      own.push({ from: offset, to: offset + 1 });
      spans.set(partition, own);
    }
    return this.add(spans);
  }

  /** The broker merges them with the stored ones. */
  async #store(added: Spans): Promise<void> {
    const plan = this.#plan(added);
    for (const some of inRequests(plan)) {
      const partitions = some
        .map(entryOf)
        .map((entry) => (this.hasRetries ? { ...entry, metadata: HAS_RETRIES } : entry));
      await this.#commit(partitions);
    }
    for (const { owned, spans, ...stored } of plan) {
      this.#done.set(owned.partition, this.#merged(owned.partition, spans));
      this.#written.set(owned.partition, stored);
    }
  }

  async #commit(partitions: RequestOf<"offsetCommit">["partitions"]): Promise<void> {
    const request = { groupId: this.#groupId, memberId: null, partitions };
    await this.#retry(() => this.#link.request("offsetCommit", request).then(throwRefusal));
    this.#isWritable = true;
  }

  #plan(added: Spans) {
    const { name, topicId } = this.#topic;
    return [...added].map(([partition, spans]) => {
      const all = this.#merged(partition, spans);
      const stored = encodeMarks(all);
      if (stored === undefined) {
        throw new MillraceError(
          "OFFSET_METADATA_TOO_LARGE",
          `${name}-${partition}: finished and open letters would alternate ${all.length} times, and ${TOO_MANY_MARKS}`,
          { details: { topic: name, partition } },
        );
      }
      const leaderEpoch = this.epochs.get(partition);
      return { owned: { topicId, partition, epoch: -1 }, leaderEpoch, spans, ...stored };
    });
  }

  #merged(partition: number, added: readonly Span[]): Span[] {
    return mergeSpans([...(this.#done.get(partition) ?? []), ...added]);
  }

  #retry<T>(attempt: () => Promise<T>, signal?: AbortSignalLike): Promise<T> {
    const operation = "accessing the marks of dead letters";
    return this.#client.retry(attempt, {
      timeoutMs: TIMEOUT_MS,
      isIdleTimeout: true,
      signal,
      operation,
    });
  }
}

function throwRefusal<
  Answer extends { readonly partitions: readonly Parameters<typeof errorFromItem>[0][] },
>(answer: Answer): Answer {
  const refused = answer.partitions.find(({ errorCode }) => errorCode !== 0);
  if (refused !== undefined) {
    throw errorFromItem(refused);
  }
  return answer;
}

function isSame({ offset, progress }: Stored, other: Stored | undefined): boolean {
  return (
    offset === other?.offset &&
    progress?.length === other.progress?.length &&
    (progress?.every((byte, at) => byte === other.progress?.[at]) ?? true)
  );
}

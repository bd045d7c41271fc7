// Tracks a member's committed offsets and sends new ones, one request at a time, so that no commit
// overtakes another.

import { errorFromItem } from "@millrace/client-core";
import {
  type FirstPass,
  firstPassOf,
  isMillraceError,
  type LeaderEpoch,
  MillraceError,
  type Offset,
  type RequestOf,
  withFirstPass,
} from "@millrace/protocol";
import { Budget, Mutex } from "@millrace/runtime";
import type { Result } from "../partitions/held-results.js";
import { partitionKey } from "../partitions/partition-state.js";
import { ResultsChanged, type ResultsOutlet } from "../processing/results-outlet.js";
import type { CoordinatorLink } from "./coordinator-link.js";
import type { Member, OwnedPartition } from "./member.js";

type CommitEntry = RequestOf<"offsetCommit">["partitions"][number];

/** Where a group is in a partition. */
export interface CommittedPosition {
  /** The offset of the next record to process. */
  readonly offset: Offset;
  /** Anything that helps you, up to `offset.metadata.max.bytes`. */
  readonly metadata?: string | null | undefined;
}

/** A position to commit. */
export interface Commit {
  readonly owned: OwnedPartition;
  /** The offset of the next record to process. */
  readonly offset: Offset;
  /**
   * The leader epoch of the previous record; it detects a log that lost that record. Default -1:
   * not known.
   */
  readonly leaderEpoch?: LeaderEpoch | undefined;
  /** The user's own words. Default null. */
  readonly metadata?: string | null | undefined;
  /** The progress beyond the offset, as `encodeOffsetProgress` writes it. Default null. */
  readonly progress?: Uint8Array | null | undefined;
  /** The output of the records before `offset`, and of those that `progress` marks as done. */
  readonly results?: readonly Result[] | undefined;
  /** All of that is stored, too. */
  readonly onStored?: (() => void) | undefined;
}

type KnownCommit = Commit & { readonly firstPass: FirstPass | undefined };

/** Throws the error of `commit` without a group. */
export function noGroup(): never {
  throw new MillraceError("INVALID_ARGUMENT", 'the consumer is in no group; give it group: "..."', {
    fatal: false,
  });
}

/**
 * The maximum bytes of one request. Its records must fit into one batch of the group's log, which
 * takes 1 MiB.
 */
const REQUEST_BYTES = new Budget("consumer.commit.bytes", 256 * 1024);
/** The maximum bytes of an entry without metadata and progress. */
const ENTRY_BYTES = 200;

export interface CommitterOptions {
  readonly link: CoordinatorLink;
  readonly member: Member;
  /** Another member has the partition. */
  onFenced(partition: OwnedPartition): void;
}

export class Committer {
  readonly #options: CommitterOptions;
  /** Stores results with positions; undefined: there are none. */
  results: ResultsOutlet | undefined;
  /** The error that leaves the group's committed offsets unknown. */
  #doubt: MillraceError | undefined;
  /** By partition and the epoch of its assignment. */
  readonly #committed = new Map<string, KnownCommit>();
  readonly #mutex = new Mutex();

  constructor(options: CommitterOptions) {
    this.#options = options;
  }

  /** Returns the offset that the group has certainly committed; undefined for none. */
  offsetOf(owned: OwnedPartition): Offset | undefined {
    return this.#known(owned)?.offset;
  }

  /** Returns how far the group has ever read; undefined if that is not known. */
  firstPassOf(owned: OwnedPartition, key?: string): FirstPass | undefined {
    return this.#known(owned, key)?.firstPass;
  }

  /** Whether the group does not have this yet. */
  isNews(commit: Commit): boolean {
    const { owned, offset, progress = null } = this.#asStored(commit);
    const known = this.#known(owned);
    return known?.offset !== offset || !isSame(known.progress ?? null, progress);
  }

  /** The group has this. */
  found(commit: Commit): void {
    const { topicId, partition } = commit.owned;
    this.#committed.set(partitionKey(topicId, partition), {
      ...commit,
      firstPass: firstPassOf(commit),
    });
  }

  /**
   * One attempt, after those before it, with what `commits` returns then. Resolves when all of it
   * is stored.
   * @throws MillraceError what a request throws; the first partition's error when one was refused.
   *   The others are stored.
   */
  commit(commits: () => readonly Commit[]): Promise<void> {
    return this.#mutex.run(async () => {
      for (;;) {
        try {
          return await this.#send(commits().map((each) => this.#asStored(each)));
        } catch (error) {
          if (!(error instanceof ResultsChanged)) {
            throw error;
          }
        }
      }
    });
  }

  #asStored(commit: Commit): Commit {
    return withFirstPass(commit, this.firstPassOf(commit.owned));
  }

  /** @param key the partition's key, from a caller that has it and asks for each batch */
  #known({ topicId, partition, epoch }: OwnedPartition, key?: string): KnownCommit | undefined {
    const known = this.#committed.get(key ?? partitionKey(topicId, partition));
    return known?.owned.epoch === epoch ? known : undefined;
  }

  async #send(commits: readonly Commit[]): Promise<void> {
    let failure: MillraceError | undefined;
    for (const some of inRequests(commits)) {
      failure = (await this.#request(some)) ?? failure;
    }
    if (failure !== undefined) {
      throw failure;
    }
  }

  /** Returns why a partition's position was refused. @throws MillraceError what a request throws */
  async #request(commits: readonly Commit[]): Promise<MillraceError | undefined> {
    const { link, member, onFenced } = this.#options;
    const { groupId, memberId } = member;
    const partitions = commits.map(entryOf);
    const results = commits.flatMap((each) => each.results ?? []);
    if (results.length > 0) {
      return await this.#transact(commits, results, { groupId, memberId, partitions });
    }
    const answer = await link.request("offsetCommit", { groupId, memberId, partitions });
    const byKey = new Map(
      commits.map((each) => [partitionKey(each.owned.topicId, each.owned.partition), each]),
    );
    let failure: MillraceError | undefined;
    for (const item of answer.partitions) {
      const commit = byKey.get(partitionKey(item.topicId, item.partition));
      if (commit !== undefined && item.errorCode === 0) {
        this.found(commit);
      } else if (commit !== undefined) {
        const error = errorFromItem(item, { topicId: item.topicId, partition: item.partition });
        failure ??= error;
        if (error.code === "FENCED_MEMBER_EPOCH") {
          onFenced(commit.owned);
        }
      }
    }
    return failure;
  }

  /** As `#request`. One partition that went elsewhere keeps no other from being committed. */
  async #transact(
    commits: readonly Commit[],
    results: readonly Result[],
    offsets: RequestOf<"offsetCommit">,
  ): Promise<MillraceError | undefined> {
    if (this.#doubt !== undefined) {
      throw this.#doubt;
    }
    try {
      await this.results?.commit(results, offsets);
    } catch (error) {
      if (!isMillraceError(error) || error.details["definite"] !== true) {
        this.#doubt = error as MillraceError;
      }
      const [first] = commits;
      if (first === undefined || !isOfOnePartition(error)) {
        throw error;
      }
      if (commits.length === 1) {
        this.#options.onFenced(first.owned);
        return error;
      }
      let failure: MillraceError | undefined;
      for (const each of commits) {
        failure = (await this.#request([each])) ?? failure;
      }
      return failure;
    }
    for (const commit of commits) {
      this.found(commit);
      commit.onStored?.();
    }
    return undefined;
  }
}

const isOfOnePartition = (error: unknown): error is MillraceError =>
  isMillraceError(error) && ["FENCED_MEMBER_EPOCH", "UNKNOWN_TOPIC_ID"].includes(error.code);

/** Splits commits into portions that fit into one request each. */
export function* inRequests(commits: readonly Commit[]): Generator<readonly Commit[], void, void> {
  let some: Commit[] = [];
  let bytes = 0;
  for (const commit of commits) {
    const { metadata, progress } = commit;
    // A character takes up to three bytes.
    const size = ENTRY_BYTES + 3 * (metadata?.length ?? 0) + (progress?.length ?? 0);
    if (some.length > 0 && bytes + size > REQUEST_BYTES.limit) {
      yield some;
      some = [];
      bytes = 0;
    }
    some.push(commit);
    bytes += size;
  }
  if (some.length > 0) {
    yield some;
  }
}

function isSame(one: Uint8Array | null, other: Uint8Array | null): boolean {
  return one?.length === other?.length && (one?.every((byte, at) => byte === other?.[at]) ?? true);
}

export const entryOf = ({
  owned,
  offset,
  leaderEpoch,
  metadata,
  progress,
}: Commit): CommitEntry => ({
  topicId: owned.topicId,
  partition: owned.partition,
  epoch: owned.epoch,
  offset,
  leaderEpoch: leaderEpoch ?? -1,
  metadata: metadata ?? null,
  progress: progress ?? null,
});

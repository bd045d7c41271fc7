// How far a member has come, and what of it the group knows: commits in the background, on request,
// and at the end.

import type { Backoff } from "@millrace/client-core";
import { LASTING_MS } from "@millrace/client-core";
import type { FirstPass } from "@millrace/protocol";
import {
  type ErrorName,
  encodeOffsetProgress,
  isMillraceError,
  type LeaderEpoch,
  MillraceError,
  type Offset,
  type TopicPartition,
} from "@millrace/protocol";
import type { ClientRuntime, Timer } from "@millrace/runtime";
import { retry } from "@millrace/runtime";
import type { GroupConfig } from "../group-options.js";
import { FetchHealth, type FetchProblem, isRetriable } from "../partitions/contact.js";
import { type PartitionState, partitionKey } from "../partitions/partition-state.js";
import type { GroupJournal, RunUnderWay } from "../processing/group-journal.js";
import type { ResultsOutlet } from "../processing/results-outlet.js";
import { FoundProgress, progressOf, type RunProgress } from "../processing/run-progress.js";
import type { Delivery } from "../reading/delivery.js";
import { type Commit, type CommittedPosition, Committer } from "./committer.js";
import type { CoordinatorLink } from "./coordinator-link.js";
import type { Member, OwnedPartition } from "./member.js";
import type { TakenPartitions } from "./taken-partitions.js";

/** How long results wait for others that the same commit takes along. */
const RESULTS_MS = 10;
/** The same, after a commit that failed. */
const RESULTS_AGAIN_MS = 100;
/** The time limit for retrying a commit that a caller awaits. */
const COMMIT_MS = 10_000;
/**
 * The last ones of a consumer that closes. Containers are killed 10 seconds after they were told to
 * stop.
 */
const LAST_COMMIT_MS = 5_000;

export interface PositionsOptions {
  readonly runtime: ClientRuntime;
  readonly config: GroupConfig;
  readonly link: CoordinatorLink;
  readonly member: Member;
  readonly taken: TakenPartitions;
  readonly delivery: Pick<Delivery, "settle">;
  readonly backoff: Backoff;
  states(): Iterable<PartitionState>;
  run(): RunUnderWay | undefined;
  onFenced(partition: OwnedPartition): void;
}

/** Where a member was when it lost a partition, and what it had committed by then. */
interface Unsaved {
  readonly committed: Offset;
  readonly offset: Offset;
  readonly leaderEpoch: LeaderEpoch;
}

export class Positions implements GroupJournal {
  readonly #options: PositionsOptions;
  readonly #committer: Committer;
  /** By partition. */
  readonly #unsaved = new Map<string, Unsaved>();
  readonly #contact = new FetchHealth();
  #timer: Timer | undefined;
  #isEnding = false;
  /** The log has one line for all failures in a row. */
  #isLate = false;
  #isToldLate = false;
  /** The next commit comes as soon as results want it. */
  #isSoon = false;

  constructor(options: PositionsOptions) {
    this.#options = options;
    this.#committer = new Committer(options);
  }

  get groupId(): string {
    return this.#options.member.groupId;
  }

  /** Returns the offset that the group has; undefined if it has none. */
  committedOf(state: PartitionState): Offset | undefined {
    const owned = this.#options.taken.of(state)?.owned;
    return owned && this.#committer.offsetOf(owned);
  }

  firstPassOf(state: PartitionState): FirstPass | undefined {
    const owned = this.#options.taken.of(state)?.owned;
    return owned && this.#committer.firstPassOf(owned, state.key);
  }

  /** Returns why commits have been failing for some seconds; undefined when they have not. */
  trouble(nowMs: number): FetchProblem | undefined {
    const trouble = this.#contact.trouble(nowMs);
    const isLasting = trouble !== undefined && trouble.forMs >= LASTING_MS;
    return isLasting && (this.#isLate || !this.#isUploading) ? trouble : undefined;
  }

  /** Whether the results of a commit are advancing on a slow network. */
  get #isUploading(): boolean {
    const progressAtMs = this.#committer.results?.progressAtMs ?? Number.NEGATIVE_INFINITY;
    return this.#options.runtime.clock.monotonicMs() - progressAtMs < LASTING_MS;
  }

  /** Commits in the background from now on, unless the user does it. */
  start(): void {
    const { config, runtime, states } = this.#options;
    if (config.autoCommit && !this.#isEnding) {
      this.#timer?.cancel();
      this.#isSoon = this.heldBytes > 0;
      const soonMs = this.#isLate ? RESULTS_AGAIN_MS : RESULTS_MS;
      const delayMs = this.#isSoon ? soonMs : config.commitIntervalMs;
      this.#timer = runtime.clock.setTimer(delayMs, () => {
        this.#commitOnce(() => this.#news(states()))
          .then(
            () => {
              this.#isLate = false;
              this.#isToldLate = false;
            },
            (error: unknown) => {
              this.#isLate = true;
              this.#retrying(error);
              if (!(this.#isToldLate || isWithoutBroker(error))) {
                this.#isToldLate = true;
                this.#warn(error, "positions could not be committed yet");
              }
              if (this.heldBytes > 0 && isHopeless(error)) {
                this.#options.run()?.fail(error);
              }
            },
          )
          .finally(() => this.start());
      });
    }
  }

  /** Everything processed so far, or these. @throws MillraceError what the last attempt threw */
  async commit(positions?: readonly (TopicPartition & CommittedPosition)[]): Promise<void> {
    const { delivery, states, taken } = this.#options;
    if (positions === undefined) {
      delivery.settle();
      await this.#persist(() => this.#news(states()));
      return;
    }
    if (this.#committer.results !== undefined) {
      throw new MillraceError(
        "INVALID_ARGUMENT",
        "a transactional run commits its own positions; call commit() without any",
        { fatal: false },
      );
    }
    const commits = positions.map(({ topic, partition, offset, metadata }) => {
      const { owned } = taken.find(topic, partition);
      return { owned, offset, metadata };
    });
    await this.#persist(() => commits);
    for (const state of states()) {
      const own = commits.find(({ owned }) => owned === taken.of(state)?.owned);
      // A manual commit counts as processed, so that the next background commit does not undo it.
      state.processed(own?.offset ?? -1);
    }
  }

  /**
   * The group had this when it gave the partition to this member. Returns the position to continue
   * at. It is ahead of the commit when this member lost the partition before it could commit, and
   * no other member has committed since. Otherwise a record that holds up its process for longer
   * than a session would come again for ever.
   */
  has(commit: Commit & Pick<Unsaved, "leaderEpoch">): Pick<Unsaved, "leaderEpoch" | "offset"> {
    this.#committer.found(commit);
    const unsaved = this.#unsaved.get(keyOf(commit.owned));
    this.#unsaved.delete(keyOf(commit.owned));
    return unsaved?.committed === commit.offset ? unsaved : commit;
  }

  /** These partitions are gone, and may come back. Call it before they are forgotten. */
  lose(states: readonly PartitionState[]): void {
    for (const state of this.#options.config.autoCommit ? states : []) {
      const committed = this.committedOf(state);
      const offset = state.processedPosition;
      // A record whose results can no longer be committed is delivered again.
      const isWhole = state.results.bytes === 0;
      if (committed !== undefined && state.isStarted && offset > committed && isWhole) {
        const leaderEpoch = state.epochs.before(offset);
        this.#unsaved.set(state.key, { committed, offset, leaderEpoch });
      }
    }
  }

  /** Commits where reading begins, if the group is not there yet. Never rejects. */
  async begin(states: readonly PartitionState[]): Promise<void> {
    const commits = states.flatMap((state) => {
      const owned = this.#options.taken.of(state)?.owned;
      const { position: offset, epochs } = state;
      return owned === undefined || this.#committer.offsetOf(owned) === offset
        ? []
        : [{ owned, offset, leaderEpoch: epochs.before(offset) }];
    });
    await this.#persist(() => commits).catch((error: unknown) =>
      this.#warn(error, "the group's first positions could not be committed"),
    );
  }

  /** Commits the positions of revoked partitions, unless `autoCommit` is off. Never rejects. */
  async end(states: readonly PartitionState[], withinMs = COMMIT_MS): Promise<void> {
    if (this.#options.config.autoCommit) {
      await this.#persist(() => this.#news(states), withinMs).catch((error: unknown) =>
        this.#warn(
          error,
          "the last positions could not be committed: some records will be redelivered",
        ),
      );
    }
  }

  /**
   * Stops committing in the background, and makes a final commit of all partitions. Never rejects.
   */
  async close(): Promise<void> {
    this.#isEnding = true;
    this.#timer?.cancel();
    await this.end([...this.#options.states()], LAST_COMMIT_MS);
  }

  found(state: PartitionState): FoundProgress | undefined {
    return this.#options.taken.of(state)?.found;
  }

  /** Forgets which records were finished out of order. Call it when other records have their offsets. */
  forgetProgress(state: PartitionState): void {
    const taken = this.#options.taken.of(state);
    if (taken !== undefined) {
      taken.found = undefined;
    }
  }

  async store(state: PartitionState): Promise<void> {
    await this.#persist(() => this.#news([state])).catch((error: unknown) =>
      this.#warn(error, "an attempt could not be committed"),
    );
  }

  get isBehind(): boolean {
    return this.#options.config.autoCommit && this.#news(this.#options.states()).length > 0;
  }

  async catchUp(): Promise<void> {
    const { backoff, runtime, states } = this.#options;
    try {
      await this.#persist(() => this.#news(states()));
    } catch (error) {
      if (isHopeless(error)) {
        throw error;
      }
      await runtime.clock.sleep(backoff.delayMs(0));
    }
  }

  get heldBytes(): number {
    return [...this.#options.states()].reduce((sum, { results }) => sum + results.bytes, 0);
  }

  commitWith(outlet: ResultsOutlet): void {
    this.#committer.results = outlet;
  }

  commitSoon(): void {
    if (!this.#isSoon) {
      this.start();
    }
  }

  flush(): Promise<void> {
    return this.end([...this.#options.states()]);
  }

  keep(state: PartitionState, progress: RunProgress): void {
    const taken = this.#options.taken.of(state);
    if (taken !== undefined) {
      taken.found = new FoundProgress(state.processedPosition, { ...progress, isRunning: false });
    }
  }

  /** Returns the positions that are not committed yet. */
  #news(states: Iterable<PartitionState>): Commit[] {
    return [...states].flatMap((state) => {
      const owned = this.#options.taken.of(state)?.owned;
      if (owned === undefined || !state.isStarted) {
        return [];
      }
      const offset = state.processedPosition;
      const leaderEpoch = state.epochs.before(offset);
      const commit = { owned, offset, leaderEpoch, progress: this.#progressOf(state) };
      const results = state.results.all();
      if (results.length > 0) {
        const onStored = (): void => {
          state.results.committed(results.length);
          this.#options.run()?.wake();
        };
        return [{ ...commit, results, onStored }];
      }
      return this.#committer.isNews(commit) ? [commit] : [];
    });
  }

  #progressOf(state: PartitionState): Uint8Array | null {
    const run = this.#options.run();
    const isRunning = run?.countsAttempts === true && state.heldBy === undefined && !this.#isEnding;
    const known = run?.progress(state) ?? progressOf(state, [], this.found(state));
    return isRunning || known.done.length > 0 || known.attempts.length > 0
      ? encodeOffsetProgress({ ...known, isRunning })
      : null;
  }

  async #commitOnce(commits: () => readonly Commit[]): Promise<void> {
    try {
      await this.#committer.commit(() => {
        this.#contact.asked(this.#options.runtime.clock.monotonicMs());
        return commits();
      });
      this.#contact.succeeded();
    } finally {
      this.#contact.dropped();
    }
  }

  #retrying(error: unknown): void {
    const work = { operation: "committing positions", group: this.groupId };
    this.#contact.retrying(error, this.#options.runtime, work);
  }

  #persist(commits: () => readonly Commit[], withinMs = COMMIT_MS): Promise<void> {
    const { backoff, runtime } = this.#options;
    const { clock } = runtime;
    const untilMs = clock.monotonicMs() + withinMs;
    const done = retry(
      {
        clock,
        pause: backoff,
        isRetriable: (error) => isRetriable(error) && clock.monotonicMs() < untilMs,
        report: { retrying: (error) => this.#retrying(error) },
      },
      () => this.#commitOnce(commits),
    );
    if (!this.#options.config.autoCommit) {
      // No commit follows by itself, so the trouble ends with this one.
      done.catch(() => this.#contact.succeeded());
    }
    if (this.#committer.results === undefined) {
      return done;
    }
    // A transaction goes on until its fate is known. No caller waits that long.
    return new Promise((resolve, reject) => {
      const onTime = (): void => {
        if (this.#isUploading && !this.#isLate && !this.#isEnding) {
          timer = clock.setTimer(LASTING_MS, onTime);
        } else {
          reject(new MillraceError("REQUEST_TIMED_OUT"));
        }
      };
      let timer = clock.setTimer(withinMs, onTime);
      done.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  #warn(error: unknown, message: string): void {
    const { code } = error as Partial<MillraceError>;
    // The partition is another member's: `onLost` notifies the user. Or its topic is gone or
    // forbidden: the subscription does.
    if (code === undefined || !toldElsewhere.has(code)) {
      this.#options.runtime.logger.warn({ group: this.groupId, error: String(error) }, message);
    }
  }
}

const toldElsewhere: ReadonlySet<ErrorName> = new Set([
  "FENCED_MEMBER_EPOCH",
  "UNKNOWN_MEMBER_ID",
  "UNKNOWN_TOPIC_ID",
]);

/** The log of connections reports it. */
const isWithoutBroker = (error: unknown): boolean =>
  isMillraceError(error) &&
  (error.code === "CONNECTION_FAILED" || error.code === "NETWORK_EXCEPTION");

/** Another attempt will have the same response, and no other part of the consumer finds out. */
const isHopeless = (error: unknown): boolean =>
  !isMillraceError(error) || !(error.retriable || toldElsewhere.has(error.code));

const keyOf = ({ topicId, partition }: OwnedPartition): string => partitionKey(topicId, partition);

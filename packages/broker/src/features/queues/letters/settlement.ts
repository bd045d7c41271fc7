// Replays or drops the chosen letters of one page. The settlements of a dead-letter topic follow each other.
//
// Invariants:
//   1. A record is written only to a topic, and with a key, that the caller may write. No other fact about a
//      topic that a letter claims is looked up before that check.
//   2. A letter is marked only after its record is durable. A crash between the two repeats no job, because
//      the next settlement finds the retry in the history of its id.
//   3. No job of an id comes between the judgement of a retry and its append in the same partition.
//      The other partitions are checked just before it.

import { holdRefusalOf, readOnlyReason, type TopicImage, visibleTopic } from "@millrace/controller";
import {
  isNamedAfter,
  MillraceError,
  parseJobRecord,
  REPLAY_FROM_HEADER,
  type RequestOf,
  recordIdProblem,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { Access } from "../../../security/access.js";
import { itemError } from "../../../util/wire-error.js";
import { mayUseKey } from "../../scheduling/shared.js";
import { QueueReader } from "../answers/job/queue-reader.js";
import { type Audience, audienceOf, hasKeyIndex, type Outcome } from "./audience.js";
import { EarlierAttempt } from "./earlier-attempt.js";
import { GroupKinds } from "./group-kinds.js";
import type { LetterPage } from "./letter-page.js";
import { type LetterTopic, type StoredLetter, shown } from "./letter-topic.js";
import { admitRetries } from "./lost-runs.js";
import { requestHeader } from "./named-job.js";
import { type Replay, ReplaySender } from "./replay-sender.js";
import { type Failure, isSuperseded, judgeFailures, oldestJobFirst } from "./supersession.js";

type Request = RequestOf<"settleLetters">;
type Tally = Outcome & { count: number; examples: string[] };
type Fate = Omit<Outcome, "count" | "examples" | "group" | "topic">;

/** The letters between two marks. After a crash, at most this many are sent and still open. */
const STEP = new Budget("dead.replay.letters", 2_500);
const EXAMPLES_MAX = 20;

/** A failed job with the ends of the partitions that its judgement has seen, and the other failures of its id. */
interface Judged {
  readonly failure: Failure;
  readonly ends: readonly number[];
  readonly ofId: readonly Failure[];
}

/** A letter whose record is to be sent, and the letters that this finishes. */
interface Due {
  readonly letter: StoredLetter;
  readonly fate: Fate;
  readonly finishes: readonly StoredLetter[];
}

/** Letters with one record, and the chosen one among them whose record is sent. */
interface Alike {
  readonly letters: readonly StoredLetter[];
  readonly sender: StoredLetter | undefined;
}

export class Settlement {
  readonly #topic: LetterTopic;
  readonly #page: LetterPage;
  readonly #request: Request;
  readonly #access: Access;
  readonly #kinds: GroupKinds;
  readonly #jobs = new Map<StoredLetter, Judged>();
  /** By subject and checksum, the letters that one record for all readers finishes. */
  readonly #alike = new Map<string, ReadonlyMap<number, Alike>>();
  readonly #outcomes = new Map<string, Tally>();

  constructor(topic: LetterTopic, page: LetterPage, request: Request) {
    this.#topic = topic;
    this.#page = page;
    this.#request = request;
    this.#access = topic.call.access;
    this.#kinds = new GroupKinds(topic);
  }

  get outcomes(): Outcome[] {
    return [...this.#outcomes.values()];
  }

  /** Whether the outcomes may lack records that an earlier attempt has stored. */
  get isRepeated(): boolean {
    const { action, isDryRun, repeatAgeMs } = this.#request;
    return action === "replay" && !isDryRun && repeatAgeMs !== undefined;
  }

  async drop(): Promise<void> {
    const { action, hasRetries, isDryRun } = this.#request;
    const topic = this.#topic;
    let letters = this.#page.chosen;
    if (action === "dropSuperseded") {
      for (const [name, own] of Map.groupBy(letters, ({ origin }) => origin?.topic ?? "")) {
        const source = this.#visible(name);
        if (
          source &&
          (this.#access.may("read", "topic", name) || this.#access.may("write", "topic", name))
        ) {
          await this.#judge(source, own);
        }
      }
      letters = letters.filter((letter) => this.#holdOf(letter) === "superseded");
    }
    // A mirror takes its marks from its source, which would open the letters again.
    const reason = readOnlyReason(topic.broker.controller.image, topic.image.topicId);
    if (reason !== undefined && letters.length > 0) {
      throw new MillraceError("POLICY_VIOLATION", `the letters cannot be dropped here: ${reason}`);
    }
    const marked = letters.flatMap((letter) => this.#page.ofFailure(letter));
    topic.checkFinish(marked);
    await topic.finish(isDryRun ? [] : marked, hasRetries);
    for (const letter of letters) {
      this.#tally(letter, "", { fate: "dropped" });
    }
  }

  async replay(): Promise<void> {
    const { to } = this.#request;
    const byTarget = Map.groupBy(this.#page.chosen, ({ origin }) => to ?? origin?.topic);
    // An earlier attempt may have finished all letters, so that none names its target.
    for (const name of this.isRepeated ? this.#likelyTargets() : []) {
      byTarget.set(name, byTarget.get(name) ?? []);
    }
    for (const [name, letters] of byTarget) {
      const target = name === undefined ? undefined : this.#writable(name);
      if (target !== undefined && !(target instanceof Error)) {
        await this.#replayTo(target, letters);
        continue;
      }
      for (const letter of letters) {
        this.#tally(
          letter,
          name ?? "",
          target
            ? { fate: "open", error: itemError(target) }
            : { fate: "open", doubt: "sourceless" },
        );
      }
    }
  }

  #likelyTargets(): string[] {
    const { broker, image } = this.#topic;
    const named = this.#request.to ?? this.#request.filter.source;
    return named === undefined
      ? [...broker.controller.image.topicsByName.keys()].filter((it) =>
          isNamedAfter(image.name, it),
        )
      : [named];
  }

  async #replayTo(target: TopicImage, letters: readonly StoredLetter[]): Promise<void> {
    const request = this.#request;
    // A request for one job has found its earlier retry by the id.
    const earlier =
      this.isRepeated && request.jobId === undefined
        ? await EarlierAttempt.read(this.#topic, target, request)
        : undefined;
    await this.#send(target, await this.#plan(target, letters), earlier);
    for (const group of earlier?.uncounted ?? []) {
      this.#outcomeOf(group, target.name, { fate: group === null ? "all" : "group" }).count += 1;
    }
  }

  #visible(name: string): TopicImage | undefined {
    return visibleTopic(this.#topic.broker.controller.image, name);
  }

  #writable(name: string): TopicImage | MillraceError {
    const topic = this.#visible(name);
    const problem = this.#access.problemOf("write", "topic", shown(name));
    if (problem === undefined && topic?.isInternal) {
      return new MillraceError("POLICY_VIOLATION", `${name} is an internal topic`);
    }
    return (
      problem ??
      topic ??
      new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", `there is no topic ${shown(name)}`)
    );
  }

  /** Judges the jobs among these letters of one source, and among the other letters of their records and ids. */
  async #judge(source: TopicImage, letters: readonly StoredLetter[]): Promise<void> {
    const page = this.#page;
    const own = new Set(letters);
    const related = [...new Set(letters.map((letter) => page.aboutRecordOf(letter)))]
      .flat()
      .filter((it) => own.has(it) || page.isChosen(it));
    await this.#kinds.lookUp(related);
    const jobs = new Set(related.filter((letter) => this.#kinds.isJob(letter)));
    const queues = new Set([...jobs].map(({ group }) => group));
    for (const letter of await page.withJobIdsOf([...jobs])) {
      // A letter that is not chosen can still supersede another.
      if (
        !jobs.has(letter) &&
        letter.origin?.topic === source.name &&
        queues.has(letter.group) &&
        (letter.isReplacement || page.isChosen(letter))
      ) {
        jobs.add(letter);
      }
    }
    for (const [groupId, ofQueue] of Map.groupBy([...jobs], ({ group }) => group ?? "")) {
      const failures = ofQueue.flatMap((letter): Failure | [] => {
        const { first, hasOwnId, jobId = "", place } = letter;
        return place === undefined || recordIdProblem(jobId)
          ? []
          : { letter, place, first: first ?? place, hasOwnId, jobId, standing: "due" };
      });
      const reader = new QueueReader(
        this.#topic.broker,
        { groupId, topic: source.name },
        this.#access,
      );
      const ends = await judgeFailures(this.#topic, reader, failures);
      for (const ofId of Map.groupBy(failures, ({ jobId }) => jobId).values()) {
        for (const failure of ofId.sort(oldestJobFirst)) {
          this.#jobs.set(failure.letter, { failure, ends, ofId });
        }
      }
    }
  }

  #holdOf(letter: StoredLetter): Outcome["hold"] {
    const { failure } = this.#jobs.get(letter) ?? {};
    if (failure !== undefined && isSuperseded(failure)) {
      return "superseded";
    }
    return failure?.standing === "busy" || failure?.standing === "outlived"
      ? failure.standing
      : undefined;
  }

  /** A caller who names one job accepts a doubt, but not a newer job that has run or will run. */
  #isHeld(letter: StoredLetter): boolean {
    const { jobId, withHeld } = this.#request;
    const standing = this.#jobs.get(letter)?.failure.standing;
    return jobId === undefined
      ? !withHeld && this.#holdOf(letter) !== undefined
      : standing === "done" || standing === "unfinished";
  }

  /** Returns the letters with the other chosen jobs of their ids, so that each id's oldest job comes first. */
  #inOrder(letters: readonly StoredLetter[]): StoredLetter[] {
    const own = new Set(letters);
    const ordered = new Set<StoredLetter>();
    const joins = (letter: StoredLetter): boolean =>
      own.has(letter) ||
      (!this.#request.isDryRun && this.#page.isChosen(letter) && !this.#isHeld(letter));
    for (const letter of letters) {
      if (!ordered.has(letter)) {
        for (const each of this.#jobs
          .get(letter)
          ?.ofId.map((it) => it.letter)
          .filter(joins) ?? [letter]) {
          ordered.add(each);
        }
      }
    }
    return [...ordered];
  }

  /** Resolves to the records to send, and counts the page's letters that stay open. */
  async #plan(target: TopicImage, chosen: readonly StoredLetter[]): Promise<Due[]> {
    const [page, topic, access] = [this.#page, this.#topic, this.#access];
    const { allow = [], isForAll = false, to } = this.#request;
    let audience = (_: StoredLetter): Audience => ({
      fate: "all",
      doubt: hasKeyIndex(topic.broker, target) ? "history" : undefined,
    });
    await (to === undefined
      ? this.#judge(target, chosen)
      : this.#kinds.lookUp(chosen.filter(({ origin }) => origin?.topic === to)));
    const letters = this.#inOrder(chosen);
    if (to === undefined) {
      const held = isForAll ? [...this.#jobs.keys()].filter((it) => this.#isHeld(it)) : [];
      const heldSubjects = new Set(held.map(({ subject }) => subject));
      const sharesHeldJob = ({ subject }: StoredLetter): boolean => heldSubjects.has(subject);
      audience = await audienceOf(
        { topic, access, kinds: this.#kinds, allow, isForAll, sharesHeldJob },
        target,
        letters,
      );
    }
    const due = letters.filter(
      (it) => !this.#isHeld(it) && !this.#wasSent(it) && !this.#problemOf(target, it),
    );
    const lost = await admitRetries(topic.broker, target, due, this.#request);
    const own = new Set(chosen);
    return letters.flatMap((letter) => {
      const fate: Fate = this.#isHeld(letter)
        ? { fate: "open", hold: this.#holdOf(letter) }
        : { ...audience(letter), hold: this.#holdOf(letter) };
      const problem = this.#problemOf(target, letter) ?? lost.get(letter);
      const refusal = problem && itemError(problem);
      if (fate.fate !== "open" && refusal === undefined) {
        // The readers of another topic are not the groups that have failed.
        return fate.fate === "all" && to === undefined
          ? this.#forAll(letter, fate)
          : { letter, fate, finishes: page.ofFailure(letter) };
      }
      if (own.has(letter)) {
        this.#tally(
          letter,
          target.name,
          fate.fate === "open" ? fate : { fate: "open", error: refusal },
        );
      }
      return [];
    });
  }

  #problemOf(
    { name, topicId }: TopicImage,
    { key, origin }: StoredLetter,
  ): MillraceError | undefined {
    if (!mayUseKey(this.#access, topicId, key)) {
      const message = "the letter's key lacks a prefix that this token allows";
      return new MillraceError("TOPIC_AUTHORIZATION_FAILED", message);
    }
    // A retry ends the hold of its letter, whereas a record from another topic only fills the disk.
    const reason =
      origin?.topic === name
        ? undefined
        : holdRefusalOf(this.#topic.broker.controller.image, topicId);
    return reason === undefined ? undefined : new MillraceError("POLICY_VIOLATION", reason);
  }

  /** One record for all readers finishes the letters of all groups. */
  #forAll(letter: StoredLetter, fate: Fate): Due | [] {
    const byChecksum = this.#alike.get(letter.subject) ?? this.#byChecksum(letter);
    this.#alike.set(letter.subject, byChecksum);
    const { letters = [], sender = letter } = byChecksum.get(letter.checksum) ?? {};
    if (sender !== letter) {
      return [];
    }
    const finishes = [...new Set([...letters, ...this.#page.ofFailure(letter)])];
    const isShared = finishes.some(({ group }) => group !== letter.group) || undefined;
    return { letter, fate: { ...fate, isShared }, finishes };
  }

  /** The record must have the id if a queue is among the groups. */
  #byChecksum(letter: StoredLetter): Map<number, Alike> {
    const page = this.#page;
    const jobsFirst = (one: StoredLetter, other: StoredLetter): number =>
      Number(this.#jobs.has(other)) - Number(this.#jobs.has(one)) ||
      one.partition - other.partition ||
      one.offset - other.offset;
    return new Map(
      Array.from(
        Map.groupBy(page.aboutRecordOf(letter), (it) => it.checksum),
        ([checksum, letters]) => {
          const [sender] = letters.filter((it) => page.isChosen(it)).sort(jobsFirst);
          return [checksum, { letters, sender }];
        },
      ),
    );
  }

  async #send(
    target: TopicImage,
    all: readonly Due[],
    earlier: EarlierAttempt | undefined,
  ): Promise<void> {
    const topic = this.#topic;
    const { isDryRun } = this.#request;
    const marked = all.flatMap(({ finishes }) => finishes);
    if (isDryRun) {
      topic.checkFinish(marked);
      for (const { fate, letter } of all.filter((it) => !this.#wasSent(it.letter))) {
        this.#tally(letter, target.name, fate);
      }
      return;
    }
    await topic.prepareFinish(marked);
    const sender = new ReplaySender(topic, target, earlier);
    for (let from = 0; from < all.length; from += STEP.limit) {
      const due = all.slice(from, from + STEP.limit);
      const replays = await this.#replaysOf(target, due);
      try {
        await sender.send(replays.flatMap((replay) => (replay && !replay.result ? replay : [])));
      } finally {
        await this.#finish(target, due, replays);
      }
      for (const replay of replays) {
        if (replay?.result === "sent") {
          earlier?.count(replay);
        }
      }
    }
  }

  #wasSent(letter: StoredLetter): boolean {
    return this.#jobs.get(letter)?.failure.standing === "retried";
  }

  /** Resolves to the replay of each; undefined for a letter that retention has deleted meanwhile. */
  async #replaysOf({ name }: TopicImage, due: readonly Due[]): Promise<(Replay | undefined)[]> {
    const brief = Map.groupBy(
      due.filter(({ letter }) => letter.isBrief),
      ({ letter }) => letter.partition,
    );
    const offsets = this.#topic.logs.map(
      ({ partition }) => brief.get(partition)?.map(({ letter }) => letter.offset) ?? [],
    );
    const whole = new Map(
      (await this.#topic.readAt(offsets, { isBrief: false })).map((it) => [it.name, it]),
    );
    const { from } = this.#request;
    const added = [
      requestHeader(this.#request),
      ...(from === undefined ? [] : [{ key: REPLAY_FROM_HEADER, value: from }]),
    ];
    return due.map(({ fate, letter: known }) => {
      const letter = known.isBrief ? whole.get(known.name) : known;
      const judged = this.#jobs.get(known);
      const isJob = known.origin?.topic === name && this.#kinds.isJob(known);
      const jobId = judged?.failure.jobId ?? (isJob ? known.jobId : undefined);
      const group = fate.fate === "group" ? (known.group ?? undefined) : undefined;
      return (
        letter && {
          letter,
          headers: letter.replayHeaders({ topic: name, group, jobId }).concat(added),
          guard: judged && { jobId: judged.failure.jobId, ends: judged.ends },
          ...(this.#wasSent(known) && { result: "sent" as const }),
        }
      );
    });
  }

  async #finish(
    { name }: TopicImage,
    due: readonly Due[],
    replays: readonly (Replay | undefined)[],
  ): Promise<void> {
    const sent = due.filter((_, at) => replays[at]?.result === "sent");
    const hasRetries = sent.some(({ letter }) => {
      const jobId = this.#jobs.get(letter)?.failure.jobId ?? letter.jobId ?? "";
      return (
        jobId !== letter.carriedId &&
        this.#kinds.isJob(letter) &&
        parseJobRecord(name, jobId) !== undefined
      );
    });
    await this.#topic.finish(
      sent.flatMap(({ finishes }) => finishes),
      hasRetries,
    );
    for (const [at, { fate, letter }] of due.entries()) {
      const result = replays[at]?.result;
      if (result === "overtaken") {
        this.#tally(letter, name, { fate: "open", hold: letter.hasOwnId ? "superseded" : "busy" });
      } else if (result instanceof Error) {
        this.#tally(letter, name, { fate: "open", error: itemError(result) });
      } else if (
        result === "sent" &&
        (this.#request.repeatAgeMs !== undefined || !this.#wasSent(letter))
      ) {
        this.#tally(letter, name, fate);
      }
    }
  }

  #outcomeOf(groupId: string | null, target: string, fate: Fate): Tally {
    const [topic, group] = [shown(target), groupId && shown(groupId)];
    const name = `${fate.fate} ${fate.hold} ${fate.doubt} ${fate.isShared} ${fate.error?.errorCode} ${topic} ${group}`;
    const outcome = this.#outcomes.get(name) ?? { ...fate, topic, group, count: 0, examples: [] };
    this.#outcomes.set(name, outcome);
    return outcome;
  }

  #tally(letter: StoredLetter, target: string, fate: Fate): void {
    const outcome = this.#outcomeOf(letter.group, target, fate);
    outcome.count += 1;
    if (outcome.examples.length < EXAMPLES_MAX) {
      const example = this.#jobs.get(letter)?.failure.jobId ?? letter.name;
      outcome.examples = [...new Set([...outcome.examples, example])];
    }
  }
}

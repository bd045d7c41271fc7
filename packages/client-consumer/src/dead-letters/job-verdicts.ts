// Applies the rule for superseded jobs to dead letters. Every way to retry a queue's letters asks here.

import type { ClusterClient } from "@millrace/client-core";
import {
  deadLetterHeaders,
  isMillraceError,
  parseIdMark,
  pasteable,
  RECORD_MARK_HEADER,
  reasonOf,
  recordIdProblem,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { counted, groupBy } from "@millrace/runtime";
import type { DeadLetterMarks } from "./dead-letter-marks.js";
import { subjectOf } from "./dead-letter-source.js";
import type { DeadLetterTopic, FailedRecord, ReplayGuard } from "./dead-letter-topic.js";
import { firstRecordOf, hasOwnId, jobIdOfLetter } from "./job-letters.js";
import type { JobLookUps, QueueHistory } from "./later-jobs.js";
import { afterPredecessors, type ChosenLetters, letterName } from "./letter-order.js";
import { undefinedIfRefused } from "./replay-history.js";
import {
  type Failure,
  isSuperseded,
  judgeFailures,
  oldestJobFirst,
  type Verdict,
} from "./supersession.js";

export interface VerdictContext {
  readonly client: ClusterClient;
  readonly signal?: AbortSignalLike | undefined;
  readonly lookUpsOf: (groupId: string, topic: string) => JobLookUps;
  /** The caller knows that all chosen letters are of a queue. */
  readonly areJobs?: boolean;
}

interface JobLetter extends Failure {
  readonly groupId: string;
  readonly topic: string;
  readonly name: string;
  readonly subject: string;
  readonly own: Pick<FailedRecord["record"], "offset" | "partition">;
  /** A letter that is not chosen can still supersede another. */
  readonly isChosen: boolean;
}

type Pages = AsyncIterable<ChosenLetters> | Iterable<ChosenLetters>;

const LISTED_IDS_MAX = 5;

const isHeld = (job: Failure): boolean =>
  isSuperseded(job) || job.verdict === "busy" || job.verdict === "outlived";

const byQueue = (jobs: readonly JobLetter[]): Iterable<JobLetter[]> =>
  groupBy(jobs, ({ groupId, topic }) => `${topic}/${groupId}`).values();

const isReplacement = ({ record }: FailedRecord): boolean => {
  const mark = record.header(RECORD_MARK_HEADER);
  return mark !== null && parseIdMark(record.recordId ?? "", mark)?.rule === "replace";
};

function listIds(jobs: readonly Pick<Failure, "jobId">[]): string {
  const jobIds = [...new Set(jobs.map(({ jobId }) => jobId))];
  const listed = jobIds.slice(0, LISTED_IDS_MAX).map((id) => JSON.stringify(id));
  return listed.join(", ") + (jobIds.length > listed.length ? ", and more" : "");
}

/** Resolves to a warning if a job may have slipped in between the verdicts and their retries. Never rejects. */
async function doubtAfterSend(
  history: QueueHistory,
  jobs: readonly Failure[],
): Promise<string | undefined> {
  // After a refusal, the verdicts have warned already.
  if (jobs.length === 0 || history.refusal !== undefined) {
    return undefined;
  }
  const ids = groupBy(jobs, ({ jobId }) => jobId);
  try {
    const added = await history.findAdded(
      new Map(Array.from(ids, ([id, own]) => [id, own.length])),
    );
    return added.length === 0
      ? undefined
      : `A new job was added while the retry of its id was being sent, so old data may replace new. Add the current data again for: ${listIds(added.map((jobId) => ({ jobId })))}.`;
  } catch (error) {
    return `Cannot tell whether new jobs were added during the retry (${reasonOf(error)}). A retry may put old data over new: ${listIds(jobs)}.`;
  }
}

export class JobVerdicts {
  readonly #context: VerdictContext;
  readonly #jobs = new Map<string, JobLetter>();
  /** The chosen jobs of each id, oldest first. */
  readonly #lists: JobLetter[][] = [];
  readonly #heldSubjects = new Set<string>();
  #stored: DeadLetterMarks | undefined;
  #loaded: Promise<void> | undefined;
  #deadTopic = "";
  #refusal: unknown;
  #storeError: unknown;

  private constructor(context: VerdictContext) {
    this.#context = context;
  }

  /** Judges the chosen letters that are of queues, and stores which of them are superseded. */
  static async of(context: VerdictContext, pages: Pages): Promise<JobVerdicts> {
    const verdicts = new JobVerdicts(context);
    for await (const page of pages) {
      await verdicts.#take(page);
    }
    for (const jobs of byQueue([...verdicts.#jobs.values()])) {
      const ids = [...groupBy(jobs, ({ jobId }) => jobId).values()];
      const lists = ids.filter((list) => list.some(({ isChosen }) => isChosen));
      await verdicts.#judge(lists.flat());
      for (const list of lists) {
        verdicts.#lists.push(list.filter(({ isChosen }) => isChosen).sort(oldestJobFirst));
      }
    }
    await verdicts.#store(verdicts.#jobs.values());
    return verdicts;
  }

  get dueCount(): number {
    return this.#chosen((job) => job.verdict !== "retried" && !isHeld(job)).length;
  }

  /** The number of chosen letters that stay open. */
  get heldCount(): number {
    return this.#chosen(isHeld).length;
  }

  get supersededCount(): number {
    return this.#chosen(isSuperseded).length;
  }

  verdictOf(letter: FailedRecord): Verdict {
    return this.#jobs.get(letterName(letter))?.verdict ?? "due";
  }

  isSuperseded(letter: FailedRecord): boolean {
    const job = this.#jobs.get(letterName(letter));
    return job !== undefined && isSuperseded(job);
  }

  /** Whether the letter stays open, unless the user insists. */
  isHeld(letter: FailedRecord): boolean {
    const job = this.#jobs.get(letterName(letter));
    return job !== undefined && isHeld(job);
  }

  /** Whether a record for all readers would run a job that stays failed. Another group has failed on it too. */
  sharesHeldJob(letter: FailedRecord): boolean {
    return this.#heldSubjects.size > 0 && this.#heldSubjects.has(subjectOf(letter));
  }

  /** Says which letters stay open, and what to do with them. */
  get heldNotes(): string[] {
    return this.#heldNotesOf(this.#lists.flat());
  }

  /** Says what could not be checked or stored. */
  get warnings(): string[] {
    return this.#warningsOf(this.#lists.flat());
  }

  #heldNotesOf(all: readonly JobLetter[]): string[] {
    const topic = this.#deadTopic;
    const left = (jobs: readonly Failure[], reason: string, advice: string): string[] =>
      jobs.length === 0
        ? []
        : [
            `Leaving ${counted(jobs.length, "letter")} open in ${topic}, because ${reason}: ${listIds(jobs)}. ${advice}`,
          ];
    const drop = pasteable`millrace dead drop ${topic} --only-superseded`;
    const replay = pasteable`millrace dead replay ${topic} --superseded`;
    return [
      ...left(
        all.filter(isSuperseded),
        "a newer job with the same id supersedes the older data",
        `To drop such letters: ${drop}`,
      ),
      ...left(
        all.filter(({ verdict }) => verdict === "busy"),
        "another job with the same id is unfinished",
        "Retry again when it has ended.",
      ),
      ...left(
        all.filter(({ verdict }) => verdict === "outlived"),
        "the queue has deleted later jobs, and one with the same id may have had newer data",
        `If the data is still current, retry each job by its id, or send all letters that are left open: ${replay}`,
      ),
    ];
  }

  #warningsOf(all: readonly JobLetter[]): string[] {
    const unproven = all.filter(({ verdict }) => verdict === "unproven");
    const reason =
      this.#refusal === undefined
        ? `the queue's older records are ${unproven.some(({ first }) => first.isLost) ? "lost" : "deleted"}`
        : `a look-up was refused (${reasonOf(this.#refusal)})`;
    const doubt = `Cannot tell whether a newer job has superseded ${counted(unproven.length, "failed job")}, because ${reason}. A retry may put old data over new: ${listIds(unproven)}.`;
    const unstored = `Could not store which letters are superseded, so a retry may run them once retention has deleted the newer jobs: ${reasonOf(this.#storeError)}`;
    return [
      ...(unproven.length > 0 ? [doubt] : []),
      ...(this.#storeError === undefined ? [] : [unstored]),
    ];
  }

  /** Whether a retry sends this letter. */
  isDue(letter: FailedRecord, { withHeld = false } = {}): boolean {
    const job = this.#jobs.get(letterName(letter));
    return job === undefined || (job.verdict !== "retried" && (withHeld || !isHeld(job)));
  }

  /**
   * Yields the letters to send, and those of an id oldest first. It finishes the letters whose jobs
   * were sent already. `withHeld` also yields those that the rule leaves open.
   */
  due(pages: Pages, { withHeld = false } = {}): AsyncIterable<ChosenLetters> {
    const predecessors = new Map<string, string>();
    for (const list of this.#lists) {
      const due = list.filter((it) => it.verdict !== "retried" && (withHeld || !isHeld(it)));
      for (const [at, { name }] of due.slice(1).entries()) {
        predecessors.set(name, (due[at] as JobLetter).name);
      }
    }
    return afterPredecessors(this.#dueIn(pages, withHeld), predecessors);
  }

  /**
   * Judges some due letters again just before they are sent, because a retry can take long. No broker
   * makes a write depend on an id's jobs, so one that arrives during the write itself gets a warning.
   */
  readonly guard: ReplayGuard = async (letters, warn) => {
    const jobsOf = (some: readonly FailedRecord[]): JobLetter[] =>
      some.flatMap((it) => this.#jobs.get(letterName(it)) ?? []).filter((it) => it.hasOwnId);
    const jobs = jobsOf(letters);
    const before = new Map(jobs.map((job) => [job, job.verdict]));
    const histories = new Map<JobLetter[], QueueHistory | undefined>();
    for (const ofQueue of byQueue(jobs)) {
      histories.set(ofQueue, await this.#judge(ofQueue));
    }
    const changed = jobs.filter((job) => job.verdict !== before.get(job));
    if (changed.length > 0) {
      await this.#store(changed);
      for (const text of [...this.#heldNotesOf(changed), ...this.#warningsOf(changed)]) {
        warn(text);
      }
    }
    return {
      due: letters.filter((letter) => this.isDue(letter)),
      async afterSend(sent) {
        const retried = new Set(jobsOf(sent));
        for (const [ofQueue, history] of histories) {
          const own = ofQueue.filter((job) => retried.has(job));
          const doubt = history && (await doubtAfterSend(history, own));
          if (doubt !== undefined) {
            warn(doubt);
          }
        }
      },
    };
  };

  async *#dueIn(pages: Pages, withHeld: boolean): AsyncGenerator<ChosenLetters> {
    for await (const { chosen, letters } of pages) {
      const retried = chosen.filter((letter) => this.verdictOf(letter) === "retried");
      if (retried.length > 0) {
        await letters.finish(retried);
      }
      yield { letters, chosen: chosen.filter((letter) => this.isDue(letter, { withHeld })) };
    }
  }

  #chosen(accept: (job: Failure) => boolean): JobLetter[] {
    return this.#lists.flat().filter(accept);
  }

  async #take({ chosen, letters }: ChosenLetters): Promise<void> {
    const jobs = new Set(this.#context.areJobs ? chosen : await letters.jobsAmong(chosen));
    for (const letter of letters.open.filter((it) => jobs.has(it) || isReplacement(it))) {
      const job = this.#jobOf(letters, letter, jobs.has(letter));
      if (job !== undefined) {
        this.#jobs.set(job.name, job);
      }
    }
  }

  /** Returns undefined if the letter names no valid job. */
  #jobOf(letters: DeadLetterTopic, letter: FailedRecord, isChosen: boolean): JobLetter | undefined {
    const { group: groupId, origin, record } = letter;
    const jobId = jobIdOfLetter(letter) ?? "";
    const isPlace = [origin?.partition, origin?.offset].every(
      (it = -1) => Number.isSafeInteger(it) && it >= 0,
    );
    if (origin === undefined || groupId === null || !isPlace || recordIdProblem(jobId)) {
      return undefined;
    }
    this.#stored ??= letters.supersededMarks();
    this.#deadTopic = record.topic;
    const place = {
      ...origin,
      timestamp: Number(record.header(deadLetterHeaders.recordTimestamp)),
    };
    const own = { partition: record.partition, offset: record.offset };
    return {
      ...place,
      first: firstRecordOf(letter) ?? place,
      verdict: "due",
      jobId,
      hasOwnId: hasOwnId(letter),
      isReplacement: isReplacement(letter),
      wasSuperseded: () => this.#isStored(own),
      groupId,
      name: letterName(letter),
      subject: subjectOf(letter),
      own,
      isChosen,
    };
  }

  /** The jobs are of one queue. */
  async #judge(jobs: readonly JobLetter[]): Promise<QueueHistory | undefined> {
    if (jobs[0] === undefined) {
      return undefined;
    }
    const { client, lookUpsOf, signal } = this.#context;
    const { groupId, topic } = jobs[0];
    const queue = { client, signal, groupId, topic, ...lookUpsOf(groupId, topic) };
    const history = await judgeFailures(
      queue,
      groupBy(jobs, ({ jobId }) => jobId),
    );
    this.#refusal = history.refusal ?? this.#refusal;
    for (const { subject } of jobs.filter(isHeld)) {
      this.#heldSubjects.add(subject);
    }
    return history;
  }

  async #isStored({ offset, partition }: JobLetter["own"]): Promise<boolean> {
    this.#loaded ??= this.#stored?.load(this.#context.signal).catch(undefinedIfRefused);
    await this.#loaded;
    return this.#stored?.isDone(partition, offset) === true;
  }

  async #store(jobs: Iterable<JobLetter>): Promise<void> {
    const added: JobLetter["own"][] = [];
    for (const { own } of [...jobs].filter(isSuperseded)) {
      if (!(await this.#isStored(own))) {
        added.push(own);
      }
    }
    if (added.length > 0) {
      await this.#stored?.addOffsets(added).catch((error: unknown) => {
        const isFull = isMillraceError(error) && error.code === "OFFSET_METADATA_TOO_LARGE";
        this.#storeError = isFull ? error : (undefinedIfRefused(error) ?? error);
      });
    }
  }
}

// Surveys a segment's file: servable batches, corruption, and the remains of an interrupted write.
// Judged here only, for a start, for readers that meet damage, and for `log verify` and `log
// repair`.

import type { Compute } from "@millrace/runtime";
import type { ReadableFile } from "../files/files.js";
import { type ScannedBatch, scanBatches } from "./batch-scanner.js";
import { BatchSequence } from "./batch-sequence.js";
import { judgeTail } from "./damaged-tail.js";
import type { LeaderEpochs } from "./leader-epochs.js";
import { type FoundBatch, nextBatch } from "./next-batch.js";
import type { Segment, UndamagedRun } from "./segment.js";
import { isInterruptedWrite } from "./torn-write.js";

/** Bytes that are no batches of this log, and the offsets that are lost with them. */
export interface DamagedRange {
  readonly from: number;
  /** Exclusive; the same as `from` where the file ends too early. */
  readonly to: number;
  readonly baseOffset: number;
  /** Exclusive; the same as `baseOffset` when no offset is known to be lost. */
  readonly endOffset: number;
  readonly problem: string;
  /**
   * The values for a placeholder batch: the epoch at that point, and the largest earlier timestamp
   * (-1 for none).
   */
  readonly leaderEpoch: number;
  readonly maxTimestamp: number;
}

export interface SegmentSurvey {
  /** Can be served. In order, as the damaged ranges between them. */
  readonly good: readonly UndamagedRun[];
  /** Was on the disk once, as far as can be told. */
  readonly damaged: readonly DamagedRange[];
  /** The next start cuts the file here. */
  readonly torn: TornTail | undefined;
}

/** The remains of an interrupted write, of which nothing was promised. */
export interface TornTail {
  readonly at: number;
  readonly problem: string;
  /** It looks more like a damaged last batch, which may have been acknowledged. */
  readonly isDoubtful: boolean;
}

export interface SurveyOptions {
  readonly file: ReadableFile;
  readonly size: number;
  readonly compute: Pick<Compute, "crc32c">;
  /** The base offset of the batch at `from`. */
  readonly baseOffset: number;
  /** Everything before it is known to be good. Default: the beginning of the file. */
  readonly from?: number | undefined;
  /**
   * Where the next segment begins; undefined for the last one, the only one that an interrupted
   * write can be in.
   */
  readonly nextSegment: number | undefined;
  /** Everything before it was on the disk once. */
  readonly recoveryPoint: number;
  /**
   * Past the recovery point no write waited for the one before to be synced (`flush=os`). Default:
   * each did.
   */
  readonly mayHaveHoles?: boolean | undefined;
  /**
   * Damage of the log was found before: what is followed by good batches is no interrupted write,
   * but that damage.
   */
  readonly isQuarantined: boolean;
  /** The epochs from the checkpoint file; undefined when it is lost. */
  readonly epochs: LeaderEpochs | undefined;
  /** Sees every good batch, in order, all of it. */
  readonly visit?: VisitGood | undefined;
}

/** The survey waits for a promise. */
export type VisitGood = (batch: ScannedBatch) => undefined | Promise<undefined>;

/** Why a log with this segment is quarantined; undefined when the survey found no damage. */
export function damageText(path: string, { good, damaged }: SegmentSurvey): string | undefined {
  const [first] = damaged;
  if (first === undefined) {
    return undefined;
  }
  const last = good.at(-1);
  const following =
    last !== undefined && last.from >= first.to
      ? `; undamaged batches up to offset ${last.endOffset} follow it`
      : "";
  return `${path}: the batch at byte ${first.from} is damaged: ${first.problem}${following}`;
}

/**
 * Reads every byte, and verifies every batch: a damaged header may say anything about where its
 * batch ends.
 */
export async function surveySegment(options: SurveyOptions): Promise<SegmentSurvey> {
  return await new Surveyor(options).run();
}

/**
 * Surveys a segment that is known to be corrupt: it looks for all intact batches, and treats none
 * as a torn tail.
 */
export async function surveyDamaged(
  segment: Segment,
  known: Pick<SurveyOptions, "compute" | "epochs">,
): Promise<SegmentSurvey> {
  const { baseOffset, sizeBytes: size } = segment;
  const location = {
    baseOffset,
    size,
    nextSegment: undefined,
    recoveryPoint: 0,
    isQuarantined: true,
  };
  return await segment.reading((file) => surveySegment({ ...known, ...location, file }));
}

class Surveyor {
  readonly #options: SurveyOptions;
  readonly #good: UndamagedRun[] = [];
  readonly #damaged: DamagedRange[] = [];
  #position: number;
  #offset: number;
  #leaderEpoch = -1;
  #maxTimestamp = -1;

  constructor(options: SurveyOptions) {
    this.#options = options;
    this.#position = options.from ?? 0;
    this.#offset = options.baseOffset;
  }

  async run(): Promise<SegmentSurvey> {
    let torn: SegmentSurvey["torn"];
    let problem = await this.#goOn();
    while (problem !== undefined) {
      const next = await nextBatch(this.#location);
      torn = await this.#tornTail(problem, next);
      if (torn !== undefined) {
        break;
      }
      this.#addDamage(problem, next);
      problem = next === undefined ? undefined : await this.#goOn();
    }
    this.#checkEnd();
    return { good: this.#good, damaged: this.#damaged, torn };
  }

  /** To the end of the good batches. @returns why they end before the file does */
  async #goOn(): Promise<string | undefined> {
    const { file, size, compute, epochs, nextSegment, visit } = this.#options;
    const [from, baseOffset] = [this.#position, this.#offset];
    const sequence = new BatchSequence(baseOffset, epochs, nextSegment);
    const end = await scanBatches({
      file,
      from,
      to: size,
      verifyCrc: compute,
      sequence,
      visit: (batch) => {
        const { leaderEpoch, maxTimestamp } = batch.header;
        this.#leaderEpoch = leaderEpoch;
        this.#maxTimestamp = Math.max(this.#maxTimestamp, maxTimestamp);
        return visit?.(batch);
      },
    });
    this.#position = end.position;
    this.#offset = sequence.nextOffset;
    if (end.position > from) {
      this.#good.push({ from, to: end.position, baseOffset, endOffset: sequence.nextOffset });
    }
    return end.problem;
  }

  /** Returns the bad place and everything after it, if it is a torn tail. */
  async #tornTail(problem: string, next: FoundBatch | undefined): Promise<TornTail | undefined> {
    const { isQuarantined, mayHaveHoles = false, nextSegment, recoveryPoint } = this.#options;
    if (nextSegment !== undefined || this.#offset < recoveryPoint) {
      return undefined;
    }
    const torn = { at: this.#position, problem, isDoubtful: false };
    if (next === undefined) {
      const tail = await judgeTail(this.#location);
      const isDoubtful = tail === "damaged" && !mayHaveHoles;
      return tail === "unknown epoch" ? undefined : { ...torn, isDoubtful };
    }
    const isKnownDamage = isQuarantined || this.#damaged.length > 0;
    const isTorn =
      !isKnownDamage && (mayHaveHoles || (await isInterruptedWrite(this.#location, next.position)));
    return isTorn ? torn : undefined;
  }

  get #location() {
    const { file, compute, size, epochs, nextSegment } = this.#options;
    return {
      file,
      compute,
      size,
      epochs,
      position: this.#position,
      expectedOffset: this.#offset,
      leaderEpoch: this.#leaderEpoch,
      endOffset: nextSegment,
    };
  }

  /** Up to the next good batch, or to the end of the file. */
  #addDamage(problem: string, next: FoundBatch | undefined): void {
    const { epochs, size } = this.#options;
    const to = next?.position ?? size;
    const endOffset = next?.header.baseOffset ?? Math.max(this.#offset, this.#knownEnd);
    const recorded = epochs?.epochAt(this.#offset) ?? -1;
    const near = this.#leaderEpoch >= 0 ? this.#leaderEpoch : (next?.header.leaderEpoch ?? 0);
    this.#damaged.push({
      from: this.#position,
      to,
      baseOffset: this.#offset,
      endOffset,
      problem,
      leaderEpoch: recorded >= 0 ? recorded : near,
      maxTimestamp: this.#maxTimestamp,
    });
    this.#position = to;
    this.#offset = endOffset;
  }

  /** The least offset that the segment must reach. */
  get #knownEnd(): number {
    return this.#options.nextSegment ?? this.#options.recoveryPoint;
  }

  #checkEnd(): void {
    if (this.#offset < this.#knownEnd) {
      this.#addDamage(`records up to ${this.#knownEnd} are missing`, undefined);
    }
  }
}

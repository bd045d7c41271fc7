// The commits of backups. They are the fence against former leaders and former controllers, so the
// object store needs no conditional writes.

import type { LeaderEpoch, TopicId } from "@millrace/protocol";
import {
  copyOf,
  copyRecord,
  isTiered,
  type PartitionCopy,
  roundsOf,
  roundsRecord,
  staleCopyRecords,
} from "../../backups/backup-entries.js";
import type { MetadataImage } from "../../image/metadata-image.js";
import { type CommandOutcome, refusal } from "../command.js";

export interface CommitCopyRequest {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly leaderEpoch: LeaderEpoch;
  readonly copy: PartitionCopy;
  /** The partition loses its newest records on purpose, so its tier may shrink. */
  readonly isCut?: boolean;
}

/** Replaces a partition's copy with its direct successor from the current leader. */
export function commitCopy(image: MetadataImage, request: CommitCopyRequest): CommandOutcome<null> {
  const { copy, leaderEpoch, partition, topicId } = request;
  if (image.topicsById.get(topicId)?.partitions[partition]?.leaderEpoch !== leaderEpoch) {
    return refusal("FENCED_LEADER_EPOCH", "the partition's leader changed during the upload");
  }
  const previous = copyOf(image, request);
  if ((previous?.commit ?? 0) + 1 !== copy.commit) {
    return refusal("INVALID_UPDATE_VERSION", "another upload of the partition was committed first");
  }
  let { startOffset } = copy;
  if (isTiered(previous) && request.isCut !== true) {
    if ((copy.tier?.endOffset ?? -1) < previous.tier.endOffset) {
      return refusal("INVALID_REQUEST", "the upload lacks records that replicas may have evicted");
    }
    // The log start may have moved during the upload.
    startOffset = Math.max(startOffset, previous.startOffset);
  }
  const records = [copyRecord(topicId, partition, { ...copy, startOffset })];
  return { ok: true, records, response: null };
}

/** Asks for a round that begins after this command. Responds with the request's number. */
export function requestBackup(
  image: MetadataImage,
  { isFull }: { readonly isFull: boolean },
): CommandOutcome<number> {
  const rounds = roundsOf(image);
  const requested = rounds.requested + 1;
  const fullRequested = isFull ? requested : rounds.fullRequested;
  const records = [roundsRecord({ ...rounds, requested, fullRequested })];
  return { ok: true, records, response: requested };
}

/**
 * Gives a round its snapshot number, unless another round got one since this one began. A snapshot
 * with a higher number therefore never holds an older copy of a partition.
 */
export function claimSnapshot(
  image: MetadataImage,
  { number, previous }: { readonly number: number; readonly previous: number },
): CommandOutcome<null> {
  const rounds = roundsOf(image);
  if (rounds.claimed !== previous) {
    return refusal("INVALID_UPDATE_VERSION", "another controller made a backup meanwhile");
  }
  return { ok: true, records: [roundsRecord({ ...rounds, claimed: number })], response: null };
}

export interface EndBackupRequest {
  /** The number of the last request before the round began. */
  readonly served: number;
  /** The highest snapshot number that the round knows. */
  readonly claimed: number;
  readonly startedMs: number;
  /** null: the round's snapshot is stored, and has every partition. */
  readonly problem: string | null;
}

/** Records the outcome of a round, unless a later round has overtaken it. */
export function endBackup(
  image: MetadataImage,
  { claimed, problem, served, startedMs }: EndBackupRequest,
): CommandOutcome<null> {
  const rounds = roundsOf(image);
  if (rounds.claimed > claimed || rounds.served > served) {
    return { ok: true, records: [], response: null };
  }
  const completeMs = problem === null ? startedMs : rounds.completeMs;
  const ended = roundsRecord({ ...rounds, served, problem, completeMs });
  return {
    ok: true,
    records: [ended, ...staleCopyRecords(image)],
    response: null,
    isDivisible: true,
  };
}

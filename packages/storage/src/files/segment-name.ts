// The names of everything in a data directory, both ways: Kafka's conventions. Pure text; no file
// is touched.

const OFFSET_DIGITS = 20;
const DELETE_SUFFIX = "-delete";
const SET_ASIDE_SUFFIX = "-stray";
const DIRECTORY_NAME_LENGTH_MAX = 255;
const DELETED_DIRECTORY = /^(.+)\.[0-9a-f]{32}-delete$/;

export const LOG_SUFFIX = ".log";
export const OFFSET_INDEX_SUFFIX = ".index";
export const TIME_INDEX_SUFFIX = ".timeindex";
/** Millrace's own: see record-times-file.ts. */
export const RECORD_TIMES_SUFFIX = ".record-times";
/** Millrace's own: see producer-snapshot.ts. */
export const PRODUCER_SNAPSHOT_SUFFIX = ".producer-state";
/** Kafka's: see kafka-producer-snapshot.ts. */
export const KAFKA_SNAPSHOT_SUFFIX = ".snapshot";
/** The broker saves its index of the delayed records in such files. They can be rebuilt. */
export const DELAY_INDEX_SUFFIX = ".schedule-index";
/** Added to a file that is no longer part of the log and waits for its last reader. */
export const DELETED_SUFFIX = ".deleted";
/** Added to a file that is being written and becomes real by a rename. */
export const TEMPORARY_SUFFIX = ".tmp";
/** Added to a segment that a cleaning pass writes: worth nothing until it is whole. */
export const CLEANED_SUFFIX = ".cleaned";
/**
 * Added to a cleaned segment that is whole and takes the place of all segments whose offsets it
 * covers.
 */
export const SWAP_SUFFIX = ".swap";

/** Every broker's data directory has this log. */
export const METADATA_LOG = "__cluster_metadata-0";

export const EPOCH_CHECKPOINT_FILE = "leader-epoch-checkpoint";
/** In a compacted partition's directory: see removal-schedule.ts. */
export const REMOVAL_CHECKPOINT_FILE = "tombstone-removal-checkpoint";
/** In the metadata log's directory, once the node has taken part in an election with others. */
export const VOTE_FILE = "quorum-state";
/** In the data directory: see only-copies.ts. */
export const ONLY_COPIES_FILE = "only-copies";
/** In a partition's directory: damage was found; see quarantine-marker.ts. */
export const QUARANTINE_FILE = "quarantined";
/** In a partition's directory, or in the data directory: see doubt-marker.ts. */
export const DOUBT_FILE = "doubtful";
/**
 * In a partition's directory: records are acknowledged before they are synced, so a power cut may
 * leave holes past the recovery point.
 */
export const FLUSH_OS_FILE = "flush-os";
export const PARTITION_METADATA_FILE = "partition.metadata";
export const RECOVERY_POINT_FILE = "recovery-point-offset-checkpoint";
export const LOG_START_OFFSET_FILE = "log-start-offset-checkpoint";
export const CLEANER_OFFSET_FILE = "cleaner-offset-checkpoint";
export const COMMITTED_OFFSET_FILE = "replication-offset-checkpoint";
export const DIRECTORY_METADATA_FILE = "meta.properties";
export const CLEAN_SHUTDOWN_FILE = ".millrace_cleanshutdown";
/** Holds space that a full disk gives back: see space-reserve.ts. */
export const RESERVE_FILE = ".millrace_reserve";
/** Holds copies of records that this broker removed as a follower. */
export const SET_ASIDE_DIRECTORY = "set-aside";
/** Names the runs of other brokers with which this one has compared its logs. */
export const CHECKED_RESTARTS_FILE = "checked-restarts";
/** Exists for a moment while the broker tests its disk. */
export const TRIAL_DIRECTORY = ".millrace_trial";

/** `00000000000000000042.log` for offset 42 and `.log`. */
export function segmentFileName(baseOffset: number, suffix: string): string {
  return String(baseOffset).padStart(OFFSET_DIGITS, "0") + suffix;
}

export interface SegmentFileName {
  readonly baseOffset: number;
  readonly suffix: string;
}

/**
 * Undefined for a name that is not `<20 digits><suffix>`, or whose number is not a safe integer.
 */
export function parseSegmentFileName(name: string): SegmentFileName | undefined {
  const match = /^(\d{20})(\.[a-z.-]+)$/.exec(name);
  const baseOffset = Number(match?.[1]);
  const suffix = match?.[2];
  return suffix !== undefined && Number.isSafeInteger(baseOffset)
    ? { baseOffset, suffix }
    : undefined;
}

/** The base offsets of the segments among a directory's entries, in order. */
export function segmentBases(entries: Iterable<{ readonly name: string }>): number[] {
  const bases: number[] = [];
  for (const { name } of entries) {
    const parsed = parseSegmentFileName(name);
    if (parsed?.suffix === LOG_SUFFIX) {
      bases.push(parsed.baseOffset);
    }
  }
  return bases.sort((left, right) => left - right);
}

export interface PartitionName {
  readonly topic: string;
  readonly partition: number;
}

export function partitionDirectoryName(topic: string, partition: number): string {
  return `${topic}-${partition}`;
}

/**
 * The partition a directory belongs to; undefined for any other directory. The last dash separates:
 * topic names may hold dashes.
 */
export function parsePartitionDirectory(name: string): PartitionName | undefined {
  const match = /^([A-Za-z0-9._-]{1,249})-(0|[1-9]\d{0,9})$/.exec(name);
  const topic = match?.[1];
  const partition = Number(match?.[2]);
  if (topic === undefined || topic === "." || topic === ".." || partition >= 2 ** 31) {
    return undefined;
  }
  return { topic, partition };
}

/**
 * Returns the name that a partition's directory gets before it is removed. `uniqueId`: a UUID
 * without dashes.
 */
export function deletedDirectoryName(name: PartitionName, uniqueId: string): string {
  return retiredName(name, `.${uniqueId}${DELETE_SUFFIX}`);
}

/**
 * Returns the name for the directory of a partition that the metadata does not know. It is never
 * removed.
 */
export function setAsideDirectoryName(name: PartitionName, uniqueId: string): string {
  return retiredName(name, `.${uniqueId}${SET_ASIDE_SUFFIX}`);
}

export function isDeletedDirectory(name: string): boolean {
  return DELETED_DIRECTORY.test(name);
}

/**
 * Those of the partitions' directories that were deleted: what is left of each is among `entries`,
 * under its other name.
 */
export function deletedAmong(
  names: Iterable<string>,
  entries: readonly { readonly name: string }[],
): Set<string> {
  const stems = new Set(entries.map(({ name }) => DELETED_DIRECTORY.exec(name)?.[1]));
  const ending = `.${"0".repeat(32)}${DELETE_SUFFIX}`;
  return new Set([...names].filter((name) => stems.has(cutFor(name, ending))));
}

/** The longest topic names are cut, so that the result is a legal file name (as in Kafka). */
function retiredName(name: PartitionName, ending: string): string {
  return cutFor(partitionDirectoryName(name.topic, name.partition), ending) + ending;
}

const cutFor = (name: string, ending: string): string =>
  name.slice(0, DIRECTORY_NAME_LENGTH_MAX - ending.length);

/** Returns whether the file is a run of the name index. */
export const isRunFileName = (name: string): boolean => /^\d{20}-\d{20}\.names$/.test(name);

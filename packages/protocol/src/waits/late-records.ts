// The late records of a stream application, as the metadata of its group's offsets reports them.
//
//   streams:...:SEQUENCE.00000000000000000000TTTTTTTTTTTTTCOUNT    T: the time of the last one
//
// A task reads the end of the metadata as a number. Behind these zeros no digit changes that number.

const ZEROS = "0".repeat(20);
const TIME_DIGITS = 13;
const NOTE = new RegExp(`^streams:.*:\\d+\\.${ZEROS}(\\d{${TIME_DIGITS}})(\\d+)$`);

/** The records of an input that came too late for a window or a join. */
export interface LateCount {
  /** Their number since the application's first start. */
  readonly count: number;
  /** The time at which the last one was processed, in milliseconds since 1970. */
  readonly lastAtMs: number;
}

export interface LateRecords extends LateCount {
  readonly topic: string;
}

export const withLateCount = (metadata: string, late: LateCount | undefined): string =>
  late === undefined
    ? metadata
    : `${metadata}.${ZEROS}${String(late.lastAtMs).padStart(TIME_DIGITS, "0")}${late.count}`;

/** Sums the partitions of each topic. */
export function lateRecordsIn(
  offsets: readonly { readonly metadata: string | null; readonly topic: string }[],
): LateRecords[] {
  const topics = new Map<string, LateRecords>();
  for (const { metadata, topic } of offsets) {
    const [, atMs, count] = NOTE.exec(metadata ?? "") ?? [];
    if (count !== undefined) {
      const sum = topics.get(topic) ?? { count: 0, lastAtMs: 0 };
      const lastAtMs = Math.max(sum.lastAtMs, Number(atMs));
      // Any client can commit such a note.
      const total = Math.min(sum.count + Number(count), Number.MAX_SAFE_INTEGER);
      topics.set(topic, { topic, count: total, lastAtMs });
    }
  }
  return [...topics.values()];
}

// The replays that the earlier attempts of a repeated request have stored in one topic. The broker that
// served those attempts may have died, so only the log tells.

import type { TopicImage } from "@millrace/controller";
import {
  contentChecksum,
  type Offset,
  REPLAY_FIRST_HEADER,
  REPLAY_REQUEST_HEADER,
  REPLAY_TARGET_HEADER,
  type ReplayHeader,
  type RequestOf,
  replayGroupIn,
} from "@millrace/protocol";
import { decodeUtf8 } from "@millrace/runtime";
import { inParallel } from "../../../partitions/in-parallel.js";
import { offsetAt } from "../answers/peers/peer-requests.js";
import type { LetterTopic, StoredLetter } from "./letter-topic.js";
import { requestHeader } from "./named-job.js";
import { PeerLog } from "./peer-log.js";

interface Sent {
  readonly letter: StoredLetter;
  readonly headers: readonly ReplayHeader[];
}

/** The clock of an earlier owner may have been this far behind. */
const CLOCK_SLACK_MS = 5_000;

function textOf(headers: readonly ReplayHeader[], name: string): string {
  const value = headers.findLast(({ key }) => key === name)?.value ?? "";
  return typeof value === "string" ? value : decodeUtf8(value, 0, value.length);
}

/** A handler can forward a replay's headers to other records, so their content counts too. */
const identityOf = (
  headers: readonly ReplayHeader[],
  { key, value }: Pick<StoredLetter, "key" | "value">,
): string =>
  `${textOf(headers, REPLAY_FIRST_HEADER)} ${textOf(headers, REPLAY_TARGET_HEADER)} ${contentChecksum(key, value)}`;

export class EarlierAttempt {
  readonly #name: string;
  /** By partition and identity, the offset of the last replay. */
  readonly #offsets = new Map<string, Offset>();
  /** By identity, the group of each record that names the request, and that this attempt has not counted. */
  readonly #uncounted = new Map<string, (string | null)[]>();

  private constructor(name: string) {
    this.#name = name;
  }

  static async read(
    { askedAtMs, broker, steps }: LetterTopic,
    target: TopicImage,
    request: RequestOf<"settleLetters">,
  ): Promise<EarlierAttempt> {
    const attempt = new EarlierAttempt(target.name);
    const sinceMs = Math.max(0, askedAtMs - (request.repeatAgeMs ?? 0) - CLOCK_SLACK_MS);
    const { value: requestName } = requestHeader(request);
    await inParallel(target.partitions, async ({ partition }) => {
      const from = await offsetAt(broker, target, partition, sinceMs);
      const log = await PeerLog.open(broker, target, partition);
      for await (const { found } of log.read(from < 0 ? [] : [{ from, to: log.bounds.end }])) {
        for (const { record } of found) {
          const { headers, offset } = record;
          const isOwn = textOf(headers, REPLAY_REQUEST_HEADER) === requestName;
          if (isOwn || textOf(headers, REPLAY_FIRST_HEADER) !== "") {
            const identity = identityOf(headers, record);
            attempt.#offsets.set(`${partition} ${identity}`, offset);
            if (isOwn) {
              const groups = attempt.#uncounted.get(identity) ?? [];
              groups.push(replayGroupIn(headers, target.name) ?? null);
              attempt.#uncounted.set(identity, groups);
            }
          }
        }
        await steps.next();
      }
    });
    return attempt;
  }

  /** The group of each record whose letter is finished already; null for a record for all readers. */
  get uncounted(): (string | null)[] {
    return [...this.#uncounted.values()].flat();
  }

  /** Whether the partition has the replay. */
  hasSent(partition: number, { headers, letter }: Sent): boolean {
    const { first, place } = letter;
    // The letter's own record may be an earlier replay.
    const after = place?.partition === partition ? place.offset : -1;
    return (
      first?.topic === this.#name &&
      (this.#offsets.get(`${partition} ${identityOf(headers, letter)}`) ?? -1) > after
    );
  }

  /** Notes that this attempt counts the replay. */
  count({ headers, letter }: Sent): void {
    this.#uncounted.get(identityOf(headers, letter))?.pop();
  }
}

// Finds start offsets: asks the leaders of partitions whose position is unknown or outside their
// log.

import { brokersNowMs, errorFromItem, mayStartPastTransactions } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import type { ConsumerConfig } from "../consumer-config.js";
import type { Gap } from "../consumer-events.js";
import {
  forReadEnds,
  type OffsetQuery,
  type OffsetResponse,
  queryOffsets,
} from "./offset-query.js";
import { resume } from "./out-of-range.js";
import type { PartitionState } from "./partition-state.js";
import { splitStamp } from "./read-batches.js";
import type { LogRange } from "./start-lookup.js";
import { isKept, isLost, type LostStart, StartLookup } from "./start-lookup.js";

export interface StartFinderOptions {
  readonly client: ClusterPort;
  readonly config: ConsumerConfig;
  onGap(gap: Gap): void;
}

/** No start takes more questions. */
const ROUNDS = 2;

interface StartQuery extends OffsetQuery {
  readonly lookup: StartLookup;
}

type LogTime = Pick<OffsetResponse, "futureTimestamp">;

export class StartFinder {
  readonly #options: StartFinderOptions;

  constructor(options: StartFinderOptions) {
    this.#options = options;
  }

  /**
   * Asks for every start that is open and has a leader. A lookup that a leader cannot serve now
   * stays open.
   * @throws MillraceError what a request throws; `OFFSET_OUT_OF_RANGE` when the user has to say
   *   where to go on
   */
  async find(states: readonly PartitionState[]): Promise<void> {
    const { client, config } = this.#options;
    await this.#check(states);
    for (let round = 0; round < ROUNDS; round++) {
      const queries = states.flatMap((state) => queryOf(state) ?? []);
      if (queries.length === 0) {
        return;
      }
      const byEnd = Map.groupBy(queries, ({ lookup }) => mayStartPastTransactions(lookup.start));
      for (const [isPast, own] of byEnd) {
        const options = isPast ? forReadEnds(config) : config;
        await queryOffsets(client, options, own, ({ state, lookup }, answer) => {
          // Sent elsewhere meanwhile, if they differ.
          if (state.lookup === lookup) {
            this.#take(state, lookup, answer);
          }
        });
      }
    }
  }

  /** Asks the leaders whether kept positions are still in the history of their logs. */
  async #check(states: readonly PartitionState[]): Promise<void> {
    const { client, config } = this.#options;
    const open = states.flatMap((state) => {
      const { leaderId, lookup, partition, topicId } = state;
      return lookup !== undefined && isKept(lookup.start) && leaderId >= 0
        ? {
            ...lookup.start,
            ...splitStamp(lookup.start.stamp),
            partition,
            state,
            lookup,
            target: `${leaderId} ${topicId}`,
          }
        : [];
    });
    const ask = async (positions: typeof open): Promise<void> => {
      const { leaderId: nodeId, topicId } = (positions[0] as (typeof open)[number]).state;
      const options = { timeoutMs: config.requestTimeoutMs, isIdleTimeout: config.isIdleTimeout };
      const { body } = await client.request(
        { nodeId },
        "checkPositions",
        { topicId, positions, witnesses: positions.map(({ witness }) => witness) },
        options,
      );
      for (const [at, { lookup, offset, state, topicId: keptId, witness }] of positions.entries()) {
        const checked = body.positions[at];
        if (state.lookup !== lookup || checked === undefined) {
          continue;
        }
        if (keptId !== topicId && !body.formerTopicIds.includes(keptId)) {
          state.lookup = new StartLookup({ lostOffset: offset, isOfEarlierTopic: true });
        } else if (checked.offset < offset) {
          state.epochs.add(checked.leaderEpoch, checked.offset - 1);
          const truncatedTo = checked.offset;
          state.lookup = new StartLookup({
            lostOffset: offset,
            isOfEarlierTopic: false,
            truncatedTo,
          });
        } else {
          state.restart({ offset, leaderEpoch: checked.leaderEpoch });
          state.batches.forgetFrom(0);
          if (witness === null) {
            this.#confirm(state, checked);
          } else {
            state.batches.add(witness, offset);
          }
        }
      }
    };
    await Promise.all(
      Array.from(Map.groupBy(open, ({ target }) => target).values(), (positions) =>
        ask(positions).catch((error: unknown) => {
          for (const { state } of positions) {
            this.#retryOrThrow(state, error);
          }
        }),
      ),
    );
  }

  #confirm({ batches, position }: PartitionState, { futureTimestamp = 0 }: LogTime): void {
    batches.addStart(position, Math.max(brokersNowMs(this.#options.client), futureTimestamp));
  }

  #retryOrThrow(state: PartitionState, error: unknown): void {
    if (!isMillraceError(error) || !(error.retriable || error.refreshMetadata)) {
      throw error;
    }
    const { topic, partition } = state;
    const work = { operation: "looking up the start offset", topic, partition };
    state.contact.retrying(error, this.#options.client.runtime, work);
  }

  #take(state: PartitionState, lookup: StartLookup, answer: OffsetResponse): void {
    if (answer.errorCode !== 0) {
      this.#retryOrThrow(state, errorFromItem(answer));
      return;
    }
    lookup.answer(answer.offset);
    lookup.isUnconfirmed ||= answer.isUnconfirmed === true;
    if (lookup.question !== undefined) {
      return;
    }
    const { start } = lookup;
    if (isLost(start)) {
      this.#resume(state, start, lookup.range, answer);
    } else {
      state.arriveAt(lookup.offset);
      state.confirmedIn = state.leaderEpoch;
      this.#confirm(state, answer);
    }
  }

  #resume(state: PartitionState, lost: LostStart, range: LogRange, time: LogTime): void {
    const { topic, partition } = state;
    const { lostOffset: offset, isOfEarlierTopic, truncatedTo } = lost;
    const { config, onGap } = this.#options;
    // The lookup is complete, whatever the policy decides.
    state.lookup = undefined;
    const position = { topic, partition, offset, isOfEarlierTopic, truncatedTo };
    const next = resume(position, range, config.onOutOfRange);
    if (next.gap !== undefined) {
      // Up to the loss, the log is the one that was fetched.
      state.restart(
        next.offset === truncatedTo ? state.startAt(next.offset) : { offset: next.offset },
      );
      this.#confirm(state, time);
      onGap(next.gap);
    }
  }
}

function queryOf(state: PartitionState): StartQuery | undefined {
  const { lookup, leaderId } = state;
  const timestamp = lookup?.question;
  return lookup === undefined || timestamp === undefined || leaderId < 0
    ? undefined
    : { state, lookup, timestamp };
}

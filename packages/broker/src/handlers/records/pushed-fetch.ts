// A fetch that stays in flight while the broker pushes its records (ADR 51). Anything unusual ends
// it, and the ordinary fetch that follows deals with the cause.

import { encodePushHead, PUSH_SILENCE_MS } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { resolveTarget } from "../../fetching/fetch-reader.js";
import type { FetchPartition, FetchSession } from "../../fetching/fetch-session.js";
import { endsWith } from "../../fetching/parked-fetches.js";
import { PUSH_BYTES_MAX, type PushOffset, PushPosition } from "../../fetching/push-position.js";
import { CROWD, type PushReader, type Round } from "../../fetching/pushes.js";
import type { Isolation } from "../../partitions/partition.js";
import type { ConnectionCall } from "../base/handler.js";

/** A fetch is held for one to two times this long, so that a crowd does not ask all at once. */
const HOLD_MS = 15_000;
const PARTITIONS_MAX = 64;
/** A held fetch keeps one of its connection's credits, even after its consumer has closed. */
const WAITS_PER_CONNECTION_MAX = 8;

type Services = Needs<
  | "config"
  | "figures"
  | "parkedFetches"
  | "partitions"
  | "pushes"
  | "quotas"
  | "responses"
  | "runtime"
  | "sessions"
>;

interface Poll {
  readonly isolation: Isolation;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly maxWaitMs: number;
  /** Empty in a session, which knows its partitions. */
  readonly wanted: readonly FetchPartition[];
  readonly session: FetchSession | undefined;
}

/** Returns undefined for a fetch that gets no pushes. Otherwise resolves to whether it got any. */
export function pushWhileCrowded(
  broker: Services,
  poll: Poll,
  call: ConnectionCall,
): Promise<boolean> | undefined {
  const position = isCandidate(broker, poll, call)
    ? positionInCrowd(broker, poll, call)
    : undefined;
  return position?.isNearEnd ? new PushedFetch(broker, poll, call, position).hold(poll) : undefined;
}

const partitionsOf = ({ session, wanted }: Poll): readonly FetchPartition[] =>
  session?.wanted() ?? wanted;

const creditOf = (poll: Poll): number =>
  Math.min(poll.maxBytes, ...partitionsOf(poll).map((entry) => entry.maxBytes));

const isCandidate = (
  { config, quotas, sessions }: Services,
  poll: Poll,
  { caller }: ConnectionCall,
): boolean =>
  sessions.size >= CROWD &&
  // The first response of a session names all of its partitions.
  poll.session?.epoch !== 1 &&
  poll.minBytes === 1 &&
  poll.maxWaitMs > 0 &&
  (poll.session?.size ?? poll.wanted.length) <= PARTITIONS_MAX &&
  creditOf(poll) >= PUSH_BYTES_MAX &&
  caller.waits.size < WAITS_PER_CONNECTION_MAX &&
  // Half of the credits stay free for other requests, such as the one that ends a held fetch.
  2 * (caller.waits.size + 1) <= config["connection.max.in.flight.requests"] &&
  quotas.of(caller) === undefined;

function positionInCrowd(
  broker: Services,
  poll: Poll,
  { access, caller }: ConnectionCall,
): PushPosition | undefined {
  const places: PushOffset[] = [];
  const sorted = partitionsOf(poll).toSorted(
    (a, b) => a.partition - b.partition || (a.topicId < b.topicId ? -1 : 1),
  );
  for (const entry of sorted) {
    const target = resolveTarget(broker, entry, access);
    if (
      !target.ok ||
      (places.length === 0 && !broker.pushes.noteReader(target.partition, caller.number))
    ) {
      return undefined;
    }
    const { partition } = target;
    places.push({ partition, leaderEpoch: partition.leaderEpoch, offset: entry.fetchOffset });
  }
  return places.length === 0 ? undefined : new PushPosition(places, poll.isolation);
}

class PushedFetch implements PushReader {
  dueAtMs: number;
  readonly #broker: Services;
  readonly #call: ConnectionCall;
  readonly #head: Uint8Array;
  /** A renewed login may have other permissions. */
  readonly #user: object | undefined;
  #position: PushPosition;
  #creditBytes: number;
  #revision: number;
  #lastRound: Round | undefined;
  #hasPushed = false;
  /** Undefined unless the fetch is held. */
  #end: (() => void) | undefined;

  constructor(broker: Services, poll: Poll, call: ConnectionCall, position: PushPosition) {
    this.#broker = broker;
    this.#call = call;
    this.#head = encodePushHead(call.correlationId ?? 0);
    this.#user = call.caller.credentials.user;
    this.#position = position;
    this.#creditBytes = creditOf(poll);
    this.dueAtMs = broker.runtime.clock.monotonicMs() + Math.min(poll.maxWaitMs, PUSH_SILENCE_MS);
    this.#revision = broker.pushes.revision;
  }

  async hold({ isolation, session }: Poll): Promise<boolean> {
    const { parkedFetches, pushes, runtime } = this.#broker;
    const call = this.#call;
    session?.idle.clear();
    const onCancel = (end: () => void): (() => void) => {
      this.#end = end;
      const unsubscribe = endsWith(call.caller, session, end);
      const leave = pushes.add(
        this,
        this.#position.places.map(({ partition }) => partition),
      );
      return () => {
        this.#end = undefined;
        unsubscribe();
        leave();
      };
    };
    call.releaseRequest(0);
    const maxWaitMs = HOLD_MS + runtime.random.below(HOLD_MS);
    await parkedFetches.park({ watched: [], isolation, minBytes: 1, maxWaitMs, onCancel });
    call.access.refresh();
    call.startedAtMs = runtime.clock.monotonicMs();
    return this.#hasPushed;
  }

  serve(round: Round): void {
    if (this.#end !== undefined && round !== this.#lastRound) {
      this.#lastRound = round;
      if (!this.#isStillAllowed() || !this.#push(round)) {
        this.#end?.();
      }
    }
  }

  #isStillAllowed(): boolean {
    const { pushes, quotas } = this.#broker;
    const { access, caller } = this.#call;
    if (caller.credentials.user !== this.#user) {
      return false;
    }
    if (this.#revision === pushes.revision) {
      return true;
    }
    this.#revision = pushes.revision;
    access.refresh();
    const mayRead = ({ partition }: PushOffset): boolean =>
      access.topicProblem(partition.topicId) === undefined;
    return quotas.of(caller) === undefined && this.#position.places.every(mayRead);
  }

  /** Returns whether the fetch can be held further. */
  #push(round: Round): boolean {
    const push = this.#position.pushIn(round, this.#broker.figures);
    if (push === undefined || push.recordBytes > this.#creditBytes) {
      return false;
    }
    if (push.recordBytes === 0 && round.nowMs < this.dueAtMs) {
      return true;
    }
    if (this.#call.caller.push?.([this.#head, push.tail]) !== true) {
      return false;
    }
    for (const { partition, sizeBytes } of push.parts) {
      partition.traffic.fetched(sizeBytes);
    }
    this.#hasPushed = true;
    this.#position = push.next;
    this.#creditBytes -= push.recordBytes;
    this.dueAtMs = round.nowMs + PUSH_SILENCE_MS;
    return true;
  }
}

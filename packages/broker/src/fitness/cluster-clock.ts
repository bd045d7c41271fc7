// The clock of a node, checked against the clocks of the other brokers (ADR 62).
//
// Each clock is kept as an *offset*: its wall time minus this machine's monotonic time. A jump of
// this machine's wall clock therefore shows at the next reading, before anybody has acted on it.
// A sleep of the machine looks the same, but then it is the monotonic clock that is wrong, and with it
// every offset. So the readings from before a jump have no vote.

import type { NodeId } from "@millrace/protocol";
import type { AbortSignalLike, Clock, Timer, TimerOptions } from "@millrace/runtime";
import { type CheckedClock, type ClockWithJobs, type JobClock, jobClock } from "@millrace/runtime";

/** Clocks that differ by no more than this agree. */
export const FAR_MS = 60_000;
/** A clock that no other broker can confirm counts after it has been steady for this long. */
const STEADY_MS = 3_600_000;
/** After its registration or a jump, a broker waits this long for another to confirm its clock. */
const CHECK_MS = 15_000;
/** A reading of another broker's clock has a vote for this long. */
const VOTE_MS = 180_000;
/** It delays deletions for this long, so that a broker which is cut off deletes nothing alone. */
const WITNESS_MS = 86_400_000;

interface Reading {
  readonly offsetMs: number;
  /** By the monotonic clock, which no test advances. */
  readonly heardAtMs: number;
  /** The broker has failed to respond since, or this machine's clock has jumped. It can only delay deletions. */
  isOutdated: boolean;
}

/** The clocks that have a vote, each by its distance from the time that this node goes by. */
export interface ClockReport {
  readonly ownAheadMs: number;
  readonly othersAheadMs: ReadonlyMap<NodeId, number>;
  /** This machine's clock has jumped forward by so much, and no broker has confirmed it; else 0. */
  readonly jumpedMs: number;
}

export const areNear = (one: number, other: number): boolean => Math.abs(one - other) <= FAR_MS;

export class ClusterClock implements CheckedClock {
  readonly jobs?: JobClock;
  /** Is called when this machine's clock has jumped. */
  onJump: () => void = () => {};
  readonly #machine: Clock;
  /** A test's advance moves it together with the wall clock, and so is no jump. */
  readonly #elapsed: Clock;
  readonly #startedAtMs: number;
  readonly #readings = new Map<NodeId, Reading>();
  /** The brokers that have responded, with or without their time. */
  readonly #heard = new Set<NodeId>();
  /** The brokers that had a vote before the last jump, and whose new time is awaited. */
  readonly #awaited = new Set<NodeId>();
  readonly #onChecked = new Set<() => void>();
  #checkTimer: Timer | undefined;
  #jumpCount = 0;
  #awaitsOthers = false;
  /** Is set by the first review, and passes when other brokers vouch for a time. */
  #uncheckedUntilMs: number | undefined;
  #ownOffsetMs: number;
  #jumpedAtMs = Number.NEGATIVE_INFINITY;
  /** The offset that was last found to be right; undefined while that is the machine's. */
  #trustedOffsetMs: number | undefined;
  /** Other brokers vouch for the trusted offset, so it replaces the machine's. */
  #isOverruled = false;

  constructor(machine: ClockWithJobs) {
    this.#machine = machine;
    this.#elapsed = jobClock(machine);
    this.#startedAtMs = this.#elapsed.monotonicMs();
    this.#ownOffsetMs = machine.nowMs() - this.#startedAtMs;
    if (machine.jobs !== undefined) {
      this.jobs = Object.assign(Object.create(machine.jobs), { nowMs: () => this.nowMs() });
    }
  }

  get problem(): string | undefined {
    return this.#machine.problem;
  }

  /** Whether other brokers are about to confirm or overrule the time, after the start or a jump. */
  get isUnchecked(): boolean {
    const isStarting = this.#awaitsOthers && this.monotonicMs() < (this.#uncheckedUntilMs ?? 0);
    return isStarting || this.isCheckingJump;
  }

  /** Whether the clock has jumped, and the other brokers have yet to say whether it is right. */
  get isCheckingJump(): boolean {
    if (this.#readings.size > 0) {
      this.machineMs();
    }
    return this.#awaited.size > 0;
  }

  get jumpCount(): number {
    this.machineMs();
    return this.#jumpCount;
  }

  /** Calls back once, when `isCheckingJump` ends. */
  afterCheck(callback: () => void): void {
    this.#onChecked.add(callback);
  }

  get report(): ClockReport {
    const nowMs = this.nowMs();
    const offsetMs = nowMs - this.#elapsed.monotonicMs();
    return {
      ownAheadMs: this.#ownOffsetMs - offsetMs,
      othersAheadMs: new Map(this.#voters().map(([id, it]) => [id, it.offsetMs - offsetMs])),
      jumpedMs:
        this.#trustedOffsetMs === undefined ? 0 : Math.max(0, offsetMs - this.#trustedOffsetMs),
    };
  }

  nowMs(): number {
    const machineMs = this.machineMs();
    const offsetMs = this.#trustedOffsetMs;
    if (offsetMs === undefined) {
      return machineMs;
    }
    if (this.#isOverruled) {
      return this.#timeAt(offsetMs);
    }
    // No sleep sets a clock back, so such a jump counts only after its check.
    return this.#awaited.size > 0 ? Math.max(machineMs, this.#timeAt(offsetMs)) : machineMs;
  }

  machineMs(): number {
    const nowMs = this.#machine.nowMs();
    const atMs = this.#elapsed.monotonicMs();
    const formerMs = this.#ownOffsetMs;
    this.#ownOffsetMs = nowMs - atMs;
    if (!areNear(formerMs, this.#ownOffsetMs)) {
      this.#trustedOffsetMs ??= formerMs;
      this.#jumpedAtMs = atMs;
      this.#beginCheck();
      this.#decide();
      this.#machine.defer(() => this.onJump());
    }
    return nowMs;
  }

  steadyMs(): number {
    const nowMs = this.nowMs();
    const offsetMs = this.#trustedOffsetMs;
    return offsetMs === undefined ? nowMs : Math.min(nowMs, this.#timeAt(offsetMs));
  }

  /** A file's time comes from the machine's clock, so a clock that is behind limits deletions too. */
  deletionMs(): number {
    const ownMs = Math.min(this.steadyMs(), this.machineMs());
    if (this.#readings.size === 0) {
      const isEarly = this.#elapsed.monotonicMs() - this.#startedAtMs < STEADY_MS;
      return this.#awaitsOthers && isEarly ? 0 : ownMs;
    }
    const others = Array.from(this.#readings.values(), ({ offsetMs }) => offsetMs);
    const offsets = [this.#ownOffsetMs, ...others].sort((one, other) => one - other);
    // More than half of the clocks have reached this one.
    return Math.min(ownMs, this.#timeAt(offsets[(offsets.length - 1) >> 1] as number));
  }

  /** Takes a broker's response. */
  heard(nodeId: NodeId, timeMs: number | undefined): void {
    this.machineMs();
    const atMs = this.#elapsed.monotonicMs();
    this.#heard.add(nodeId);
    this.#awaited.delete(nodeId);
    if (timeMs === undefined) {
      this.#readings.delete(nodeId);
    } else {
      this.#readings.set(nodeId, {
        offsetMs: timeMs - atMs,
        heardAtMs: this.monotonicMs(),
        isOutdated: false,
      });
    }
    this.#decide();
  }

  missed(nodeId: NodeId): void {
    const reading = this.#readings.get(nodeId);
    if (reading !== undefined) {
      reading.isOutdated = true;
      this.#awaited.delete(nodeId);
      this.#decide();
    }
  }

  /** Whether this time does not fit what is known of the broker's clock. */
  isNews(nodeId: NodeId, timeMs: number): boolean {
    const reading = this.#readings.get(nodeId);
    return reading?.isOutdated !== false || !areNear(timeMs, this.#timeAt(reading.offsetMs));
  }

  /**
   * To be called every second.
   * @param isMember whether a broker still belongs to the cluster
   * @param expected the brokers that will be asked for their time
   */
  review(isMember: (nodeId: NodeId) => boolean, expected: readonly NodeId[]): void {
    const sinceMs = this.monotonicMs() - WITNESS_MS;
    for (const [nodeId, { heardAtMs }] of this.#readings) {
      if (!isMember(nodeId) || heardAtMs < sinceMs) {
        this.#readings.delete(nodeId);
      }
    }
    this.#uncheckedUntilMs ??= this.monotonicMs() + (expected.length > 0 ? CHECK_MS : 0);
    this.#awaitsOthers = expected.some((nodeId) => !this.#heard.has(nodeId));
    this.machineMs();
    this.#decide();
  }

  monotonicMs(): number {
    return this.#machine.monotonicMs();
  }

  setTimer(delayMs: number, callback: () => void, options?: TimerOptions): Timer {
    return this.#machine.setTimer(delayMs, callback, options);
  }

  sleep(delayMs: number, signal?: AbortSignalLike): Promise<void> {
    return this.#machine.sleep(delayMs, signal);
  }

  defer(callback: () => void): void {
    this.#machine.defer(callback);
  }

  #timeAt(offsetMs: number): number {
    return Math.floor(offsetMs + this.#elapsed.monotonicMs());
  }

  #voters(): [NodeId, Reading][] {
    const sinceMs = this.#machine.monotonicMs() - VOTE_MS;
    return [...this.#readings].filter(
      ([, { heardAtMs, isOutdated }]) => !isOutdated && heardAtMs >= sinceMs,
    );
  }

  #beginCheck(): void {
    this.#jumpCount += 1;
    for (const [nodeId] of this.#voters()) {
      this.#awaited.add(nodeId);
    }
    for (const reading of this.#readings.values()) {
      reading.isOutdated = true;
    }
    this.#checkTimer ??= this.setTimer(CHECK_MS, () => this.#endCheck());
  }

  #endCheck(): void {
    this.#checkTimer?.cancel();
    this.#checkTimer = undefined;
    this.#awaited.clear();
    for (const callback of this.#onChecked) {
      this.defer(callback);
    }
    this.#onChecked.clear();
  }

  #decide(): void {
    const own = this.#ownOffsetMs;
    const others = this.#voters().map(([, { offsetMs }]) => offsetMs);
    const all = [own, ...others];
    const hasMajority = (offsetMs: number): boolean =>
      others.length > 0 && 2 * all.filter((it) => areNear(it, offsetMs)).length > all.length;
    const former = this.#trustedOffsetMs ?? own;
    // Between two clocks, the one that has not jumped is right.
    const vouched =
      all.find(hasMajority) ??
      (areNear(former, own) ? undefined : others.find((it) => areNear(it, former)));
    const isSteady = this.#elapsed.monotonicMs() - this.#jumpedAtMs >= STEADY_MS;
    if (vouched !== undefined) {
      this.#uncheckedUntilMs = 0;
      this.#isOverruled = !areNear(vouched, own);
      // Each reading differs by its delay, which must not make the time go back and forth.
      const isKept = this.#trustedOffsetMs !== undefined && Math.abs(vouched - former) < 1_000;
      this.#trustedOffsetMs = this.#isOverruled ? (isKept ? former : vouched) : undefined;
    } else {
      this.#jumpedAtMs = this.#isOverruled ? this.#elapsed.monotonicMs() : this.#jumpedAtMs;
      const endsDoubt = areNear(former, own) || (isSteady && !this.#isOverruled);
      this.#trustedOffsetMs = endsDoubt ? undefined : former;
      this.#isOverruled = false;
    }
    if (vouched !== undefined || this.#awaited.size === 0) {
      this.#endCheck();
    }
  }
}

/** Returns the runtime with a cluster clock. All parts of a node share the one that is there. */
export function withClusterClock<Runtime extends { readonly clock: Clock }>(
  runtime: Runtime,
): Runtime & { readonly clock: ClusterClock } {
  const { clock } = runtime;
  return { ...runtime, clock: clock instanceof ClusterClock ? clock : new ClusterClock(clock) };
}

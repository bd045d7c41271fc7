// Drives the planner on the active controller. A plan lives only in memory: running moves are
// ordinary reassignments, and the next controller plans the rest again.

import { MillraceError, type NodeId, reasonOf } from "@millrace/protocol";
import type { Clock, Logger } from "@millrace/runtime";
import { Mutex, timeSlices } from "@millrace/runtime";
import type { ClusterMetadata } from "../cluster-metadata.js";
import { BrokerHistory, type BrokerStates } from "../fitness/broker-history.js";
import { isSettingRecord } from "../image/cluster-settings.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { valuesInForce } from "../image/start-up-values.js";
import {
  balancerMode,
  isRebalanceRequested,
  rebalanceRequest,
} from "../partitions/balancer-mode.js";
import { type DiskReport, type DiskReports, usedPercent } from "../partitions/disk-reports.js";
import { diskMaxPercent, HEADROOM_PERCENT } from "../partitions/disk-room.js";
import { isSound } from "../partitions/fitness.js";
import { goalOf, isEqual, isMoving } from "../partitions/partition-state.js";
import { pins } from "../partitions/pins.js";
import { votersReplacing } from "../quorum/voters.js";
import { type BalanceDescription, balanceFigures } from "./balance-figures.js";
import type { Steps } from "./layout.js";
import { copyingBrokers, nextSteps } from "./pacing.js";
import { type PlanInput, type PlannedMove, planMoves } from "./planner.js";
import { RunningRepairs } from "./running-repairs.js";
import { reasonToWait, type Wait } from "./waits.js";

/** How often `round` is called. */
export const BALANCER_ROUND_MS = 1_000;
const REPORT_AGE_MS = 10_000;
/** A plan without progress is made again after this time, with the current sizes. */
const PLAN_AGE_MS = 60_000;
const SLICE_MS = 5;

export interface BalancerOptions {
  readonly clock: Pick<Clock, "defer" | "monotonicMs">;
  readonly logger: Logger;
  readonly metadata: Pick<
    ClusterMetadata,
    "controllerId" | "image" | "nodeId" | "roomOf" | "submit"
  >;
  readonly askDisk: (nodeId: NodeId) => Promise<DiskReport>;
}

interface Plan {
  /** The circumstances for which it was made. */
  readonly key: string;
  moves: readonly PlannedMove[];
  expiresMs: number;
}

export class Balancer {
  /** The steps that this node has started. */
  startedCount = 0;
  readonly #options: BalancerOptions;
  readonly #history = new BrokerHistory();
  #reports: DiskReports = new Map();
  #reportedAtMs = Number.NEGATIVE_INFINITY;
  readonly #plans = new Map<"full" | "urgent", Plan>();
  /** The plan of the last round. */
  #plan: Plan | undefined;
  readonly #repairs = new RunningRepairs();
  #loggedWait: string | undefined;
  /** Counts the changes of the metadata that outdate a plan. */
  #revision = 0;
  /** One piece of work runs at a time, so that a description never sees half a round. */
  readonly #mutex = new Mutex();

  constructor(options: BalancerOptions) {
    this.#options = options;
    this.#history.observe(options.metadata.image, options.clock.monotonicMs());
  }

  /** The moves that this node has yet to start. */
  get plannedCount(): number {
    return this.#plan?.moves.length ?? 0;
  }

  /** Takes each committed change of the metadata, on every node. */
  observe(records: readonly MetadataRecord[]): void {
    const { clock, metadata } = this.#options;
    this.#history.observe(metadata.image, clock.monotonicMs());
    // A plan under way outlasts its own moves and new topics; an idle one does not.
    const isIdle = this.plannedCount === 0;
    if (records.some((record) => changesRules(record) || (isIdle && changesReplicas(record)))) {
      this.#revision++;
    }
  }

  /** Starts the next moves, if this node is the controller. */
  round(): Promise<void> | undefined {
    if (this.#isInCharge) {
      return this.#mutex.run(() => this.#round());
    }
    this.#plan = undefined;
    return undefined;
  }

  /**
   * Describes the balance, with the plan that a requested rebalance would follow.
   * @param isShown whether the lists may name a topic
   */
  describe(isShown: (topic: string) => boolean = () => true): Promise<BalanceDescription> {
    return this.#mutex.run(async () => {
      const { image } = this.#options.metadata;
      await this.#refreshReports(BALANCER_ROUND_MS);
      const { moves } = await this.#planFor(this.#input(true));
      const mode = balancerMode(image);
      const input = this.#input(mode === "off" || isRebalanceRequested(image));
      const figures = await this.#inSlices(balanceFigures(input, moves, isShown));
      const wait = image.brokers.size > 1 ? this.#wait(input.states) : undefined;
      const obstacle = moves.length > 0 ? this.#lagReason(moves) : await this.#roomReason();
      return { mode, waitReason: wait?.reason ?? obstacle, ...figures };
    });
  }

  /** Unpins a topic, starts all moves that even it out, and returns their partitions. */
  spread(topic: string): Promise<number[]> {
    return this.#mutex.run(async () => {
      const { metadata } = this.#options;
      if (metadata.image.topicsByName.get(topic)?.partitions.some(isMoving) === true) {
        throw new MillraceError(
          "POLICY_VIOLATION",
          `topic ${topic} cannot be spread while its replicas move: wait, or cancel that reassignment`,
        );
      }
      const { topicId } = await metadata.submit("unpinPartitions", { topic, partitions: null });
      await this.#refreshReports(0);
      const moves = await this.#inSlices(planMoves({ ...this.#input(true), topicId }));
      const started = await metadata.submit("startMoves", { moves, isWhole: true });
      const partitions = moves.flatMap(({ partition }, at) => (started[at] ? [partition] : []));
      return partitions.sort((one, other) => one - other);
    });
  }

  get #isInCharge(): boolean {
    const { controllerId, image, nodeId } = this.#options.metadata;
    return controllerId === nodeId && image.brokers.size > 1 && balancerMode(image) !== "off";
  }

  async #round(): Promise<void> {
    const { clock, metadata } = this.#options;
    const { image } = metadata;
    const reversals = this.#repairs.reversals(image);
    if (reversals.length > 0) {
      await metadata.submit("startMoves", { moves: reversals });
    }
    const isRequested = isRebalanceRequested(image);
    const { states } = this.#input(isRequested);
    if (![...states.values()].includes("ready")) {
      return;
    }
    if (reasonToWait(image, states, this.#history)?.allowsUrgent !== false) {
      await this.#refreshReports(this.#unreported(states).length > 0 ? 0 : REPORT_AGE_MS);
    }
    const input = this.#input(isRequested);
    const wait = this.#wait(input.states);
    this.#logWait(wait);
    if (wait?.allowsUrgent === false) {
      return;
    }
    const plan = await this.#planFor({ ...input, isUrgentOnly: wait !== undefined });
    this.#plan = plan;
    const isCopying = (): boolean => copyingBrokers(image).length > 0;
    if (plan.moves.length > 0) {
      await this.#advance(plan);
      if (plan.moves.length === 0) {
        this.#revision++;
      } else if (isCopying()) {
        plan.expiresMs = clock.monotonicMs() + PLAN_AGE_MS;
      }
    } else if (isRequested && wait === undefined && !isCopying()) {
      await metadata.submit("requestRebalance", { isWanted: false });
    }
    await this.#replaceDeadVoter();
  }

  /** Starts the plan's next steps, and drops the moves that are complete or outdated. */
  async #advance(plan: Plan): Promise<void> {
    const { logger, metadata } = this.#options;
    const steps = await this.#inSlices(nextSteps(metadata.image, plan.moves));
    if (steps.size > 0 && this.#isInCharge) {
      await metadata.submit("startMoves", { moves: [...steps.values()] });
    }
    plan.moves = plan.moves.flatMap((move) => {
      const { from, partition, reason, topic, topicId } = move;
      const now = metadata.image.topicsById.get(topicId)?.partitions[partition];
      const goal = now === undefined ? [] : goalOf(now);
      const step = steps.get(move);
      if (step === undefined || !isEqual(goal, step.to)) {
        return isEqual(goal, from) ? [move] : [];
      }
      this.startedCount++;
      if (reason === "repair") {
        this.#repairs.add(step);
      }
      logger.info({ topic, partition, from, to: goal, reason }, "the balancer moves a partition");
      return isEqual(goal, move.to) ? [] : [{ ...move, from: goal }];
    });
  }

  async #replaceDeadVoter(): Promise<void> {
    const { metadata } = this.#options;
    const { states } = this.#input(false);
    const dead = metadata.image.voters.find(({ nodeId }) => states.get(nodeId) === "dead");
    const isSteady = (nodeId: NodeId): boolean => states.get(nodeId) === "ready";
    const voters = dead && votersReplacing(metadata.image, dead, isSteady);
    if (voters !== undefined && this.#isInCharge) {
      await metadata.submit("alterVoters", { voters });
    }
  }

  #input(skipsSettling: boolean): PlanInput {
    const { clock, metadata } = this.#options;
    const { image } = metadata;
    const states = this.#history.states(image, clock.monotonicMs(), skipsSettling);
    return { image, states, reports: this.#reports, roomOf: metadata.roomOf };
  }

  async #planFor(input: PlanInput): Promise<Plan> {
    const nowMs = this.#options.clock.monotonicMs();
    const key = `${this.#revision} ${circumstances(input)}`;
    const scope = input.isUrgentOnly === true ? "urgent" : "full";
    let plan = this.#plans.get(scope);
    if (plan === undefined || plan.key !== key || plan.expiresMs <= nowMs) {
      const moves = await this.#inSlices(planMoves(input));
      plan = { key, moves, expiresMs: nowMs + PLAN_AGE_MS };
      this.#plans.set(scope, plan);
    }
    return plan;
  }

  #unreported(states: BrokerStates): NodeId[] {
    return [...states.keys()].filter((id) => states.get(id) === "ready" && !this.#reports.has(id));
  }

  #wait(states: BrokerStates): Wait | undefined {
    const wait = reasonToWait(this.#options.metadata.image, states, this.#history);
    const [silent] = this.#unreported(states);
    return wait === undefined && silent !== undefined
      ? { reason: `broker ${silent} has not reported its disk`, allowsUrgent: true }
      : wait;
  }

  /** Explains an empty plan, if emptier disks would allow moves. */
  async #roomReason(): Promise<string | null> {
    const input = this.#input(true);
    const max = diskMaxPercent(input.image);
    const [nodeId] =
      [...input.reports].find(([, disk]) => usedPercent(disk) > max - HEADROOM_PERCENT) ?? [];
    const wanted =
      nodeId === undefined ? [] : await this.#inSlices(planMoves({ ...input, reports: new Map() }));
    return wanted.length === 0
      ? null
      : `the disk of broker ${nodeId} is over ${max - HEADROOM_PERCENT} % full; free space, or raise balancer.disk.max.percent`;
  }

  /** Explains a plan of which nothing can start. */
  #lagReason(moves: readonly PlannedMove[]): string | null {
    const { image } = this.#options.metadata;
    const lags = ({ from, partition, reason, topicId }: PlannedMove): boolean =>
      reason !== "repair" &&
      reason !== "full-disk" &&
      (image.topicsById.get(topicId)?.partitions[partition]?.isr.length ?? 0) < from.length;
    return moves.every(lags) ? "the planned partitions have replicas that are out of sync" : null;
  }

  #logWait(wait: Wait | undefined): void {
    if (wait !== undefined && wait.reason !== this.#loggedWait) {
      this.#options.logger.info({ reason: wait.reason }, "the balancer waits");
    }
    this.#loggedWait = wait?.reason;
  }

  async #refreshReports(maxAgeMs: number): Promise<void> {
    const { askDisk, clock, logger, metadata } = this.#options;
    if (clock.monotonicMs() - this.#reportedAtMs < maxAgeMs) {
      return;
    }
    const reports = new Map<NodeId, DiskReport>();
    const asked = [...metadata.image.brokers.values()].filter(isSound).map(({ nodeId }) =>
      askDisk(nodeId).then(
        (report) => reports.set(nodeId, report),
        // The missing report becomes the reason for a wait.
        (error: unknown) => logger.debug({ nodeId, reason: reasonOf(error) }, "no disk report"),
      ),
    );
    await Promise.all(asked);
    this.#reports = reports;
    this.#reportedAtMs = clock.monotonicMs();
  }

  async #inSlices<Result>(steps: Steps<Result>): Promise<Result> {
    const pause = timeSlices(this.#options.clock, SLICE_MS);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) {
        return step.value;
      }
      const turn = pause();
      if (turn !== undefined) {
        await turn;
      }
    }
  }
}

const changesRules = (record: MetadataRecord): boolean =>
  isSettingRecord(record) ||
  valuesInForce.owns(record) ||
  pins.owns(record) ||
  rebalanceRequest.owns(record);

const changesReplicas = ({ body, kind }: MetadataRecord): boolean =>
  kind === "partition" ||
  kind === "removeTopic" ||
  (kind === "partitionChange" && body.replicas !== null);

/** Returns a text that changes when the brokers call for another plan. */
function circumstances({ image, reports, states }: PlanInput): string {
  const maxPercent = diskMaxPercent(image);
  const brokers = Array.from(image.brokers.values(), ({ brokerEpoch, isDiskFull, nodeId }) => {
    const report = reports.get(nodeId);
    const isFilling = report && usedPercent(report) > maxPercent;
    return [nodeId, brokerEpoch, states.get(nodeId), isDiskFull, isFilling];
  });
  return JSON.stringify(brokers);
}

// A broker's view of its own fitness: the facts that it reports with each heartbeat, and what it does
// when the cluster goes on without it.
//
// A broker normally learns from the metadata log that others lead in its place. It cannot if its disk
// hangs, or if it is cut off from the controller. Its metadata is then *outdated*: it still names
// itself as a leader, and its clients would wait for it. An outdated broker therefore closes its
// client connections, which makes the clients of every protocol ask for the leaders again.

import type { ClusterMetadata } from "@millrace/controller";
import { brokerNames, faultText, faultTimeoutOf, isFault, isSound } from "@millrace/controller";
import type { BrokerCondition, BrokerFault, DiskCondition, NodeId } from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import type { Capacity } from "../nodes/capacity.js";
import type { NodeRequests } from "../nodes/node-requests.js";
import { type ConditionSource, HEARTBEATS_PER_SESSION } from "../nodes/registration.js";
import type { ClusterClock } from "./cluster-clock.js";
import { isImpaired } from "./disk-problems.js";
import type { DiskTrial } from "./disk-trial.js";
import { type DiskWatch, IDLE_DISK } from "./disk-watch.js";
import { LinkWatch } from "./link-watch.js";

/** The other brokers may hear of a new controller a moment before this one does. */
const CUT_OFF_MS = 1_000;
/** The longest pause between two disconnections while it is unknown whether a controller exists. */
const DISCONNECT_PAUSE_MS_MAX = 30_000;

export interface OwnFitnessOptions {
  readonly runtime: { readonly clock: ClusterClock; readonly logger: Logger };
  readonly controller: ClusterMetadata;
  readonly nodes: NodeRequests;
  /** Times the disk's operations. If it is undefined, the disk counts as idle. */
  readonly disk: DiskWatch | undefined;
  readonly trial: DiskTrial;
  readonly capacity: Pick<Capacity, "room">;
  readonly sessionTimeoutMs: number;
}

export class OwnFitness implements ConditionSource {
  readonly links: LinkWatch;
  readonly clock: ClusterClock;
  /** A disk operation or a silent link counts as failed after this time. */
  readonly faultTimeoutMs: number;
  /** Closes all client connections. The broker sets it when it begins to serve. */
  disconnectClients: (reason: string) => void = () => {};
  readonly #options: OwnFitnessOptions;
  /** The fault in the last response to a heartbeat. */
  #fault: BrokerFault | undefined;
  /** Since when this broker has lacked a controller that the others may have. */
  #cutOffSinceMs: number | undefined;
  #disconnection = { dueAtMs: 0, pauseMs: 0 };
  #wasReached = false;
  #wasDiskImpaired = false;

  constructor(options: OwnFitnessOptions) {
    const { controller, nodes, runtime, sessionTimeoutMs } = options;
    this.#options = options;
    this.clock = runtime.clock;
    this.faultTimeoutMs = faultTimeoutOf(sessionTimeoutMs);
    this.links = new LinkWatch({
      clock: runtime.clock,
      logger: runtime.logger,
      controller,
      nodes,
      faultTimeoutMs: this.faultTimeoutMs,
      intervalMs: sessionTimeoutMs / HEARTBEATS_PER_SESSION,
      readDisk: () => this.disk,
    });
  }

  get disk(): DiskCondition {
    const { disk, trial } = this.#options;
    return { ...(disk?.read() ?? IDLE_DISK), ...trial.findings };
  }

  get condition(): BrokerCondition {
    const { states: links, wasFrozen } = this.links;
    return { disk: this.disk, links, wasFrozen, room: this.#options.capacity.room };
  }

  /** The fault that the controller has found, even if this broker's metadata does not show it. */
  get fault(): BrokerFault | undefined {
    return isFault(this.#fault) ? this.#fault : undefined;
  }

  /** Whether this broker has lost the controller, while the others may have one. */
  get isCutOff(): boolean {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    return nowMs - (this.#cutOffSinceMs ?? nowMs) >= CUT_OFF_MS;
  }

  /** Whether others may lead what this broker's metadata still gives to it. */
  get isOutdated(): boolean {
    const { fault } = this;
    if (fault === undefined) {
      return this.isCutOff;
    }
    return this.isCutOff || !this.isFaultRecorded || fault.kind === "stalled-disk";
  }

  /** The record of a fault comes with the changes of the leaders, and a bad disk delays both. */
  get isFaultRecorded(): boolean {
    const { image, nodeId } = this.#options.controller;
    return isFault(image.brokers.get(nodeId)?.fault);
  }

  /** Whether this broker is outdated, and the cluster is known to go on without it. */
  get isLeftBehind(): boolean {
    return this.isOutdated && this.#isClusterAlive;
  }

  /** Why clients should not be sent to this broker; undefined if they may be. */
  get whyUnfit(): string | undefined {
    const { fault } = this;
    const { nodeId } = this.#options.controller;
    if (fault !== undefined) {
      return faultText(nodeId, fault);
    }
    const { silent } = this.links;
    const whom = silent.length === 0 ? "the controller" : brokerNames(silent, "and");
    return this.isCutOff ? `Broker ${nodeId} cannot reach ${whom}` : undefined;
  }

  /**
   * Returns the sound brokers that have not reached this one since its start. Once there are none it
   * stays so, because the controller judges later failures of links.
   */
  get notReachedBy(): readonly NodeId[] {
    const { links } = this;
    const brokers = this.#wasReached ? [] : [...this.#options.controller.image.brokers.values()];
    const missing = brokers
      .filter(isSound)
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => links.watches(nodeId) && !links.isReachedBy(nodeId));
    this.#wasReached = missing.length === 0;
    return missing;
  }

  /** To be called before each heartbeat. */
  check(isControllerSilent: boolean): void {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    this.#options.trial.check();
    const { disk } = this;
    const isDiskImpaired = isImpaired(disk, this.faultTimeoutMs);
    this.links.check(isControllerSilent || isDiskImpaired);
    const mayBeReplaced = this.mayBeReplaced(isControllerSilent);
    this.#cutOffSinceMs = mayBeReplaced ? (this.#cutOffSinceMs ?? nowMs) : undefined;
    this.#disconnectIfDue();
    if (isDiskImpaired !== this.#wasDiskImpaired) {
      this.#wasDiskImpaired = isDiskImpaired;
      this.#logDisk(disk);
    }
  }

  /** Whether this broker has no controller, while the others may have one that has fenced it. */
  mayBeReplaced(isControllerSilent: boolean): boolean {
    return isControllerSilent && this.#mayOthersHaveController;
  }

  /** Takes the fault in the controller's response to a heartbeat. */
  told(fault: BrokerFault | undefined): void {
    const isNews = fault?.kind !== this.#fault?.kind;
    this.#fault = fault;
    this.#cutOffSinceMs = undefined;
    if (isNews && fault?.kind === "unreachable") {
      // Requests do not arrive, but the end of a connection still gets out to its client.
      this.disconnectClients(faultText(this.#options.controller.nodeId, fault));
    }
    this.#disconnectIfDue();
  }

  #logDisk({ error, pendingMs, syncMs }: DiskCondition): void {
    const { logger } = this.#options.runtime;
    if (error !== undefined) {
      logger.error({ error }, "the disk fails: see millrace cluster health");
    } else if (this.#wasDiskImpaired) {
      logger.warn(
        { pendingMs, syncMs },
        "the disk hangs or is very slow: see millrace cluster health",
      );
    } else {
      logger.info({}, "the disk responds in time again");
    }
  }

  get #isClusterAlive(): boolean {
    return !this.isCutOff || this.#isOtherControllerKnown;
  }

  get #isOtherControllerKnown(): boolean {
    return [...this.links.reports.values()].some(({ hasController }) => hasController === true);
  }

  /** Voters that refuse connections or lack a controller themselves cannot have elected one. */
  get #mayOthersHaveController(): boolean {
    const { voters } = this.#options.controller.quorum;
    const { silent } = this.links;
    const silentVoters = voters.filter(({ nodeId }) => silent.includes(nodeId));
    return this.#isOtherControllerKnown || silentVoters.length * 2 > voters.length;
  }

  /**
   * A client can come back, because it may ask this very broker for the leaders. The disconnection
   * is therefore repeated. If the other brokers are all silent, they may be dead instead, and this
   * one may be the last that serves, so the pauses then grow.
   */
  #disconnectIfDue(): void {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    const { dueAtMs, pauseMs: lastPauseMs } = this.#disconnection;
    if (!this.isOutdated) {
      this.#disconnection = { dueAtMs: 0, pauseMs: 0 };
    } else if (nowMs >= dueAtMs) {
      const grownMs = this.#isClusterAlive
        ? 0
        : Math.min(1.5 * lastPauseMs, DISCONNECT_PAUSE_MS_MAX);
      const pauseMs = Math.max(this.faultTimeoutMs, grownMs);
      this.#disconnection = { dueAtMs: nowMs + pauseMs, pauseMs };
      this.disconnectClients(this.whyUnfit ?? "");
    }
  }
}

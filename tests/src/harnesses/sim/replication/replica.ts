// One node with its replica of the partition: what of it survives a crash, and what the process does as leader and as
// follower. The rules are the broker's own; here they get a log and messages.

import type { FollowerSession, LeaderAnswer, Leadership } from "@millrace/broker";
import { mustStartAgain } from "@millrace/broker";
import { errorCode } from "@millrace/protocol";
import type { Prng } from "@millrace/simulation";
import type { ModelController, PartitionEntry } from "./model-controller.js";
import { type Entry, ModelLog } from "./model-log.js";
import type { Rules } from "./rules.js";
import { Wire } from "./wire.js";

const LAG_MAX_MS = 5_000;
const REQUEST_TIMEOUT_MS = 1_000;
const RECORDS_PER_FETCH = 5;
const outOfRange = errorCode("OFFSET_OUT_OF_RANGE");
const notLeader = errorCode("NOT_LEADER_OR_FOLLOWER");

interface Answer extends LeaderAnswer {
  readonly highWatermark: number;
  readonly records: readonly Entry[];
}

export interface Surroundings {
  readonly random: Prng;
  readonly rules: Rules;
  readonly controller: ModelController;
  readonly nowMs: number;
  nextWireNumber(): number;
  replica(nodeId: number): Replica;
  /** Messages to the controller. */
  readonly toController: (() => void)[];
  saw(what: string): void;
}

export class Replica {
  readonly nodeId: number;
  log = new ModelLog();
  /** The logs that this replica lost when its disk was replaced or its log was re-created. */
  lostLogs: readonly ModelLog[] = [];
  /** Some of what it had flushed is gone. */
  isDamaged = false;
  directory = 0;
  isUp = false;
  leadership: Leadership | undefined;
  wire: Wire | undefined;
  /** Given up, with messages that may still arrive. */
  oldWires: readonly Wire[] = [];
  readonly #world: Surroundings;
  #brokerEpoch = -1;
  /** How much of the metadata this process has heard. */
  #heard = 0;
  #highWatermark = 0;
  #isFetching = false;
  /** A proposal without an answer is given up after a while. */
  #asksUntilMs = 0;
  /** Messages of an earlier process find nobody. */
  #life = 0;

  constructor(nodeId: number, world: Surroundings) {
    this.nodeId = nodeId;
    this.#world = world;
  }

  get highWatermark(): number {
    return this.leadership?.highWatermark ?? this.#highWatermark;
  }

  get partition(): PartitionEntry {
    return this.#world.controller.history[this.#heard] as PartitionEntry;
  }

  get hasNews(): boolean {
    return this.#heard < this.#world.controller.history.length - 1;
  }

  start(): void {
    const { controller, rules } = this.#world;
    this.isUp = true;
    this.#brokerEpoch = controller.register(this.nodeId, this.directory);
    if (rules.waitsForRegistration) {
      this.#heard = controller.history.length - 1;
    }
    this.#follow();
  }

  crash(keptOffset: number): void {
    this.isUp = false;
    this.#life++;
    this.log.crash(keptOffset);
    this.leadership = undefined;
    this.#highWatermark = this.log.startOffset;
    this.#asksUntilMs = 0;
    this.disconnect();
  }

  wipe(): void {
    this.directory++;
    this.#loseLog();
  }

  hear(): void {
    this.#heard++;
    this.#follow();
  }

  disconnect(): void {
    if (this.wire !== undefined) {
      this.wire.close();
      this.oldWires = [...this.oldWires, this.wire].filter(({ isIdle }) => !isIdle);
      this.wire = undefined;
    }
    this.#isFetching = false;
  }

  // As leader

  /** A client's record, with acks=all. */
  produce(id: number): boolean {
    const { leadership, log } = this;
    const { isr, replicas } = this.partition;
    const min = Math.min(this.#world.controller.minInsyncReplicas, replicas.length);
    if (leadership === undefined || this.isDamaged || isr.length < min) {
      return false;
    }
    log.append([{ epoch: leadership.epoch, id }]);
    return true;
  }

  /** The log's marks moved. */
  logMoved(): void {
    const { flushedOffset, logEndOffset: endOffset } = this.log;
    this.leadership?.ownLog({ flushedOffset, endOffset });
  }

  damage(): void {
    this.isDamaged = true;
    this.leadership?.ownLogIsDamaged();
  }

  /** An operator has put back what was lost. */
  repair(): void {
    this.isDamaged = false;
    if (this.leadership !== undefined) {
      this.leadership = undefined;
      this.#follow();
    }
  }

  checkLag(): void {
    const { nowMs } = this.#world;
    const { writtenOffset } = this.log;
    this.leadership?.checkLag({ nowMs, writtenOffset, lagMaxMs: LAG_MAX_MS });
  }

  /** Asks the controller for another ISR. The answer may be lost, and the question may arrive late. */
  propose(): boolean {
    const { controller, nowMs, toController } = this.#world;
    const { leadership } = this;
    const proposal =
      nowMs < this.#asksUntilMs
        ? undefined
        : leadership?.propose((follower) => this.#isLive(follower));
    if (leadership === undefined || proposal === undefined) {
      return false;
    }
    const life = this.#life;
    this.#asksUntilMs = nowMs + REQUEST_TIMEOUT_MS;
    const request = { ...proposal, nodeId: this.nodeId, leaderEpoch: leadership.epoch };
    toController.push(() => {
      this.#world.saw(`ISR ${controller.alterPartition(request) ? "changed" : "refused"}`);
      if (life === this.#life) {
        this.#asksUntilMs = 0;
      }
    });
    return true;
  }

  /** As far as it has heard. */
  #isLive({ nodeId }: FollowerSession): boolean {
    const { controller, random } = this.#world;
    return !controller.isFenced(nodeId) || random.chance(0.3);
  }

  #serve(session: FollowerSession, fetch: ReturnType<Replica["place"]>): Answer {
    const { leadership, log } = this;
    const { rules, random } = this.#world;
    const answer: Answer = {
      errorCode: 0,
      logStartOffset: log.startOffset,
      recordsLength: 0,
      divergingEpoch: -1,
      divergingEndOffset: -1,
      highWatermark: leadership?.highWatermark ?? -1,
      records: [],
    };
    if (leadership?.epoch !== fetch.leaderEpoch || this.isDamaged) {
      return { ...answer, errorCode: notLeader };
    }
    const leaderEnd = rules.divergence(log, fetch);
    if (leaderEnd !== undefined) {
      const { epoch: divergingEpoch, endOffset: divergingEndOffset } = leaderEnd;
      return { ...answer, divergingEpoch, divergingEndOffset };
    }
    const { fetchOffset: offset, flushedOffset } = fetch;
    const own = { leaderEpochs: log.leaderEpochs, logStartOffset: log.startOffset };
    const isOutside = offset < log.startOffset || offset > log.logEndOffset;
    if (isOutside || mustStartAgain(own, fetch, leadership.isVerified(session.nodeId))) {
      return { ...answer, errorCode: outOfRange };
    }
    leadership.fetched(session, { offset, flushedOffset });
    const count = 1 + random.below(RECORDS_PER_FETCH);
    const endOffset = Math.min(rules.readableOffset(log), offset + count);
    const records = log.slice(offset, endOffset);
    return { ...answer, records, recordsLength: records.length };
  }

  // As follower

  place() {
    const { log, partition } = this;
    return {
      leaderEpoch: partition.leaderEpoch,
      fetchOffset: log.logEndOffset,
      lastFetchedEpoch: log.latestEpoch,
      logStartOffset: log.startOffset,
      flushedOffset: this.#world.rules.reportedOffset(log),
    };
  }

  fetch(): boolean {
    if (this.#isFetching || this.isDamaged || !this.#connect()) {
      return false;
    }
    this.#isFetching = true;
    const wire = this.wire as Wire;
    const fetch = this.place();
    const { leaderEpoch, fetchOffset: endOffset } = fetch;
    this.#send((leader, session) => {
      const answer = leader.#serve(session, fetch);
      wire.answer(() => {
        this.#isFetching = false;
        this.#take(answer, { leaderEpoch, endOffset });
      });
    });
    return true;
  }

  /** Tells the leader how far this log is flushed, or that it is damaged. */
  report(): boolean {
    if (!this.#connect()) {
      return false;
    }
    const wire = this.wire as Wire;
    const { leaderEpoch, flushedOffset } = this.place();
    const { isDamaged } = this;
    this.#send(({ leadership }, session) => {
      if (leadership?.epoch === leaderEpoch) {
        leadership.flushed(session, isDamaged ? -1 : flushedOffset);
        if (isDamaged && this.#world.rules.mayStartAnew(leadership, this.nodeId)) {
          wire.answer(() => this.#startAnew());
        }
      }
    });
    return true;
  }

  #startAnew(): void {
    if (this.isDamaged) {
      this.#world.saw("damaged log made again");
      this.#loseLog();
    }
  }

  #loseLog(): void {
    this.lostLogs = [...this.lostLogs, this.log];
    this.log = new ModelLog();
    this.isDamaged = false;
    this.#highWatermark = 0;
  }

  #take(answer: Answer, asked: { readonly leaderEpoch: number; readonly endOffset: number }): void {
    const { log, partition } = this;
    const { leaderEpoch } = partition;
    const now = { leaderEpoch, endOffset: log.logEndOffset };
    const step = this.#world.rules.followerStep(answer, { asked, now });
    if (this.isDamaged || this.leadership !== undefined) {
      return;
    }
    if (step.kind === "truncate") {
      this.#world.saw("log truncated");
      log.truncateToEpochEnd(step.leaderEnd);
    } else if (step.kind === "start again") {
      this.#world.saw("log started again");
      log.startAgainAt(step.offset);
    } else if (step.kind === "append" || step.kind === "go on") {
      log.append(answer.records);
      const known = Math.min(answer.highWatermark, log.flushedOffset);
      this.#highWatermark = Math.max(this.#highWatermark, known);
      log.deleteBefore(Math.min(answer.logStartOffset, this.#highWatermark));
    }
  }

  #connect(): boolean {
    const { leader } = this.partition;
    if (this.wire !== undefined && this.wire.leader !== leader) {
      this.disconnect();
    }
    if (leader < 0 || leader === this.nodeId) {
      return false;
    }
    this.wire ??= new Wire(this.#world.nextWireNumber(), leader);
    return true;
  }

  #send(message: (leader: Replica, session: FollowerSession) => void): void {
    const wire = this.wire as Wire;
    const { number } = wire;
    const session = { nodeId: this.nodeId, brokerEpoch: this.#brokerEpoch, number, order: number };
    wire.request(() => {
      const leader = this.#world.replica(wire.leader);
      if (leader.isUp) {
        message(leader, session);
      } else if (this.wire === wire) {
        this.disconnect();
      }
    });
  }

  /** Leads or follows as the metadata says. */
  #follow(): void {
    const { partition, log, leadership } = this;
    if (leadership?.epoch === partition.leaderEpoch && partition.leader === this.nodeId) {
      leadership.update(partition);
      return;
    }
    if (leadership !== undefined) {
      this.#highWatermark = leadership.highWatermark;
      this.leadership = undefined;
    }
    const { rules, controller } = this.#world;
    if (partition.leader === this.nodeId) {
      this.disconnect();
      this.leadership = rules.lead({
        nodeId: this.nodeId,
        partition,
        startOffset: log.logEndOffset,
        highWatermark: rules.firstHighWatermark(log, this.#highWatermark),
        minInsyncReplicas: controller.minInsyncReplicas,
      });
      if (this.isDamaged) {
        this.leadership.ownLogIsDamaged();
      }
      this.logMoved();
    } else if (this.isUp) {
      rules.followsAnother(log, this.#highWatermark);
    }
  }
}

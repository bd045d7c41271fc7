// Replicas of one partition, the controller, and the messages between them. Everything that happens is an event of the seed.

import type { Prng } from "@millrace/simulation";
import { ModelController } from "./model-controller.js";
import { Observer } from "./observer.js";
import { plant } from "./planted-bugs.js";
import { Replica, type Surroundings } from "./replica.js";
import type { Rules } from "./rules.js";
import type { Wire } from "./wire.js";

export class World implements Surroundings {
  readonly random: Prng;
  /** How likely a message is to arrive in one step. */
  readonly speed: number;
  readonly rules: Rules;
  readonly controller: ModelController;
  readonly replicas: readonly Replica[];
  readonly toController: (() => void)[] = [];
  /** Those that nobody waits for any more. */
  readonly late: (() => void)[] = [];
  readonly observer = new Observer();
  readonly faults = new Map<string, number>();
  nowMs = 0;
  #lastWire = 0;
  #lastRecord = 0;

  constructor(random: Prng, bug: string | undefined) {
    this.random = random;
    this.speed = random.pick([1, 0.6, 0.3]);
    this.rules = plant(bug);
    const ids = [1, 2, 3];
    this.controller = new ModelController(ids, random.pick([1, 2, 2, 3]), this.rules);
    this.replicas = ids.map((nodeId) => new Replica(nodeId, this));
    for (const replica of this.replicas) {
      replica.start();
    }
  }

  get problem(): string | undefined {
    return this.observer.problem(this.controller, this.replicas);
  }

  saw(what: string): void {
    this.faults.set(what, (this.faults.get(what) ?? 0) + 1);
  }

  nextWireNumber(): number {
    return ++this.#lastWire;
  }

  nextRecord(): number {
    return ++this.#lastRecord;
  }

  replica(nodeId: number): Replica {
    return this.replicas.find((replica) => replica.nodeId === nodeId) as Replica;
  }

  /** Those whose processes run. */
  get living(): readonly Replica[] {
    return this.replicas.filter(({ isUp }) => isUp);
  }

  get wires(): readonly Wire[] {
    return this.replicas.flatMap(({ wire, oldWires }) =>
      wire === undefined ? oldWires : [wire, ...oldWires],
    );
  }

  /** Power goes: what was written and not flushed may be gone. */
  crash(replica: Replica): void {
    const { log } = replica;
    // Its last words may arrive when it is back.
    replica.fetch();
    replica.report();
    const unflushed = log.writtenOffset - log.flushedOffset;
    replica.crash(log.flushedOffset + this.random.below(unflushed + 1));
    for (const wire of this.wires.filter(({ leader }) => leader === replica.nodeId)) {
      wire.loseRequests();
      for (const other of this.replicas.filter((follower) => follower.wire === wire)) {
        other.disconnect();
      }
    }
  }

  /** Another replica has everything: this one's disk may fail. */
  mayLose({ nodeId }: Replica): boolean {
    const { isr, eligibleLeaderReplicas: elr } = this.controller.partition;
    return [...isr, ...elr].some((id) => {
      const { isDamaged, directory } = this.replica(id);
      return id !== nodeId && !isDamaged && this.controller.knows(id, directory);
    });
  }

  /** Who is what, in a line. */
  summary(): string {
    const { leader, leaderEpoch, isr, eligibleLeaderReplicas: elr } = this.controller.partition;
    const logs = this.replicas.map(({ nodeId, isUp, log, highWatermark, isDamaged }) => {
      const marks = `${highWatermark}/${log.flushedOffset}/${log.writtenOffset}/${log.logEndOffset}`;
      return `${nodeId}${isUp ? "" : " down"}${isDamaged ? " damaged" : ""} ${marks}`;
    });
    return `leader ${leader}@${leaderEpoch} isr ${isr.join(" ")} elr ${elr.join(" ")}; ${logs.join(", ")}`;
  }
}

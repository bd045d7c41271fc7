// The rules of replication against a model of the replicas themselves. Brokers die, come back, lose their disks and are
// drained; leaders write, followers copy, the ISR follows them. Whatever happens, no record that was committed is lost, but
// by an operator's explicit word.

import * as fc from "fast-check";
import { expect, it } from "vitest";
import { minInsyncReplicas, type PartitionImage } from "../image/metadata-image.js";
import { TestCluster } from "../test-support/cluster.js";

const BROKERS = 5;
const TOPIC = "t";

class Model {
  readonly cluster = TestCluster.of(BROKERS);
  /** By broker: what its replica holds, each record as `EPOCH/NUMBER`. */
  readonly logs: string[][] = Array.from({ length: BROKERS }, () => []);
  readonly disks: number[] = Array(BROKERS).fill(0);
  readonly leaders = new Map<number, number>();
  committed: readonly string[] = [];
  isUnclean = false;
  lossCount = 0;
  electionCount = 0;
  /** The crashes in which the last broker to return had lost committed records. */
  rescueCount = 0;
  #written = 0;

  constructor(replicas: number, flush: string) {
    this.cluster.create(TOPIC, { replicas, config: { flush } });
    // The controller's own broker is never fenced: the others shall lead.
    const nodes = [1, 2, 3].slice(0, replicas);
    this.cluster.run("alterPartitionReassignments", {
      topics: [
        { name: TOPIC, replicationFactor: -1, partitions: [{ partition: 0, replicas: nodes }] },
      ],
    });
    this.cluster.alterIsr(TOPIC, this.partition.replicas);
    this.check(this.partition);
  }

  get partition(): PartitionImage {
    return this.cluster.partition(TOPIC);
  }

  run(step: () => void): void {
    const before = this.partition;
    try {
      step();
    } catch (error) {
      // A refusal is an answer like any other. A failed expectation is not.
      if (!/^[A-Z_]+: /.test(String((error as Error).message))) {
        throw error;
      }
    }
    this.check(before);
    this.replicate();
  }

  write(): void {
    const { leader, leaderEpoch } = this.partition;
    this.logs[leader]?.push(`${leaderEpoch}/${++this.#written}`);
    this.replicate();
  }

  /** The follower has what the leader has. */
  copy(node: number): void {
    const leader = this.logs[this.partition.leader];
    const isThere = this.cluster.image.brokers.get(node)?.isFenced === false;
    if (leader !== undefined && isThere && this.partition.replicas.includes(node)) {
      this.logs[node] = [...leader];
      this.replicate();
    }
  }

  /** The leader proposes all that have everything, and leaves out `slow`. */
  followIsr(slow: number): void {
    const { leader, replicas } = this.partition;
    const log = this.logs[leader] ?? [];
    const hasAll = (node: number): boolean =>
      commonLength(this.logs[node] ?? [], log) === log.length;
    const isr = replicas.filter((node) => node === leader || (node !== slow && hasAll(node)));
    this.cluster.alterIsr(TOPIC, isr);
  }

  /** The high watermark: what all in sync have, once there are enough of them. */
  replicate(): void {
    const { isr, leader } = this.partition;
    const leaderLog = this.logs[leader];
    if (
      leaderLog === undefined ||
      isr.length < minInsyncReplicas(this.cluster.image, this.partition)
    ) {
      return;
    }
    const end = Math.min(...isr.map((node) => commonLength(this.logs[node] ?? [], leaderLog)));
    if (end > this.committed.length) {
      this.committed = leaderLog.slice(0, end);
    }
  }

  /** The broker returns with a quarantined log that has nothing to read. */
  restartDamaged(node: number): void {
    const { partition, topicId } = this.partition;
    const state = { isAfterUncleanStop: true, damagedLogs: [{ topicId, partitions: [partition] }] };
    this.logs[node] = [];
    this.cluster.register(node, { disk: this.disks[node], state });
    this.report(node);
  }

  restart(node: number, isAfterUncleanStop = false): void {
    const { partition, topicId } = this.partition;
    const epochs = this.logs[node].map((record) => Number.parseInt(record, 10));
    const epoch = epochs.at(-1) ?? -1;
    const end = { endOffset: epochs.length, epoch, epochStartOffset: epochs.indexOf(epoch) };
    const logEnds = [{ topicId, partitions: [{ partition, ...end }] }];
    this.cluster.register(node, { disk: this.disks[node], state: { isAfterUncleanStop, logEnds } });
    this.report(node);
  }

  /** The broker sends a heartbeat, and has all the metadata. */
  report(node: number): void {
    const { cluster } = this;
    const metadataOffset = cluster.records.length;
    cluster.run("brokerHeartbeat", { ...cluster.incarnation(node), metadataOffset });
  }

  /**
   * All brokers crash, and return in this order. One has lost its newest records or is damaged,
   * as far as another replica that counts still has them. Then the followers catch up, as the
   * guarantees require.
   */
  crashAll(order: readonly number[], victim: number, loss: number | "damage"): void {
    const { eligibleLeaderReplicas: eligible, isr } = this.partition;
    const counted = [...isr, ...eligible];
    if (!counted.some((node) => node !== victim) || isr.length === 0) {
      return;
    }
    for (const node of isr) {
      this.report(node);
    }
    const log = this.logs[victim];
    log.length = loss === "damage" ? 0 : Math.max(0, log.length - loss);
    const isLast = order.findLast((node) => counted.includes(node)) === victim;
    this.rescueCount += isLast && log.length < this.committed.length ? 1 : 0;
    for (const node of order) {
      if (node === victim && loss === "damage") {
        this.restartDamaged(node);
      } else {
        this.restart(node, true);
      }
    }
    this.#checkElection(this.logs[this.partition.leader] ?? []);
    for (const node of order) {
      this.copy(node);
    }
  }

  wipe(node: number): void {
    this.cluster.fence(node);
    this.logs[node] = [];
    this.disks[node] = (this.disks[node] ?? 0) + 1;
    this.cluster.register(node, { disk: this.disks[node] ?? 0 });
  }

  check(before: PartitionImage): void {
    const { cluster, partition } = this;
    const { leader, leaderEpoch, isr, replicas, eligibleLeaderReplicas: eligible } = partition;
    ensure(leaderEpoch >= before.leaderEpoch, "epochs grow");
    if (leader !== -1) {
      ensure((this.leaders.get(leaderEpoch) ?? leader) === leader, "one leader per epoch");
      ensure(isr.includes(leader), "the leader is in sync");
      this.leaders.set(leaderEpoch, leader);
    }
    for (const node of isr) {
      ensure(replicas.includes(node), "in sync and a replica");
      ensure(cluster.image.brokers.get(node)?.isFenced === false, "in sync and alive");
    }
    for (const node of eligible) {
      ensure(replicas.includes(node) && !isr.includes(node), "eligible and not in sync");
    }
    if (leader !== before.leader && leader !== -1) {
      this.#checkElection(this.logs[leader] ?? []);
    }
    this.isUnclean = false;
  }

  #checkElection(log: readonly string[]): void {
    const kept = commonLength(log, this.committed);
    this.electionCount++;
    if (this.isUnclean) {
      this.lossCount += kept < this.committed.length ? 1 : 0;
      this.committed = this.committed.slice(0, kept);
    }
    ensure(kept >= this.committed.length, "nothing committed is lost");
  }
}

function ensure(condition: boolean, rule: string): void {
  if (!condition) {
    throw new Error(`broken: ${rule}`);
  }
}

function commonLength(one: readonly string[], other: readonly string[]): number {
  const end = one.findIndex((record, index) => record !== other[index]);
  return end === -1 ? Math.min(one.length, other.length) : end;
}

const node = fc.nat({ max: BROKERS - 1 });
const other = node.filter((nodeId) => nodeId !== 0);
const order = fc.uniqueArray(node, { minLength: BROKERS, maxLength: BROKERS });
const step = (name: string, arbitrary: fc.Arbitrary<unknown>, weight = 1) => ({
  arbitrary: arbitrary.map((value) => ({ name, value })),
  weight,
});
const steps = fc.array(
  fc.oneof(
    step("write", fc.constant(0), 6),
    step("copy", node, 12),
    step("isr", fc.integer({ min: -1, max: BROKERS - 1 }), 6),
    step("fence", other, 4),
    step("heartbeat", other, 5),
    step("restart", node, 2),
    step("crash", fc.tuple(order, node, fc.oneof(fc.nat({ max: 5 }), fc.constant("damage"))), 2),
    step("wipe", other, 1),
    step("shutdown", other, 1),
    step("drain", fc.tuple(other, fc.boolean()), 1),
    step("disk", fc.tuple(node, fc.boolean()), 2),
    step("move", fc.uniqueArray(node, { minLength: 1, maxLength: 4 }), 2),
    step("cancel", fc.constant(0), 1),
    step("resize", fc.integer({ min: 1, max: 4 }), 1),
    step("min", fc.integer({ min: 1, max: 3 }), 1),
    step("balance", fc.constant(0), 1),
    step("unclean", fc.constant(0), 1),
  ),
  { minLength: 20, maxLength: 120 },
);

function apply(model: Model, { name, value }: { name: string; value: unknown }): void {
  const { cluster } = model;
  const nodeId = value as number;
  const reassign = (topic: object): void =>
    void cluster.run("alterPartitionReassignments", {
      topics: [{ name: TOPIC, replicationFactor: -1, partitions: [], ...topic }],
    });
  const actions: Record<string, () => void> = {
    write: () => model.write(),
    copy: () => model.copy(nodeId),
    isr: () => model.followIsr(nodeId),
    fence: () => cluster.fence(nodeId),
    heartbeat: () => cluster.heartbeat(nodeId),
    restart: () => model.restart(nodeId),
    crash: () => model.crashAll(...(value as [number[], number, number | "damage"])),
    wipe: () => model.wipe(nodeId),
    shutdown: () => void cluster.run("controlledShutdown", cluster.incarnation(nodeId)),
    drain: () => {
      const [drained, isDraining] = value as [number, boolean];
      cluster.run("drainBroker", { nodeId: drained, isDraining });
    },
    disk: () => {
      const [full, isDiskFull] = value as [number, boolean];
      cluster.run("setFault", { ...cluster.incarnation(full), isDiskFull });
    },
    move: () => reassign({ partitions: [{ partition: 0, replicas: value }] }),
    cancel: () => reassign({ partitions: [{ partition: 0, replicas: null }] }),
    resize: () => reassign({ replicationFactor: value }),
    min: () =>
      void cluster.run("alterConfigs", {
        resources: [
          {
            type: "topic",
            name: TOPIC,
            operations: [{ operation: "set", key: "min.insync.replicas", value: String(value) }],
          },
        ],
        validateOnly: false,
      }),
    balance: () => void cluster.run("balanceLeaders", null),
    unclean: () => {
      model.isUnclean = true;
      cluster.run("electLeaders", { electionType: "unclean", topics: null });
    },
  };
  model.run(actions[name] as () => void);
}

it("loses no committed record, whatever happens to the brokers (Jepsen: RabbitMQ)", async () => {
  let elections = 0;
  let losses = 0;
  let committed = 0;
  let rescues = 0;
  const flushes = fc.constantFrom("sync", "os");
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 3 }), flushes, steps, (replicas, flush, schedule) => {
      const model = new Model(replicas, flush);
      for (const item of schedule) {
        apply(model, item);
      }
      elections += model.electionCount;
      losses += model.lossCount;
      rescues += model.rescueCount;
      committed += model.committed.length;
    }),
    { numRuns: 1500 },
  );
  // The schedules reach what they are made for.
  expect(elections).toBeGreaterThan(1000);
  expect(committed).toBeGreaterThan(1000);
  expect(losses).toBeGreaterThan(0);
  expect(rescues).toBeGreaterThan(0);
});

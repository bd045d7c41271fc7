// node bench/dist/balancer.js
//
// Runs the balancer on a model of 30 brokers in three racks with 10,000 partitions. It counts the
// copies, and times the longest turn of the event loop from the first plan to the last move.
// Linux only.

import { setImmediate as nextTurn } from "node:timers/promises";
import {
  inThreeRacks,
  largeCluster,
  leastCopies,
  type ModelCluster,
} from "@millrace/tests/model-cluster";
import { threadMicroseconds } from "@millrace/tests/proc";

const loopCpuMs = (): number => threadMicroseconds(process.pid, process.pid) / 1000;

/** Gives each callback a turn of its own, and times it together with the promises that it settles. */
class Turns {
  longestMs = 0;
  /** Unlike `longestMs`, it leaves out the time of other processes. */
  longestCpuMs = 0;
  totalMs = 0;
  readonly #waiting: (() => void)[] = [];

  monotonicMs(): number {
    return performance.now();
  }

  defer(callback: () => void): void {
    this.#waiting.push(callback);
  }

  async run(work: () => unknown): Promise<void> {
    for (let turn: (() => unknown) | undefined = work; turn; turn = this.#waiting.shift()) {
      const startCpuMs = loopCpuMs();
      const startMs = performance.now();
      turn();
      await nextTurn();
      const ms = performance.now() - startMs;
      this.longestMs = Math.max(this.longestMs, ms);
      this.longestCpuMs = Math.max(this.longestCpuMs, loopCpuMs() - startCpuMs);
      this.totalMs += ms;
    }
  }
}

/** @param change returns the fewest copies that it needs */
async function measure(brokers: number, change: (cluster: ModelCluster) => number) {
  const turns = new Turns();
  const cluster = largeCluster(brokers, turns);
  const { balancer, image, sizes } = cluster;
  for (const name of image.topicsByName.keys()) {
    sizes.set(name, (1 + (sizes.size % 7)) * 2 ** 27);
  }
  // More moves at a time shorten the run, and make each round heavier.
  cluster.set("balancer.moves.per.broker", 20);
  const least = change(cluster);
  cluster.pass(900_000);
  await turns.run(() => balancer.describe());
  const planMs = turns.totalMs;
  for (let idleRounds = 0; idleRounds < 3;) {
    const { startedCount } = balancer;
    await turns.run(() => balancer.round());
    cluster.pass(1_000);
    idleRounds = balancer.startedCount > startedCount ? 0 : idleRounds + 1;
  }
  return {
    copies: cluster.copies,
    least,
    ratio: Number((cluster.copies / least).toFixed(3)),
    "plan ms": Math.round(planMs),
    "longest turn ms": Number(turns.longestMs.toFixed(1)),
    "in CPU ms": Number(turns.longestCpuMs.toFixed(1)),
  };
}

const grow = (cluster: ModelCluster): number =>
  leastCopies(cluster.add(30 - cluster.image.brokers.size, inThreeRacks).counts("replicas"));

console.table({
  "24 become 30": await measure(24, grow),
  "15 become 30": await measure(15, grow),
  "1 of 30 dies": await measure(30, (cluster) => {
    cluster.kill(7);
    return cluster.counts("replicas")[7] ?? 0;
  }),
});

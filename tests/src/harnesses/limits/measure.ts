// Fills new brokers with one row's items, and measures what they cost.

import { rmSync } from "node:fs";
import { millraceProcess } from "../../support/cli/millrace.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { cpuSeconds, peakBytes } from "../../support/figures/proc.js";
import { Inspector, withInspector } from "../../support/process/inspector.js";
import { untilPasses } from "../../support/process/until.js";
import { Rig } from "../rig/rig.js";
import type { Row } from "./row.js";

const MEGABYTE = 1_000_000;
const RECOVERY_TIMEOUT_MS = 180_000;
const probe = new URL("turn-probe.js", import.meta.url).href;
const environment = { NODE_OPTIONS: `${withInspector.NODE_OPTIONS} --import=${probe}` };

/** Memory is that of the largest broker. Times are the CPU time of all brokers, unless they say otherwise. */
export interface Costs {
  /** The growth of the heap and of buffers, after a garbage collection. */
  readonly heldMb: number;
  /** The most resident memory, also during the recovery. */
  readonly peakMb: number;
  readonly turnMs: number;
  /** The step that had the longest turn. */
  readonly turnIn: string;
  readonly fillMs: number;
  readonly listMs: number;
  readonly healthMs: number;
  /** From a kill until the items work again: a single broker's restart, or a cluster's failover. */
  readonly recoveryMs: number;
  readonly recoveryWallMs: number;
  readonly remark?: string | undefined;
}

/** Reads the figures of the running brokers. */
class Gauges {
  readonly #inspectors = new Map<number, Inspector>();
  turn = { turnMs: 0, turnIn: "" };

  get pids(): number[] {
    return [...this.#inspectors.keys()];
  }

  /** The turns of a start do not count, because the broker serves nobody yet. */
  async add({ log, pid }: { readonly log: string; readonly pid: number }): Promise<void> {
    const inspector = new Inspector(log);
    await inspector.evaluate("takeLongestTurnMs()");
    this.#inspectors.set(pid, inspector);
  }

  remove(pid: number): void {
    this.#inspectors.delete(pid);
  }

  /** Resolves to the brokers' CPU time for `work`, in milliseconds. */
  async costOf(step: string, work: () => Promise<unknown>): Promise<number> {
    const before = cpuSeconds(this.pids);
    await work();
    const costMs = 1_000 * (cpuSeconds(this.pids) - before);
    const turnMs = await this.#largest((one) => one.evaluate("takeLongestTurnMs()"));
    this.turn = turnMs > this.turn.turnMs ? { turnMs, turnIn: step } : this.turn;
    return costMs;
  }

  /** The collection that this forces does not count as a turn. */
  heldBytes(): Promise<number> {
    return this.#largest(async (inspector) => {
      const { arrayBuffers, heapUsed } = await inspector.memoryAfterCollection();
      await inspector.evaluate("takeLongestTurnMs()");
      return heapUsed + arrayBuffers;
    });
  }

  peakBytes(): number {
    return Math.max(...this.pids.map((pid) => peakBytes([pid])));
  }

  async #largest(read: (inspector: Inspector) => Promise<number>): Promise<number> {
    return Math.max(...(await Promise.all([...this.#inspectors.values()].map(read))));
  }
}

async function checkHealth(url: string): Promise<void> {
  const { stderr, stdout } = await millraceProcess(["cluster", "health", "--json", "-b", url]);
  if (stdout === "" || stdout.includes('"unchecked"')) {
    throw new Error(`health gave up: ${stderr}${stdout.slice(0, 2_000)}`);
  }
}

export async function measure(row: Row, count: number, brokers: number): Promise<Costs> {
  const directory = scratchFolder("limits");
  using _files = { [Symbol.dispose]: () => rmSync(directory, { recursive: true, maxRetries: 5 }) };
  const isStandalone = brokers === 1;
  const flags = row.flags ?? [];
  await using rig = await Rig.start({
    brokers,
    directory,
    environment,
    isStandalone,
    arguments: flags,
  });
  const { cluster } = rig;
  const indexes = cluster.urls.map((_, index) => index);
  const gauges = new Gauges();
  await rig.untilAllVote();
  await Promise.all(indexes.map((index) => gauges.add(cluster.broker(index))));

  const emptyBytes = await gauges.heldBytes();
  const write = await row.store?.(rig, count);
  if (write !== undefined) {
    for (const index of indexes) {
      gauges.remove(cluster.broker(index).pid);
    }
    await Promise.all(indexes.map((index) => cluster.broker(index).kill("SIGTERM")));
    await write(indexes.map((index) => cluster.processOptions(index).dataDirectory));
    await Promise.all(indexes.map((index) => cluster.start(index, environment)));
    await Promise.all(indexes.map((index) => gauges.add(cluster.broker(index))));
  }
  const filling = row.fill(rig, count);
  const fillMs = await gauges.costOf("fill", () => filling);
  const { list, remark, works = list } = await filling;
  const listMs = await gauges.costOf("list", list);
  const healthMs = await gauges.costOf("health", () => checkHealth(rig.url));
  const heldMb = ((await gauges.heldBytes()) - emptyBytes) / MEGABYTE;
  const filledPeakBytes = gauges.peakBytes();

  // The broker that has worked most leads the items, or most of them.
  const workOf = (index: number): number => cpuSeconds([cluster.broker(index).pid]);
  const busiest = indexes.reduce((one, other) => (workOf(other) > workOf(one) ? other : one));
  gauges.remove(cluster.broker(busiest).pid);
  await cluster.broker(busiest).kill();
  const killedAtMs = performance.now();
  const recoveryMs = await gauges.costOf("recovery", async () => {
    if (isStandalone) {
      await cluster.start(busiest, environment);
      await gauges.add(cluster.broker(busiest));
    }
    await untilPasses(works, { pollMs: 100, timeoutMs: RECOVERY_TIMEOUT_MS });
  });
  const recoveryWallMs = performance.now() - killedAtMs;
  const peakMb = Math.max(filledPeakBytes, gauges.peakBytes()) / MEGABYTE;
  return {
    heldMb,
    peakMb,
    ...gauges.turn,
    fillMs,
    listMs,
    healthMs,
    recoveryMs,
    recoveryWallMs,
    remark,
  };
}

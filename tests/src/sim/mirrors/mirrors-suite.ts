// The mirrors suite: two clusters with faults on both sides and on the link. By its number a seed
// ends in a planned switch, in a disaster, or with a source that has lost records.

import { loadMirrors } from "@millrace/broker/internal";
import { isMillraceError } from "@millrace/protocol";
import { Simulation, swarmFaults } from "@millrace/simulation";
import { brokerLog } from "../cluster/broker-log.js";
import { drawSchedule, faultKinds, losesRecords } from "../cluster/faults.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { mirrorBugs } from "./planted-bugs.js";
import { cutLink, type Line, Site } from "./site.js";
import { PARTITIONS, TOPIC, Writers } from "./writers.js";

const STORM_MS = 8_000;
const GROUP = "billing";
const WAIT = { timeoutMs: 120_000 };
/** "isolation" ends by healing every cut, including a disaster's. */
const kinds = faultKinds.filter((kind) => !losesRecords.has(kind) && kind !== "isolation");

function demand(isKept: boolean, promise: string): void {
  if (!isKept) {
    throw new Error(promise);
  }
}

function demandSame(found: readonly Line[], expected: readonly Line[], what: string): void {
  const index = [...expected, undefined].findIndex((line, at) => line !== found[at]);
  demand(index < 0, `${what}: expected ${expected[index]}, found ${found[index]}`);
}

class World {
  acknowledged = 0;
  read = 0;
  readonly counts = new Map<string, number>();
  readonly #simulation: Simulation;
  readonly #eu: Site;
  readonly #us: Site;

  constructor(simulation: Simulation, eu: Site, us: Site) {
    this.#simulation = simulation;
    this.#eu = eu;
    this.#us = us;
  }

  /** Promotes the mirror in a storm, and reverses it in another. */
  async switchOver(isPlanned: boolean): Promise<void> {
    const [simulation, eu, us] = [this.#simulation, this.#eu, this.#us];
    const writers = new Writers(simulation, eu, "eu");
    await this.#storm(() => this.#commitEnds());
    const committed = await this.#commitEnds();
    const restore = isPlanned ? undefined : cutLink(simulation, eu, us);
    await this.#storm(() => us.admin.mirrors.promote(TOPIC, { now: !isPlanned, ...WAIT }));
    const ends = await us.endOffsets(TOPIC);
    const copied = await us.admin.listGroupOffsets(GROUP).catch(() => []);
    for (const { offset, partition } of copied) {
      demand(offset <= (ends[partition] ?? 0), "a group is beyond the copied records");
    }
    const offsets = copied.map(({ offset }) => offset).join();
    demand(!isPlanned || offsets === committed.join(), `the group is at ${offsets}`);

    const successors = new Writers(simulation, us, "us");
    await this.#stop(writers);
    const original = await eu.read(TOPIC);
    restore?.();
    // The request fails while the other cluster is away, and an operator repeats it.
    const reverse = () =>
      eu.admin.mirrors.reverse(TOPIC, { from: us.address, ...WAIT }).catch((error: unknown) => {
        demand(isMillraceError(error) && error.code === "INVALID_REQUEST", String(error));
      });
    await this.#storm(() => eu.until(reverse));
    await this.#stop(successors);
    const final = await us.read(TOPIC);
    const [{ lostRecords = 0, lostTopic = null } = {}] = (await eu.caughtUp()).topics;
    this.read = final.length;

    const kept = new Set(final);
    const arrived = final.filter((line) => line.includes("=eu-"));
    demandSame(
      arrived,
      original.filter((line) => kept.has(line)),
      "the copied records",
    );
    const lost = original.filter((line) => !kept.has(line));
    demand(!isPlanned || lost.length === 0, `a planned promotion lost ${lost[0]}`);
    demandSame(lostTopic === null ? [] : await eu.read(lostTopic), lost, "the lost records");
    demand(lostRecords === lost.length, `${lost.length} records are lost, not ${lostRecords}`);
    demandSame(await eu.read(TOPIC), final, "the reversed mirror");
    const values = new Set([...final, ...lost].map((line) => line.split("=")[1]));
    const missing = [...writers.acknowledged, ...successors.acknowledged].find(
      (it) => !values.has(it),
    );
    demand(missing === undefined, `the acknowledged ${missing} is nowhere`);
    await eu.until(
      () => this.#areReplicasEqual(eu),
      () => "the old source's replicas differ",
    );
  }

  /** The source returns from an old backup, and writes other records past the mirror's end. */
  async loseRecords(): Promise<void> {
    const [simulation, eu, us] = [this.#simulation, this.#eu, this.#us];
    const [host, machine] = [eu.host.hosts[0], eu.machines[0]];
    const backup = machine?.disk.snapshot();
    const writers = new Writers(simulation, eu, "eu");
    await this.#storm(() => Promise.resolve());
    await this.#stop(writers);
    const original = await eu.read(TOPIC);
    await us.caughtUp();
    const [end = 0] = await us.endOffsets(TOPIC);
    const restore = cutLink(simulation, eu, us);
    host?.crash({ powerLoss: true }, 100, () => backup && machine?.disk.restore(backup));
    await eu.write(
      TOPIC,
      Array.from({ length: end + 3 }, (_, at) => `new-${at}`),
    );
    restore();
    await us.mirror(({ problems }) => problems.some(({ cause }) => cause === "diverged"));
    const copy = await us.read(TOPIC);
    this.read = copy.length;
    demandSame(copy, original, "the diverged mirror");
  }

  /** Runs `work` at a random moment of a storm, and resolves when both have ended. */
  async #storm(work: () => Promise<unknown>): Promise<void> {
    const simulation = this.#simulation;
    const { random, seed } = simulation;
    const { disk, network, node } = swarmFaults(seed);
    simulation.setFaults({
      disk: { ...disk, maxStallMs: Math.min(disk.maxStallMs, 1_000) },
      network: { ...network, partitionEveryMs: 0, maxSpikeMs: Math.min(network.maxSpikeMs, 500) },
      node: { ...node, pauseEveryMs: 0 },
    });
    const count = (kind: string): void =>
      void this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    const storms = [this.#eu, this.#us].map(({ host, machines }) => {
      const options = { nodes: machines.length, stormMs: STORM_MS, kinds, lastsMsMax: 3_000 };
      const schedule = drawSchedule(random, options).filter(() => random.below(2) === 0);
      return host.unleash(schedule, ({ kind }) => count(kind));
    });
    const breakLink = async (): Promise<void> => {
      for (let left = random.below(5); left > 0; left--) {
        await simulation.sleep(random.below(STORM_MS / 4));
        const [near, far] = [this.#eu, this.#us].map(
          ({ machines }) => machines[random.below(machines.length)],
        );
        const fault = random.below(2) === 0 ? "reset" : "blackHole";
        simulation.network[fault](near ?? "", far ?? "");
        count(`link ${fault}`);
      }
    };
    const calm = Promise.all([...storms, breakLink(), simulation.sleep(STORM_MS)]).then(() =>
      simulation.setFaults({}),
    );
    await Promise.all([calm, simulation.sleep(random.below(STORM_MS / 2)).then(work)]);
  }

  /** Moves the group to the source's ends, and returns them. */
  async #commitEnds(): Promise<number[]> {
    const { admin } = this.#eu;
    const ends = (await admin.listOffsets(TOPIC, "latest")).map(({ offset }) => offset ?? 0);
    const offsets = ends.map((offset, partition) => ({ topic: TOPIC, partition, offset }));
    await admin.alterGroupOffsets(GROUP, offsets);
    return ends;
  }

  async #stop(writers: Writers): Promise<void> {
    await writers.stop();
    this.acknowledged += writers.acknowledged.length;
  }

  #areReplicasEqual({ host }: Site): boolean {
    return Array.from({ length: PARTITIONS }, (_, at) => host.logs(TOPIC, at, () => true)).every(
      (logs) => logs.every((log) => Buffer.compare(log, logs[0] ?? log) === 0),
    );
  }
}

async function runSeed({ bug, log, seed }: SeedOptions): Promise<SeedResult> {
  await loadMirrors();
  const simulation = new Simulation({ seed, maxVirtualMs: 1_800_000, ...(log && { log }) });
  const ending = (["planned", "disaster", "disaster", "loss"] as const)[seed % 4];
  let world: World | undefined;
  const main = async (): Promise<void> => {
    const start = (name: string, nodes: number): Promise<Site> =>
      Site.start(simulation, name, {
        nodes,
        planted: mirrorBugs[bug ?? ""] ?? {},
        logger: log && brokerLog(name, log),
      });
    const size = (): number => (simulation.random.below(3) === 0 ? 1 : 3);
    const [eu, us] = [await start("eu", ending === "loss" ? 1 : size()), await start("us", size())];
    await eu.admin.createTopic(TOPIC, { partitions: PARTITIONS });
    await us.admin.mirrors.create(TOPIC, { from: eu.address });
    world = new World(simulation, eu, us);
    await (ending === "loss" ? world.loseRecords() : world.switchOver(ending === "planned"));
  };
  const problem = await simulation.run(main).then(
    () => undefined,
    (error: unknown) => `${ending}: ${error instanceof Error ? error.message : String(error)}`,
  );
  const { acknowledged = 0, counts = [], read = 0 } = world ?? {};
  return {
    seed,
    problem,
    counts: acknowledged >= 20,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map([...simulation.faultCounts, ...counts]),
    acknowledged,
    read,
  };
}

export const mirrorsSuite: Suite = {
  name: "mirrors",
  unit: "records",
  bugs: Object.keys(mirrorBugs),
  plantedSeedsMax: 40,
  rareBugs: {
    "promotes-without-draining": 4,
    "leaves-transactions-open": 9,
    "forgets-the-aborted-transactions": 9,
    "trusts-the-source": 3,
  },
  requiredFaults: [],
  faultsSeenWithin: 200,
  run: runSeed,
};

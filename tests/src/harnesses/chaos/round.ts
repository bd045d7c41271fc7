// One round: a new cluster, clients, a storm of faults drawn from the seed; then calm weather, in which everything must be answered, read
// and on every replica. A round that fails keeps its folder.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, type PartitionDescription } from "@millrace/client-admin";
import { type ServerRuntime, silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { Prng } from "@millrace/simulation";
import { SharedNumber } from "../../support/power-cut/shared-number.js";
import { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { type Anomaly, findAnomalies } from "../../support/rules/anomalies.js";
import { History } from "../../support/rules/history.js";
import { TrimmedTopic } from "../../support/rules/trimmed-topic.js";
import type { MachineNetwork } from "../rig/network.js";
import { createStore } from "../rig/object-store.js";
import { describeSchedule, type Fault } from "../sim/cluster/faults.js";
import { ReaderWitness } from "../sim/cluster/witness.js";
import { readAll, topic } from "../sim/workload.js";
import { Clients } from "./clients.js";
import { type Control, noControl } from "./controls.js";
import { Disk } from "./disk.js";
import { type ChaosKind, commit, rivalsOf } from "./faults.js";
import { Features } from "./features.js";
import { Machines } from "./machines.js";
import type { Plan } from "./plan.js";
import { holdTheSame } from "./replica-files.js";
import { realSurroundings } from "./surroundings.js";

export interface RoundOptions {
  readonly plan: Plan;
  readonly topicSettings: Omit<Control, "kinds">;
  readonly hasAllFeatures: boolean;
  /** The arguments that name the brokers' certificate; undefined without TLS. */
  readonly tlsArguments: readonly string[] | undefined;
  /** A folder that it makes. */
  readonly directory: string;
  readonly network: MachineNetwork;
  /** Path of the library that notes what is synced. */
  readonly shim: string;
  readonly say: (line: string) => void;
}

export interface RoundResult {
  readonly acknowledged: number;
  readonly read: number;
  /** How often each kind of fault was done. */
  readonly faults: ReadonlyMap<ChaosKind, number>;
  /** The figures of `--all-features`. */
  readonly features: ReadonlyMap<string, number>;
  readonly anomalies: readonly Anomaly[];
  /** What else is wrong, in words. */
  readonly problems: readonly string[];
}

const groupId = "billing";
const STORE = "store";
const MEMBERS = 2;
const MEMBER_LIVES_MS = 8_000;
/** To begin, and to heal, a round may take this long: also on a busy machine, and it ends by itself. */
const PHASE_TIMEOUT_MS = 300_000;
/** Nothing comes any more, and what came last is on every disk. */
const SETTLE_MS = 1_000;

/** Of the clients beside the faults; what they miss says nothing. */
const quietRuntime = (): ServerRuntime => createNodeRuntime({ logger: silentLogger });

export async function runRound(options: RoundOptions): Promise<RoundResult> {
  const { directory, network, plan, shim } = options;
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "schedule.txt"), `${describeSchedule(plan.schedule)}\n`);
  const places = network.places.slice(0, plan.machines);
  const hardware = places.map((_, index) => {
    const folder = join(directory, `broker-${index + 1}`);
    const disk = new Disk({
      directory: folder,
      shim: plan.isCuttable ? shim : undefined,
      canBeFull: plan.hasSmallDisks,
      random: Prng.fromSeed(plan.seed).fork(`disk ${index}`),
    });
    return {
      disk,
      clockErrorMs: new SharedNumber("POWER_CUT_CLOCK", `${folder}.clock`, shim),
      syncDelayMs: new SharedNumber("POWER_CUT_SYNC_DELAY", `${folder}.sync-delay`, shim),
    };
  });
  const end = new AbortController();
  const cluster = await ClusterProcesses.start({
    brokers: places.length,
    directory,
    places: places.map((place, index) => ({
      ...place,
      environment: () => ({
        ...hardware[index]?.disk.environment(),
        ...hardware[index]?.clockErrorMs.environment,
        ...hardware[index]?.syncDelayMs.environment,
      }),
    })),
    arguments: [
      ...(options.hasAllFeatures ? createStore(join(directory, STORE)) : []),
      ...(options.tlsArguments ?? []),
    ],
    usesTls: options.tlsArguments !== undefined,
    logDirectory: directory,
    // While two others are away none can start.
    startTimeoutMs: PHASE_TIMEOUT_MS,
    signal: end.signal,
  });
  const round = new Round(options, new Machines(cluster, hardware), cluster.urls);
  try {
    return await round.run();
  } finally {
    await round.end();
    end.abort();
    for (const { disk } of hardware) {
      disk.end();
    }
  }
}

class Round {
  readonly #options: RoundOptions;
  readonly #machines: Machines;
  readonly #clients: Clients;
  readonly #admin: Admin;
  readonly #features: Features | undefined;
  readonly #bootstrap: readonly string[];
  readonly #random: Prng;
  readonly #faults = new Map<ChaosKind, number>();
  readonly #running = new Set<ChaosKind>();
  readonly #problems: string[] = [];
  readonly #startedAtMs = performance.now();
  #trimmed: TrimmedTopic | undefined;
  #isStormy = true;
  #lateAtMs = performance.now() + PHASE_TIMEOUT_MS;

  constructor(options: RoundOptions, machines: Machines, bootstrap: readonly string[]) {
    const { partitions, seed } = options.plan;
    this.#options = options;
    this.#machines = machines;
    this.#bootstrap = bootstrap;
    this.#random = Prng.fromSeed(seed).fork("members");
    this.#clients = new Clients(options.directory, { bootstrap, partitions, seed });
    this.#admin = new Admin({ runtime: quietRuntime(), bootstrap, timeoutMs: PHASE_TIMEOUT_MS });
    this.#features = options.hasAllFeatures
      ? new Features(bootstrap, join(options.directory, STORE), this.#admin)
      : undefined;
  }

  async run(): Promise<RoundResult> {
    await this.#begin();
    await this.#storm();
    const history = await this.#calm();
    await this.#checkFeatures();
    const anomalies = findAnomalies(history.events);
    const { acknowledged, read } = history;
    const problems = [...this.#machines.problems, ...this.#problems];
    const features = this.#features?.counts ?? new Map<string, number>();
    return { acknowledged, read, faults: this.#faults, features, anomalies, problems };
  }

  async end(): Promise<void> {
    this.#clients.killAll();
    await this.#features?.close();
    await this.#trimmed?.stop();
    await this.#machines.killAll();
    await this.#admin.close();
    await this.#options.network.calm();
  }

  async #begin(): Promise<void> {
    const { plan, topicSettings } = this.#options;
    await this.#admin.createTopic(topic, {
      partitions: plan.partitions,
      replicationFactor: topicSettings.replicationFactor,
      // A busy machine may lose the first answer.
      ifNotExists: true,
      config: { ...topicSettings.config, "segment.bytes": 1_048_576 },
    });
    // A negative control loses records on purpose, and only the main topic shall show it.
    if (topicSettings === noControl) {
      this.#trimmed = await TrimmedTopic.start({
        surroundings: realSurroundings(Prng.fromSeed(plan.seed).fork("trimming")),
        runtime: quietRuntime(),
        bootstrap: this.#bootstrap,
        admin: this.#admin,
        replicationFactor: topicSettings.replicationFactor,
      });
    }
    await this.#features?.start(join(this.#options.directory, "standby"));
    this.#clients.start("producer", "a");
    this.#clients.start("producer", "b");
    this.#clients.start("follower", "follower");
    for (let member = 1; member <= MEMBERS; member++) {
      this.#clients.start("member", `member-${member}`);
    }
    await this.#within("every partition takes records", this.#takesRecords());
  }

  async #takesRecords(): Promise<void> {
    while ((await this.#ends()).some((end) => end === 0)) {
      await sleep(100);
    }
  }

  async #storm(): Promise<void> {
    const { schedule, stormMs } = this.#options.plan;
    const startedAtMs = performance.now();
    const churn = this.#comeAndGo();
    const deeds: Promise<void>[] = [];
    for (const fault of schedule) {
      await sleep(startedAtMs + fault.atMs - performance.now());
      deeds.push(this.#commit(fault));
    }
    await sleep(startedAtMs + stormMs - performance.now());
    this.#isStormy = false;
    this.#lateAtMs = performance.now() + PHASE_TIMEOUT_MS;
    await this.#within("every fault is over", Promise.all([churn, ...deeds]));
  }

  async #commit(fault: Fault<ChaosKind>): Promise<void> {
    const { network } = this.#options;
    const { kind, node, forMs } = fault;
    const isRepeated = rivalsOf(kind).some((rival) => this.#running.has(rival));
    const hasHappened = this.#faults.has(kind);
    if (isRepeated || (hasHappened && !this.#machines.isUp(node))) {
      return;
    }
    this.#running.add(kind);
    this.#faults.set(kind, (this.#faults.get(kind) ?? 0) + 1);
    // The first of its kind does not go by because the machine is down.
    await this.#machines.up(node);
    this.#say(`${kind}, broker ${node}, ${(forMs / 1_000).toFixed(1)} s`);
    try {
      const say = (line: string): void => this.#say(line);
      await commit(kind, { ...fault, network, admin: this.#admin, machines: this.#machines, say });
    } catch (error) {
      this.#problems.push(`${kind}, broker ${node}: ${String(error)}`);
    }
    this.#running.delete(kind);
  }

  /** Members of the group are killed, and others take their places. */
  async #comeAndGo(): Promise<void> {
    for (let next = MEMBERS + 1; ;) {
      await sleep(this.#random.float() * 2 * MEMBER_LIVES_MS);
      if (!this.#isStormy) {
        return;
      }
      if (this.#clients.kill(`member-${next - MEMBERS}`)) {
        this.#clients.start("member", `member-${next}`);
        next++;
      }
    }
  }

  async #calm(): Promise<History> {
    const healedAtMs = performance.now();
    const clients = this.#clients;
    const history = new History();
    const complete = (readers: readonly string[]): void =>
      history.add({ kind: "complete", readers });
    await this.#options.network.calm();
    await this.#within("all brokers run", this.#machines.settle());
    await this.#within("every record is answered", this.#finish("producer"));
    if (this.#features !== undefined) {
      await this.#within("every feature's request is answered", this.#features.stop());
    }
    const ends = await this.#ends();
    await this.#within("the follower has everything", this.#finish("follower", ends));
    await this.#within("the group has everything", this.#groupAt(ends));
    await this.#within("the members leave", this.#finish("member"));
    await this.#within("all replicas are in sync", this.#inSync());
    await this.#within("the trimmed topic takes a new replica", this.#checkTrimmed());
    for (const event of clients.history()) {
      history.add(event);
    }
    await readAll({
      simulation: realSurroundings(this.#random),
      runtime: quietRuntime(),
      bootstrap: this.#bootstrap,
      ledger: new ReaderWitness(history, "last reader"),
      ends,
    });
    complete(["last reader"]);
    complete(clients.names("follower"));
    complete(clients.names("member"));
    this.#say(`healed after ${((performance.now() - healedAtMs) / 1_000).toFixed(1)} s`);
    return history;
  }

  async #checkFeatures(): Promise<void> {
    if (this.#features === undefined) {
      return;
    }
    // A broker whose clock is hours behind rightly holds its delayed records back.
    for (const node of this.#machines.numbers) {
      this.#machines.hardware(node).clockErrorMs.value = 0;
    }
    await this.#within("every feature keeps its promise", this.#features.check());
    const restored = join(this.#options.directory, "restored");
    await this.#within("a restore has every record", this.#features.checkRestore(restored));
  }

  async #checkTrimmed(): Promise<void> {
    const problem = await this.#trimmed?.check();
    if (problem !== undefined) {
      throw new Error(problem);
    }
  }

  async #finish(role: "producer" | "follower" | "member", ends?: readonly number[]): Promise<void> {
    this.#problems.push(...(await this.#clients.finish(role, ends)));
  }

  /** What does not come in time is a problem; the round goes on without it. */
  async #within(what: string, happens: Promise<unknown>): Promise<void> {
    const late = new AbortController();
    const leftMs = Math.max(1_000, this.#lateAtMs - performance.now());
    const problem = await Promise.race([
      happens.then(
        () => undefined,
        (error: unknown) => String(error),
      ),
      sleep(leftMs, "not in time", { signal: late.signal }).catch(() => undefined),
    ]);
    if (problem === undefined) {
      this.#say(what);
    } else {
      this.#problems.push(`expected that ${what}: ${problem}`);
    }
    late.abort();
  }

  async #ends(): Promise<number[]> {
    return (await this.#admin.listOffsets(topic, "latest")).map(({ offset }) => offset ?? 0);
  }

  async #groupAt(ends: readonly number[]): Promise<void> {
    for (;;) {
      const offsets = await this.#admin.listGroupOffsets(groupId);
      const reached = new Map(offsets.map(({ partition, offset }) => [partition, offset]));
      if (ends.every((end, partition) => (reached.get(partition) ?? 0) >= end)) {
        return;
      }
      await sleep(100);
    }
  }

  async #inSync(): Promise<void> {
    const describe = async (): Promise<readonly PartitionDescription[]> =>
      (await this.#admin.describeTopic(topic)).partitions;
    let partitions = await describe();
    while (partitions.some(({ isr, replicas }) => isr.length < replicas.length)) {
      await sleep(100);
      partitions = await describe();
    }
    await sleep(SETTLE_MS);
    for (const { partition, replicas } of partitions) {
      const folders = replicas
        .map((nodeId) => this.#machines.numberOf(nodeId))
        .filter((node) => !this.#hasHiddenDamage(node))
        .map((node) => join(this.#options.directory, `broker-${node}`, `${topic}-${partition}`));
      if (!holdTheSame(folders)) {
        this.#problems.push(`the replicas of partition ${partition} differ`);
      }
    }
  }

  /** Damage may be there that nobody has come across yet. */
  #hasHiddenDamage(machine: number): boolean {
    const { schedule } = this.#options.plan;
    return schedule.some(({ kind, node }) => kind === "damaged log" && node === machine);
  }

  #say(line: string): void {
    const seconds = (performance.now() - this.#startedAtMs) / 1_000;
    this.#options.say(`${seconds.toFixed(1).padStart(7)} s  ${line}`);
  }
}

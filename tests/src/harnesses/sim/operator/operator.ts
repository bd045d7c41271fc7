// An operator who forgets and mistypes flags, starts on a wrong directory, interrupts and repeats
// commands, runs two at once, and does literally what the output advises. This operator never passes
// `--yes`, so no warning excuses a loss. Only the commands' output says what the cluster's state is.

import { silentLogger } from "@millrace/runtime";
import type { Simulation } from "@millrace/simulation";
import { SimObjectStore } from "@millrace/simulation";
import { type Flags, Machine } from "./machines.js";
import type { Output, Shell, Target } from "./shell.js";
import { Shop } from "./shop.js";

const MACHINES = 6;
const DEEDS = 5;
/** A command that waits is interrupted after this time. */
const COMMAND_MS_MAX = 180_000;
const HEALING_MS_MAX = 600_000;

const quick: Flags = { "log.retention.check.interval.ms": "5000" };
const rightFlags: Flags = { "log.retention.ms": "-1", "remote.storage.url": "s3://bucket/shop" };

export class Operator {
  /** The deeds so far, with the commands and the first line of their output. */
  readonly history: string[] = [];
  readonly counts = new Map<string, number>();
  readonly shop: Shop;
  readonly #simulation: Simulation;
  readonly #shells: readonly [Shell, Shell];
  readonly #target: Pick<Target, "runtime">;
  /** The machines that belong to the cluster, running or not. */
  readonly #members: Machine[];
  readonly #spares: Machine[];
  /** The removed brokers that still have their disks. */
  readonly #removed: Machine[] = [];
  #wrongDirectories = 0;

  constructor(simulation: Simulation, shells: readonly [Shell, Shell]) {
    const store = new SimObjectStore(simulation.node("bucket").runtime());
    this.#simulation = simulation;
    this.#shells = shells;
    this.#target = { runtime: { ...simulation.node("desk").runtime(), logger: silentLogger } };
    this.#spares = Array.from(
      { length: MACHINES },
      (_, at) => new Machine(simulation, `broker-${at}`, store),
    );
    this.shop = new Shop(
      simulation,
      this.#spares.map(({ url }) => url),
    );
    this.#members = this.#spares.splice(0, 2 + simulation.random.below(2));
  }

  /** @throws Error the broken rule */
  async work(): Promise<void> {
    const { random } = this.#simulation;
    await Promise.all(this.#members.map((machine) => this.#start(machine, rightFlags)));
    await this.#untilHealthy();
    await this.#run("config set balancer.settle.ms=5000 replica.move.bytes.per.second=4000");
    await this.shop.open(1 + random.below(this.#members.length));
    const deeds = Object.entries(this.#deeds);
    for (let count = 0; count < DEEDS; count++) {
      const [name, deed] = deeds[random.below(deeds.length)] as (typeof deeds)[number];
      this.history.push(`# ${name}`);
      this.#count(name);
      await deed();
      await this.#simulation.sleep(1_000 + random.below(30_000));
      await this.#holdHealthToItsWord();
    }
    await this.#cleanUp();
  }

  readonly #deeds: Readonly<Record<string, () => Promise<void>>> = {
    "joins with forgotten flags": () => this.#join(this.#carelessFlags()),
    "restarts with forgotten flags": () => this.#restart(this.#anyMember(), this.#carelessFlags()),
    "restarts with a mistyped value": async () => {
      // The explicit value of a cluster's only broker takes effect, as the operator has asked.
      if (this.#members.filter(({ isServing }) => isServing).length > 1) {
        const machine = this.#anyMember();
        await this.#restart(machine, { ...rightFlags, "log.retention.ms": "1" });
        await this.#simulation.sleep(20_000);
        await this.#restart(machine, rightFlags);
      }
    },
    "starts on an empty directory": async () => {
      const machine = this.#anyMember();
      // The first broker of its own list would found a new cluster.
      if (this.#members.length > 1) {
        await machine.stop();
        const directory = `/typo-${this.#wrongDirectories++}`;
        await this.#start(machine, rightFlags, directory);
        await this.#simulation.sleep(1_000 + this.#simulation.random.below(20_000));
        await this.#restart(machine, rightFlags);
        await this.#rescueReplicas(machine, directory);
      }
    },
    "retires a broker": () => this.#retire(this.#anyMember(), this.#shells[0]),
    "replaces a broker": async () => {
      const machine = this.#anyMember();
      await this.#join(rightFlags);
      await this.#retire(machine, this.#shells[0]);
    },
    "retires two brokers at once": async () => {
      const first = this.#anyMember();
      const second = this.#members.find((machine) => machine !== first) ?? first;
      await Promise.all([
        this.#retire(first, this.#shells[0]),
        this.#retire(second, this.#shells[1]),
      ]);
    },
    "switches a removed broker on": async () => {
      const machine = this.#removed.pop();
      if (machine !== undefined) {
        await this.#join(rightFlags);
        await this.#simulation.sleep(20_000);
        await this.#start(machine, rightFlags);
        await this.#restart(this.#members.at(-1) as Machine, rightFlags);
        this.#members.push(machine);
      }
    },
    "follows the advice of health": async () => {
      const { text } = await this.#run("cluster health --brokers-only");
      for (const [, command = ""] of text.matchAll(/\(millrace ([^)]+)\)/g)) {
        await this.#run(command);
      }
    },
  };

  async #join(flags: Flags): Promise<void> {
    const machine = this.#spares.shift();
    if (machine !== undefined) {
      await this.#start(machine, flags);
      this.#members.push(machine);
    }
  }

  /** Follows the advice of health, if a single replica has moved to the wrong directory. */
  async #rescueReplicas(machine: Machine, directory: string): Promise<void> {
    const { text } = await this.#run("cluster health --brokers-only");
    if (text.includes(`start broker ${machine.nodeId} on its former data directory`)) {
      this.#count("rescues replicas from a wrong directory");
      await machine.stop();
      await this.#start(machine, rightFlags, directory);
      await this.#run(`brokers drain ${machine.nodeId} --wait`);
      await this.#restart(machine, rightFlags);
      await this.#run(`brokers drain ${machine.nodeId} --cancel`);
    }
  }

  /** Drains a broker, interrupts that, repeats it, and does what the command then says. */
  async #retire(machine: Machine, shell: Shell): Promise<void> {
    const { random } = this.#simulation;
    const drain = `brokers drain ${machine.nodeId}`;
    await this.#run(`${drain} --wait`, shell, 100 + random.below(5_000));
    const { isSuccess, text } = await this.#run(`${drain} --wait`, shell);
    if (!isSuccess || !text.includes("stop it")) {
      await this.#run(`${drain} --cancel`, shell);
      return;
    }
    if (this.#members.includes(machine)) {
      this.#members.splice(this.#members.indexOf(machine), 1);
      await machine.stop();
      const keepsDisk = random.below(2) === 0;
      if (!keepsDisk) {
        machine.disk.wipe();
      }
      await this.#until(
        `broker ${machine.nodeId} cannot be removed`,
        `brokers remove ${machine.nodeId}`,
        shell,
      );
      this.#count("has removed a broker");
      (keepsDisk ? this.#removed : this.#spares).push(machine);
    }
  }

  /** "Healthy" means that every record can be read, and every topic written. */
  async #holdHealthToItsWord(): Promise<void> {
    const isHealthy = async (): Promise<boolean> =>
      (await this.#run("cluster health --brokers-only")).isSuccess;
    if (await isHealthy()) {
      try {
        await Promise.all([this.shop.readEverything(), this.shop.writeEverywhere()]);
      } catch (error) {
        // Health may have turned meanwhile.
        if (await isHealthy()) {
          throw new Error(`health says "healthy", but ${(error as Error).message}`);
        }
      }
    }
  }

  /** Starts every broker as it should be. No acknowledged record may be lost by then. */
  async #cleanUp(): Promise<void> {
    this.history.push("# restarts all brokers with the right flags");
    this.shop.stopWriting();
    for (const machine of this.#members) {
      await this.#restart(machine, rightFlags);
    }
    await this.#untilHealthy();
    await this.shop.readEverything();
  }

  #untilHealthy(): Promise<void> {
    return this.#until("the cluster does not heal", "cluster health --brokers-only");
  }

  /** Repeats a command until it succeeds. */
  async #until(problem: string, command: string, shell?: Shell): Promise<void> {
    const endMs = this.#simulation.nowMs + HEALING_MS_MAX;
    for (let pauseMs = 1_000; ; pauseMs *= 2) {
      const { isSuccess, text } = await this.#run(command, shell);
      if (isSuccess) {
        return;
      }
      if (this.#simulation.nowMs > endMs) {
        throw new Error(`${problem}: ${text.trim()}`);
      }
      await this.#simulation.sleep(Math.min(pauseMs, 60_000));
    }
  }

  async #run(
    command: string,
    shell = this.#shells[0],
    timeoutMs = COMMAND_MS_MAX,
  ): Promise<Output> {
    const serving = this.#members.filter(({ isServing }) => isServing);
    const bootstrap = (serving.length > 0 ? serving : this.#members)
      .map(({ url }) => url)
      .join(",");
    const running = shell.run(command, { ...this.#target, bootstrap });
    if ((await Promise.race([running, this.#simulation.sleep(timeoutMs)])) === undefined) {
      shell.interrupt();
    }
    const output = await running;
    this.history.push(
      `${Math.round(this.#simulation.nowMs / 1_000)} s: ${command}: ${output.text.split("\n")[0]}`,
    );
    return output;
  }

  #count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  #anyMember(): Machine {
    return this.#members[this.#simulation.random.below(this.#members.length)] as Machine;
  }

  #carelessFlags(): Flags {
    const { random } = this.#simulation;
    return Object.fromEntries(Object.entries(rightFlags).filter(() => random.below(5) < 2));
  }

  async #restart(machine: Machine, flags: Flags): Promise<void> {
    await machine.stop();
    await this.#start(machine, flags);
  }

  async #start(machine: Machine, flags: Flags, directory?: string): Promise<void> {
    await machine.start(
      { ...quick, ...flags },
      this.#members.map(({ url }) => url),
      directory === undefined ? {} : { dataDirectory: directory },
    );
    const place = directory === undefined ? "" : ` on ${directory}`;
    const outcome = machine.isServing ? `broker ${machine.nodeId}` : "not serving";
    this.history.push(`start ${machine.url}${place} with ${JSON.stringify(flags)}: ${outcome}`);
  }
}

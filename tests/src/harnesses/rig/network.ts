// A network of machines inside one kernel: each has a namespace with an address, all hang on one bridge, and so does the caller. A
// cut is silent, as a pulled cable is: packets go to a hardware address that nobody has.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { BrokerHost } from "../../support/process/cluster-processes.js";

const execute = promisify(execFile);
const NOBODY = "02:00:00:00:00:01";
/** A gateway that does not exist, and the routing table that leads there. */
const DEAD_END = "10.77.0.253";
const DEAD_END_TABLE = 100;

/** 0 is the caller, with all clients; the machines count from 1. */
export type Machine = number;

export const addressOf = (machine: Machine): string => `10.77.0.${machine === 0 ? 254 : machine}`;
const nameOf = (machine: Machine): string => `machine-${machine}`;

/** `ip` on a machine. */
const on = (machine: Machine): string[] => (machine === 0 ? [] : ["-n", nameOf(machine)]);
const deviceOf = (machine: Machine): string => (machine === 0 ? "bridge" : "eth0");

export class MachineNetwork {
  readonly #machines: readonly Machine[];

  private constructor(count: number) {
    this.#machines = Array.from({ length: count }, (_, index) => index + 1);
  }

  static async create(count: number): Promise<MachineNetwork> {
    const network = new MachineNetwork(count);
    // Where `ip` keeps the names of namespaces.
    await execute("mount", ["-t", "tmpfs", "run", "/run"]);
    await ip("link set lo up");
    await ip("link add bridge type bridge");
    await ip(`address add ${addressOf(0)}/24 dev bridge`);
    await ip("link set bridge up");
    for (const machine of network.#machines) {
      const name = nameOf(machine);
      await ip(`netns add ${name}`);
      await ip(`link add port-${machine} type veth peer name eth0 netns ${name}`);
      await ip(`link set port-${machine} master bridge up`);
      await ip(`-n ${name} address add ${addressOf(machine)}/24 dev eth0`);
      await ip(`-n ${name} link set lo up`);
      await ip(`-n ${name} link set eth0 up`);
    }
    return network;
  }

  get places(): readonly BrokerHost[] {
    return this.#machines.map((machine) => ({
      address: addressOf(machine),
      through: ["nsenter", `--net=/run/netns/${nameOf(machine)}`],
    }));
  }

  /** All others, the caller among them. */
  othersOf(machine: Machine): readonly Machine[] {
    return [0, ...this.#machines].filter((other) => other !== machine);
  }

  /** What `from` sends to `to` gets lost. */
  async cutOneWay(from: Machine, to: Machine): Promise<void> {
    const neighbour = `${addressOf(to)} lladdr ${NOBODY} nud permanent dev ${deviceOf(from)}`;
    await ip([...on(from), ...`neighbour replace ${neighbour}`.split(" ")]);
  }

  async cut(one: Machine, other: Machine): Promise<void> {
    await Promise.all([this.cutOneWay(one, other), this.cutOneWay(other, one)]);
  }

  async heal(one: Machine, other: Machine): Promise<void> {
    await Promise.all([this.#healOneWay(one, other), this.#healOneWay(other, one)]);
  }

  /**
   * Drops every packet for one port of the machine, as a firewall does. The other machines route
   * those packets to a gateway that does not exist. Resolves to the function that opens the port.
   */
  async closePort(machine: Machine, port: number): Promise<() => Promise<void>> {
    const rule = `to ${addressOf(machine)} ipproto tcp dport ${port} lookup ${DEAD_END_TABLE}`;
    const onAll = async (commandOf: (device: string) => string): Promise<void> => {
      const commands = this.othersOf(machine).map((other) => [
        ...on(other),
        ...commandOf(deviceOf(other)).split(" "),
      ]);
      await Promise.all(commands.map(ip));
    };
    await onAll((dev) => `neighbour replace ${DEAD_END} lladdr ${NOBODY} nud permanent dev ${dev}`);
    await onAll(
      (dev) => `route replace default via ${DEAD_END} dev ${dev} table ${DEAD_END_TABLE}`,
    );
    await onAll(() => `rule add ${rule}`);
    return () => onAll(() => `rule del ${rule}`);
  }

  /** Both ends of each connection between the two are told that it is over, in the middle of whatever they say. */
  async reset(machine: Machine, other: Machine): Promise<void> {
    await execute("ss", ["-N", nameOf(machine), "-K", "-t", "dst", addressOf(other)]);
  }

  /** What the machine sends waits in a queue that lets this much through, in kbit/s; what waits for 2 s is dropped. */
  async throttle(machine: Machine, kilobits: number): Promise<void> {
    const queue = `qdisc replace dev eth0 root tbf rate ${kilobits}kbit burst 8kb latency 2s`;
    await execute("tc", [...on(machine), ...queue.split(" ")]);
  }

  async unthrottle(machine: Machine): Promise<void> {
    // Fails when somebody did so before.
    await execute("tc", [...on(machine), "qdisc", "del", "dev", "eth0", "root"]).catch(() => {});
  }

  /** Nothing is cut or slow any more. */
  async calm(): Promise<void> {
    for (const machine of this.#machines) {
      await this.unthrottle(machine);
      await Promise.all(this.othersOf(machine).map((other) => this.heal(machine, other)));
    }
  }

  async #healOneWay(from: Machine, to: Machine): Promise<void> {
    const neighbour = `neighbour del ${addressOf(to)} dev ${deviceOf(from)}`;
    // Fails when nothing was cut.
    await ip([...on(from), ...neighbour.split(" ")]).catch(() => {});
  }
}

async function ip(command: string | readonly string[]): Promise<void> {
  await execute("ip", typeof command === "string" ? command.split(" ") : [...command]);
}

// What each kind of fault does to the machines of a cluster.

import type { DiskSnapshot, SimNode, Simulation } from "@millrace/simulation";
import type { BrokerHost } from "../broker-host.js";
import type { FaultKind } from "./faults.js";

/** A broker and its machine. */
export interface Member {
  readonly machine: SimNode;
  readonly host: BrokerHost;
}

/** One fault on its way. */
export interface Deed extends Member {
  readonly simulation: Simulation;
  readonly all: readonly Member[];
  /** A second machine, where one takes part. */
  readonly other: SimNode;
  readonly forMs: number;
  /** Of the machine's disk when the storm began. */
  readonly image: DiskSnapshot;
}

export const CAPACITY_BYTES = 2 ** 40;
const RESTART_EVERY_MS = 1_000;

export const deeds: Readonly<Record<FaultKind, (deed: Deed) => void>> = {
  kill: ({ host, forMs }) => host.crash({}, forMs),
  "controlled shutdown": ({ host, forMs }) => host.stop(forMs),
  "power loss": ({ host, forMs }) => host.crash({ powerLoss: true }, forMs),
  "silent power loss": ({ host, forMs }) => host.crash({ powerLoss: true, isSilent: true }, forMs),
  "power loss of all": ({ all, forMs }) => {
    for (const { host } of all) {
      host.crash({ powerLoss: true }, forMs);
    }
  },
  "restart of all, one by one": ({ all, simulation }) => {
    for (const [index, { host }] of all.entries()) {
      after(simulation, index * RESTART_EVERY_MS, () => host.stop(0));
    }
  },
  freeze: ({ machine, forMs }) => machine.pause(forMs),
  isolation: ({ simulation, machine, forMs }) => {
    simulation.network.isolate(machine);
    after(simulation, forMs, () => simulation.network.heal());
  },
  "cut off from nodes": (deed) =>
    separate(
      deed,
      othersOf(deed).map((one) => [deed.machine, one]),
    ),
  "one-way cut": ({ simulation, machine, other, forMs }) => {
    simulation.network.partition(machine, other, { oneWay: true });
    after(simulation, forMs, () => simulation.network.heal(machine, other));
  },
  bridge: (deed) => separate(deed, acrossHalves(othersOf(deed))),
  reset: ({ simulation, machine, other }) => simulation.network.reset(machine, other),
  "full disk": ({ simulation, machine, forMs }) => {
    machine.disk.setCapacity(machine.disk.usedBytes);
    after(simulation, forMs, () => machine.disk.setCapacity(CAPACITY_BYTES));
  },
  "slow disk": ({ machine, forMs }) => machine.disk.stallNext(forMs),
  "clock jump": ({ machine, other, forMs }) =>
    machine.jumpClock(forMs * (machine.name < other.name ? -1_000 : 1_000)),
  "wiped disk": ({ machine, host, forMs }) => host.crash({}, forMs, () => machine.disk.wipe()),
  // As when a virtual machine goes back to a snapshot: nobody hears that it is gone, and mostly it is back before it is missed.
  "old disk": ({ machine, host, forMs, image }) =>
    host.crash({ powerLoss: true, isSilent: true }, forMs / 10, () => machine.disk.restore(image)),
  "damaged log": (deed) => deed.host.crash({}, deed.forMs, () => damage(deed)),
};

function after(simulation: Simulation, delayMs: number, act: () => void): void {
  void simulation.sleep(delayMs).then(act);
}

function othersOf({ all, machine }: Deed): SimNode[] {
  return all.map((one) => one.machine).filter((one) => one !== machine);
}

function acrossHalves(machines: readonly SimNode[]): [SimNode, SimNode][] {
  const even = machines.filter((_, index) => index % 2 === 0);
  const odd = machines.filter((_, index) => index % 2 === 1);
  return even.flatMap((one) => odd.map((other): [SimNode, SimNode] => [one, other]));
}

function separate(
  { simulation, forMs }: Deed,
  pairs: readonly (readonly [SimNode, SimNode])[],
): void {
  for (const [one, other] of pairs) {
    simulation.network.partition(one, other);
  }
  after(simulation, forMs, () => {
    for (const [one, other] of pairs) {
      simulation.network.heal(one, other);
    }
  });
}

/** One bit of a log of records. */
function damage({ simulation, machine: { disk } }: Deed): void {
  const isLog = (path: string): boolean => path.endsWith(".log") && !path.includes("/__");
  const segments = disk.paths().filter((path) => isLog(path) && disk.peek(path).length > 0);
  const path = segments[simulation.random.below(Math.max(1, segments.length))];
  if (path !== undefined) {
    disk.flipBit(path, simulation.random.below(disk.peek(path).length * 8));
  }
}

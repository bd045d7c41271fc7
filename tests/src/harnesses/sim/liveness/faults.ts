// The lasting faults of one broker. Each stays until the seed ends it, so an outage cannot pass
// unnoticed by ending together with its cause.

import type { Cluster, Member } from "./cluster.js";
import { type FileFault, fileFaults } from "./faulty-files.js";

export interface Victim {
  readonly cluster: Cluster;
  readonly victim: Member;
  /** The other end of a link. */
  readonly peer: Member;
}

/** Begins a fault, and returns the function that ends it. */
type Inflict = (scene: Victim) => () => void;

const SLOW_SYNC_MS = 1_000;
const LOW_SPACE_BYTES = 2 ** 20;
const LOW_SPACE_MS = 6_000;
const RESTART_MS = 1_000;
/** Longer than the seed watches the fault. */
const DNS_CACHE_MS = 120_000;

const hangingDisk: Inflict = ({ victim: { machine } }) => {
  machine.disk.hang();
  return () => machine.disk.resume();
};

const closedPort: Inflict = ({ cluster: { simulation }, victim: { machine } }) => {
  simulation.network.closePort(machine);
  return () => simulation.network.openPort(machine);
};

const cut =
  (peersOf: (scene: Victim) => readonly Member[], options: { oneWay?: boolean } = {}): Inflict =>
  (scene) => {
    const { network } = scene.cluster.simulation;
    for (const { machine } of peersOf(scene)) {
      network.partition(machine, scene.victim.machine, options);
    }
    return () => network.heal();
  };

const allOthers = ({ cluster, victim }: Victim): readonly Member[] =>
  cluster.members.filter((member) => member !== victim);

/** An intermittent fault is there for this long, and then away for as long. */
export const HALF_CYCLE_MS = 6_000;

const comingAndGoing =
  (inflict: Inflict): Inflict =>
  (scene) => {
    const { simulation } = scene.cluster;
    let end = inflict(scene);
    let isOver = false;
    const alternate = async (): Promise<void> => {
      for (let isThere = true; !isOver; isThere = !isThere) {
        await simulation.sleep(HALF_CYCLE_MS);
        end();
        end = isThere || isOver ? () => {} : inflict(scene);
      }
    };
    void alternate();
    return () => {
      isOver = true;
      end();
    };
  };

/** Most disks fill up slowly, so that the broker sees it coming, and stops deferring its writes. */
async function runLowOnSpace({
  cluster: { simulation },
  victim: { machine },
}: Victim): Promise<void> {
  if (simulation.random.below(4) > 0) {
    machine.disk.setCapacity(machine.disk.usedBytes + LOW_SPACE_BYTES);
    await simulation.sleep(LOW_SPACE_MS);
  }
}

/** Another program takes the space that the broker frees: at once, or within a second. */
const fullDisk: Inflict = ({ cluster: { simulation }, victim: { machine } }) => {
  const isTakenAtOnce = simulation.random.below(2) === 0;
  let isOver = false;
  const keepFull = async (): Promise<void> => {
    while (!isOver) {
      machine.disk.setCapacity(isTakenAtOnce ? 0 : machine.disk.usedBytes);
      await simulation.sleep(1_000);
    }
  };
  void keepFull();
  return () => {
    isOver = true;
    machine.disk.setCapacity(2 ** 40);
  };
};

const slowDisk: Inflict = ({ victim: { machine } }) => {
  machine.disk.delaySyncs(SLOW_SYNC_MS);
  return () => machine.disk.delaySyncs(0);
};

const newAddress: Inflict = ({ cluster: { simulation }, victim: { host, machine } }) => {
  host.crash({}, RESTART_MS);
  simulation.network.changeAddress(machine, { cachedMs: DNS_CACHE_MS });
  return () => simulation.network.heal();
};

export interface LastingFault {
  readonly name: string;
  readonly prepare?: (scene: Victim) => Promise<void>;
  readonly inflict: Inflict;
  /** It only delays a start, so the broker is sound afterwards. */
  readonly endsWithStart?: boolean;
  /**
   * - `operation`: it shows only when the broker uses one kind of file operation.
   * - `link`: either end of the link may be blamed.
   * - `isolation`: the broker cannot tell it from the death of all others.
   */
  readonly kind?: "operation" | "link" | "isolation" | "intermittent";
}

/** The faults of a whole disk or port, and each cut: from one broker or all, in one direction or both. */
export const machineFaults: readonly LastingFault[] = [
  { name: "hanging disk", inflict: hangingDisk },
  { name: "slow disk", inflict: slowDisk },
  { name: "closed port", inflict: closedPort },
  { name: "full disk", prepare: runLowOnSpace, inflict: fullDisk },
  ...[false, true].flatMap((oneWay): LastingFault[] => {
    const name = oneWay ? "one-way cut" : "cut";
    return [
      { name: `${name} from all brokers`, kind: "isolation", inflict: cut(allOthers, { oneWay }) },
      {
        name: `${name} from one broker`,
        kind: "link",
        inflict: cut(({ peer }) => [peer], { oneWay }),
      },
    ];
  }),
  { name: "new address behind a cache", inflict: newAddress },
  {
    name: "disk that hangs again and again",
    kind: "intermittent",
    inflict: comingAndGoing(hangingDisk),
  },
  {
    name: "port that closes again and again",
    kind: "intermittent",
    inflict: comingAndGoing(closedPort),
  },
];

const DELAYS_MS = [800, 2_000, 12_000];

const operationFault = (fault: FileFault): LastingFault => ({
  name: `${fault.operation}: ${fault.effect}`,
  kind: "operation",
  endsWithStart: fault.operation === "lockDirectory" && fault.effect === "delay",
  inflict: ({ cluster: { simulation }, victim }) =>
    victim.files.inflict({
      ...fault,
      delayMs: DELAYS_MS[simulation.random.below(DELAYS_MS.length)] ?? 0,
    }),
});

/** Every third seed has a fault of the machine. Consecutive seeds go through all faults. */
export function faultOfSeed(seed: number): LastingFault {
  const third = Math.floor(seed / 3);
  return seed % 3 === 0
    ? (machineFaults[third % machineFaults.length] as LastingFault)
    : operationFault(fileFaults[(seed - third - 1) % fileFaults.length] as FileFault);
}

// npm run verify -- pauses
//
// Three brokers as processes, each with a network of its own. One of them gets a fault that stays.
// The harness prints the longest time without progress for each kind of user. Every case has a new
// cluster. The exit code is 1 if a user of Millrace waits for more than 10 seconds.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { commandOptions } from "../../support/command/options.js";
import { buildShim, powerCutProblem } from "../../support/power-cut/real-disk.js";
import { SharedNumber } from "../../support/power-cut/shared-number.js";
import { HANGING_SYNC_MS, SLOW_SYNC_MS } from "../chaos/faults.js";
import { java } from "../kafka-matrix/install.js";
import { KAFKA_VERSION } from "../kafka-oracle/apache-kafka.js";
import { runIsolated } from "../rig/namespaces.js";
import { type Machine, MachineNetwork } from "../rig/network.js";
import { PAUSE_MS_MAX, Progress } from "../sim/liveness/progress.js";
import { type RunningCluster, startKafka, startMillrace } from "./clusters.js";
import { startJavaUsers } from "./users.js";

interface Scene {
  readonly cluster: RunningCluster;
  readonly network: MachineNetwork;
  readonly victim: Machine;
  /** A broker that is neither the victim nor the controller. */
  readonly peer: Machine;
  readonly delaySyncs: (delayMs: number) => void;
  /** Takes the function that ends a fault of the network. */
  readonly afterwards: (end: () => Promise<void>) => void;
}

const MACHINES = [1, 2, 3];
const START_MS_MAX = 180_000;
const WARM_UP_MS = 3_000;

async function closePorts({ afterwards, cluster, network, victim }: Scene): Promise<void> {
  for (const port of cluster.portsOf(victim)) {
    afterwards(await network.closePort(victim, port));
  }
}

const faults: Readonly<Record<string, (scene: Scene) => unknown>> = {
  "hanging disk": ({ delaySyncs }) => delaySyncs(HANGING_SYNC_MS),
  "slow disk": ({ delaySyncs }) => delaySyncs(SLOW_SYNC_MS),
  "closed port": closePorts,
  "cut off from brokers": ({ network, victim }) =>
    Promise.all(MACHINES.filter((it) => it !== victim).map((other) => network.cut(victim, other))),
  "broken link": ({ network, peer, victim }) => network.cut(victim, peer),
  // As in a rolling update behind a DNS cache: the broker returns, but packets for it get lost.
  // The old process keeps its address until it ends. An earlier loss would hide the end of its
  // connections, as a power cut does, and Java's client would wait for its request timeout.
  "stale address": (scene) => scene.cluster.restart(scene.victim, () => closePorts(scene)),
};

const about = "One of three brokers gets a fault that stays: how long does each kind of user wait?";
const values = commandOptions("pauses", about, {
  only: { kind: "list", of: Object.keys(faults), help: "some kinds of faults alone" },
  victim: {
    kind: "list",
    of: ["controller", "other"],
    help: "one role of the faulty broker alone",
  },
  seconds: { kind: "amount", default: 20, help: "how long each fault is watched" },
  kafka: { kind: "flag", help: "measures Apache Kafka, with its Java client" },
});

// The first run fetches the jars. That happens before the namespaces, which have no way out.
const artifact = values.kafka ? "kafka_2.13" : "kafka-clients";
const javaCommand = await java(`org.apache.kafka:${artifact}:${KAFKA_VERSION}`);

interface Case {
  readonly directory: string;
  readonly network: MachineNetwork;
  readonly shim: string;
  readonly fault: string;
  readonly role: string;
}

/** Returns the longest pause of each user, in milliseconds. */
async function measure({
  directory,
  fault,
  network,
  role,
  shim,
}: Case): Promise<Map<string, number>> {
  mkdirSync(directory);
  const delays = MACHINES.map(
    (machine) =>
      new SharedNumber("POWER_CUT_SYNC_DELAY", join(directory, `delay-${machine}`), shim),
  );
  const places = network.places.map((place, index) => ({
    ...place,
    environment: () => delays[index]?.environment ?? {},
  }));
  const progress = new Progress(() => performance.now());
  const site = { directory, places, progress };
  const cluster = await (values.kafka ? startKafka(javaCommand, site) : startMillrace(site));
  const ends = [cluster.stop, startJavaUsers(javaCommand, cluster.servers, progress)];
  try {
    await untilAllProgress(progress);
    await sleep(WARM_UP_MS);
    const controller = await cluster.controller();
    const [other = 0, peer = 0] = MACHINES.filter((machine) => machine !== controller);
    const victim = role === "controller" ? controller : other;
    const delaySyncs = (value: number): void =>
      void Object.assign(delays[victim - 1] ?? {}, { value });
    progress.begin();
    const afterwards = (end: () => Promise<void>): void => void ends.push(end);
    await faults[fault]?.({ afterwards, cluster, delaySyncs, network, peer, victim });
    await sleep(values.seconds * 1_000);
    return longestByUser(progress);
  } finally {
    await Promise.all([...ends.map(async (end) => await end()), network.calm()]);
  }
}

async function untilAllProgress(progress: Progress): Promise<void> {
  const startMs = performance.now();
  while (!progress.hasAllSince(startMs)) {
    if (performance.now() - startMs > START_MS_MAX) {
      throw new Error(`${progress.longestPause().user} makes no progress, even without a fault`);
    }
    await sleep(100);
  }
}

function longestByUser(progress: Progress): Map<string, number> {
  const longest = new Map<string, number>();
  for (const { pauseMs, user: lane } of progress.pauses()) {
    const [user = ""] = lane.split("/");
    longest.set(user, Math.max(longest.get(user) ?? 0, pauseMs));
  }
  return longest;
}

async function main(directory: string): Promise<number> {
  const network = await MachineNetwork.create(MACHINES.length);
  const shim = buildShim();
  const kinds =
    values.only ?? (values.kafka ? ["hanging disk", "closed port"] : Object.keys(faults));
  let longestMs = 0;
  for (const fault of kinds) {
    for (const role of values.victim ?? ["controller", "other"]) {
      const folder = join(directory, `${fault} ${role}`.replaceAll(" ", "-"));
      const pauses = await measure({ directory: folder, fault, network, role, shim });
      const cells = Array.from(pauses, ([user, ms]) => `${user} ${(ms / 1_000).toFixed(1)} s`);
      console.log(`${fault}, ${role}: ${cells.join(", ")}`);
      longestMs = Math.max(longestMs, ...pauses.values());
    }
  }
  return values.kafka || longestMs <= PAUSE_MS_MAX ? 0 : 1;
}

await runIsolated("pauses", main, powerCutProblem);

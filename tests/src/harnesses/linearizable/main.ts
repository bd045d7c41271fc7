// npm run verify -- linearizable
//
// Clients read and append to a few keys on three real brokers, which are killed, frozen and cut off in
// turn. Porcupine then judges each key's history, and must also reject one with a planted stale read.

import { randomInt } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import type { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { freeze, kill } from "../rig/faults.js";
import { Loops } from "../rig/loops.js";
import { directoryInside, requireNamespaces, runInNamespaces } from "../rig/namespaces.js";
import { MachineNetwork } from "../rig/network.js";
import { Rig } from "../rig/rig.js";
import { buildJudge, Histories, judge, withStaleRead } from "./history.js";
import { ACCOUNTS, OPENING_BALANCE, REGISTERS, TOPIC, User } from "./users.js";

const { rounds } = commandOptions(
  "linearizable",
  "Porcupine judges the calls of keys under faults.",
  {
    rounds: {
      kind: "count",
      default: 3,
      help: "each has one fault of every kind, and takes about a minute",
    },
  },
);

const BROKERS = 3;
/** Long enough for the others to replace a broker. */
const FAULT_MS = 8_000;
const CALM_MS = 4_000;

/** Resolves to the function that ends the fault. */
type Fault = (index: number) => Promise<() => unknown>;

function faultsOf(cluster: ClusterProcesses, network: MachineNetwork): Record<string, Fault> {
  return {
    async "cut off from the other brokers"(index) {
      const others = network.othersOf(index + 1).filter((machine) => machine !== 0);
      await Promise.all(others.map((other) => network.cut(index + 1, other)));
      return () => network.calm();
    },
    killed: async (index) => kill(cluster, index),
    frozen: async (index) => freeze(cluster, index),
    async "unable to respond to clients"(index) {
      await network.cutOneWay(index + 1, 0);
      return () => network.reset(index + 1, 0).then(() => network.calm());
    },
  };
}

async function injectFaults(
  cluster: ClusterProcesses,
  network: MachineNetwork,
  client: Millrace,
): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    for (const [name, begin] of Object.entries(faultsOf(cluster, network))) {
      await sleep(CALM_MS);
      const { partitions } = await client.admin().describeTopic(TOPIC);
      const index = Math.max(
        0,
        cluster.indexOf(partitions[randomInt(partitions.length)]?.leaderId ?? -1),
      );
      console.log(`broker ${index + 1} is ${name}`);
      const end = await begin(index);
      await sleep(FAULT_MS);
      await end();
    }
  }
}

async function main(directory: string): Promise<boolean> {
  const network = await MachineNetwork.create(BROKERS);
  await using rig = await Rig.start({
    brokers: BROKERS,
    directory,
    logDirectory: directory,
    places: network.places,
  });
  const { cluster } = rig;
  const histories = new Histories();
  const connect = (): User => new User(rig.connect(), histories);
  const owner = connect();
  const config = { "key.index": "true", "retention.ms": "-1" };
  await owner.client
    .admin()
    .createTopic(TOPIC, { partitions: BROKERS, replicationFactor: BROKERS, config });
  await owner.openAccounts();

  const load = new Loops();
  const steps: ((user: User) => Promise<unknown>)[] = [
    // A client that only reads one key has no other reason to leave a replaced leader.
    ...REGISTERS.map((key) => (user: User) => user.read(key)),
    ...REGISTERS.map(() => (user: User) => user.changeRegister()),
    ...ACCOUNTS.slice(2).map(() => (user: User) => user.transfer()),
  ];
  for (const step of steps) {
    const user = connect();
    load.repeat(() => step(user).then(() => sleep(randomInt(60))));
  }
  await injectFaults(cluster, network, owner.client);
  await load.stop();
  await Promise.all([...REGISTERS, ...ACCOUNTS].map((key) => owner.read(key)));
  const { lowest, sum, transfers } = await owner.audit();
  await cluster.killAll();
  const opening = ACCOUNTS.length * OPENING_BALANCE;
  console.log(
    `${transfers} transfers: the sum is ${sum} of ${opening}, and the lowest balance was ${lowest}`,
  );
  return areLinearizable(histories, directory) && transfers > 0 && sum === opening && lowest >= 0;
}

function areLinearizable(histories: Histories, directory: string): boolean {
  writeFileSync(join(directory, "histories.json"), JSON.stringify([...histories.byKey]));
  const stale = withStaleRead(histories.byKey.get(REGISTERS[0] as string) ?? []);
  const [planted, ...verdicts] = judge(join(directory, "judge"), [
    stale,
    ...histories.byKey.values(),
  ]);
  const failed = [...histories.byKey.keys()].flatMap((key, at) =>
    verdicts[at] === "Ok" ? [] : `${key}: ${verdicts[at]}`,
  );
  const kinds = ["read", "stored", "conflict", "unknown"] as const;
  console.log(`calls: ${kinds.map((kind) => `${histories.count(kind)} ${kind}`).join(", ")}`);
  console.log(
    `Porcupine: ${failed.join(", ") || `Ok for all ${verdicts.length} keys`}; with a planted stale read: ${planted}`,
  );
  return failed.length === 0 && planted === "Illegal";
}

async function runOutside(): Promise<number> {
  requireNamespaces();
  const directory = mkdtempSync(join(tmpdir(), "millrace-linearizable-"));
  buildJudge(join(directory, "judge"));
  const code = await runInNamespaces(directory, {});
  if (code === 0) {
    rmSync(directory, { recursive: true });
  } else {
    console.log(`the histories and the brokers' logs are in ${directory}`);
  }
  return code;
}

process.exit(
  directoryInside === undefined ? await runOutside() : Number(!(await main(directoryInside))),
);

// npm run verify -- linearizable
//
// Clients read and append to a few keys on three real brokers, which are killed, frozen and cut off in
// turn. Porcupine then judges each key's history, and must also reject one with a planted stale read.

import { randomInt } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { directoryInside, namespacesProblem, runInNamespaces } from "../chaos/namespaces.js";
import { MachineNetwork } from "../chaos/network.js";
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
    async killed(index) {
      await cluster.broker(index).kill();
      return () => cluster.start(index);
    },
    frozen(index) {
      const { pid } = cluster.broker(index);
      process.kill(pid, "SIGSTOP");
      return Promise.resolve(() => process.kill(pid, "SIGCONT"));
    },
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
  const cluster = await ClusterProcesses.start({
    brokers: BROKERS,
    directory,
    logDirectory: directory,
    places: network.places,
  });
  const histories = new Histories();
  const connect = (): User =>
    new User(new Millrace({ bootstrap: cluster.urls, logger: silentLogger }), histories);
  const owner = connect();
  const config = { "key.index": "true", "retention.ms": "-1" };
  await owner.client
    .admin()
    .createTopic(TOPIC, { partitions: BROKERS, replicationFactor: BROKERS, config });
  await owner.openAccounts();

  let isOver = false;
  const repeat = async (step: (user: User) => Promise<unknown>): Promise<void> => {
    for (const user = connect(); !isOver; await sleep(randomInt(60))) {
      await step(user);
    }
  };
  const working = Promise.all([
    // A client that only reads one key has no other reason to leave a replaced leader.
    ...REGISTERS.map((key) => repeat((user) => user.read(key))),
    ...REGISTERS.map(() => repeat((user) => user.changeRegister())),
    ...ACCOUNTS.slice(2).map(() => repeat((user) => user.transfer())),
  ]);
  await Promise.race([working, injectFaults(cluster, network, owner.client)]);
  isOver = true;
  await working;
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
  const problem = namespacesProblem();
  if (problem !== undefined) {
    console.error(problem);
    return 69;
  }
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

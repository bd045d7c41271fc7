// npm run verify -- failover
//
// Three brokers as processes, and a producer that sends a record every few milliseconds with acks=all. How long does it wait for
// its next acknowledgement when the leader is killed, frozen or stopped, or a follower is? The broker that decides the metadata is
// spared, or it is the one that is struck, while it leads the partition, too: then also how long a new topic takes. Exit code 1 when a
// record was lost, or the application saw an error.
//
// `calm` strikes nobody: all brokers work as fast as producers can send. Exit code 1 when one of them was taken for dead.
//
// `old-cluster` fills the internal topics, kills each broker in turn, and then restarts all. Exit code 1 when a group, a queue,
// a transaction or a delayed record waits too long after a kill, or when a running job is aborted.

import { setTimeout as sleep } from "node:timers/promises";
import type { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { median } from "../../support/figures/statistics.js";
import type {
  ClusterProcesses,
  ClusterProcessesOptions,
} from "../../support/process/cluster-processes.js";
import { until } from "../../support/process/until.js";
import { countRecords } from "../rig/reading.js";
import { Rig } from "../rig/rig.js";
import { SteadyLoad } from "../rig/steady-load.js";
import { calmArguments, stayCalm } from "./calm.js";
import { CoordinatedWork, storedMegabytes, writeHistory } from "./old-cluster.js";
import { type Scenario, scenarios } from "./scenarios.js";

const topic = "failover";
const SEND_EVERY_MS = 5;
/** Before each blow, and after each acknowledgement that ends a trial. */
const QUIET_MS = 1_000;
const TRIAL_MS_MAX = 60_000;
/** The longest wait for a coordinator after a kill. */
const COORDINATED_MS_MAX = 3_000;
/** The longest time from the start of all brokers until that work goes on. */
const RESTART_MS_MAX = 10_000;

const about =
  "Three brokers: how long does acks=all wait when one of them is killed, frozen or stopped?";
const values = commandOptions("failover", about, {
  scenario: {
    kind: "text",
    of: ["all", "calm", "old-cluster", ...Object.keys(scenarios)],
    default: "all",
    help: "who is struck, and how",
  },
  trials: { kind: "count", default: 10, help: "blows in each scenario" },
  seconds: { kind: "amount", default: 60, help: "how long calm lasts" },
  history: { kind: "count", default: 1, help: "old-cluster: full segments in each partition" },
  from: { kind: "text", help: "old-cluster: an earlier checkout, which writes that history" },
  json: { kind: "flag", help: "prints the results as JSON" },
});

interface World {
  readonly cluster: ClusterProcesses;
  readonly client: Millrace;
  readonly sender: SteadyLoad;
}

/** The broker to strike, once all replicas are in sync. The sender goes on with a partition that the blow concerns. */
async function victimOf({ client, cluster, sender }: World, role: Scenario["role"]) {
  for (;;) {
    const { controllerId } = await client.admin().describeCluster();
    const { partitions } = await client.admin().describeTopic(topic);
    const isWhole = partitions.every(({ isr }) => isr.length === cluster.urls.length);
    const struck = partitions.find(
      ({ leaderId }) => leaderId >= 0 && (leaderId === controllerId) === (role === "controller"),
    );
    if (isWhole && controllerId >= 0 && struck !== undefined) {
      const { leaderId, partition, replicas } = struck;
      sender.partition = partition;
      const follower = replicas.find((id) => id !== leaderId && id !== controllerId) ?? -1;
      return cluster.indexOf(role === "follower" ? follower : leaderId);
    }
    await sleep(50);
  }
}

/** How long it takes until the cluster has a new topic. */
async function newTopicMs(client: Millrace, name: string): Promise<number> {
  const startedAtMs = performance.now();
  await client.admin().createTopic(name, {
    partitions: 1,
    replicationFactor: 2,
    // The controller may stop between its work and its answer.
    ifNotExists: true,
  });
  return performance.now() - startedAtMs;
}

interface Outcome {
  readonly waitMs: number;
  /** Where the controller was struck. */
  readonly metadataMs: number | undefined;
}

/** The longest time between two acknowledgements, from just before the blow until all is quiet again. */
async function trial(world: World, scenario: Scenario, number: number): Promise<Outcome> {
  const { client, cluster, sender } = world;
  const victim = await victimOf(world, scenario.role);
  await sleep(QUIET_MS);
  const struckAtMs = performance.now();
  let beforeMs = sender.lastAcknowledgedAtMs;
  let longestMs = 0;
  const repair = scenario.fault(cluster, victim);
  const metadataMs =
    scenario.role === "controller" ? newTopicMs(client, `new-${number}`) : undefined;
  // A follower's end may take effect some time later.
  while (
    performance.now() - struckAtMs < 3 * QUIET_MS ||
    performance.now() - sender.lastAcknowledgedAtMs > QUIET_MS / 2
  ) {
    if (performance.now() - struckAtMs > TRIAL_MS_MAX) {
      throw new Error("no acknowledgement came any more");
    }
    await sleep(1);
    longestMs = Math.max(longestMs, sender.lastAcknowledgedAtMs - beforeMs);
    beforeMs = sender.lastAcknowledgedAtMs;
  }
  const outcome = { waitMs: longestMs, metadataMs: await metadataMs };
  await sleep(scenario.holdMs ?? 0);
  await repair();
  return outcome;
}

const ascending = (values: readonly number[]): readonly number[] =>
  values.map(Math.round).sort((one, other) => one - other);

/** Three brokers that all vote. */
async function withCluster(
  play: (rig: Rig) => Promise<boolean>,
  options: Pick<ClusterProcessesOptions, "arguments" | "cli"> = {},
): Promise<boolean> {
  const directory = scratchFolder("failover");
  await using rig = await Rig.start({ brokers: 3, directory, ...options });
  await rig.untilAllVote();
  return await play(rig);
}

const print = (result: object): void => console.log(values.json ? JSON.stringify(result) : result);

const run = (name: string, scenario: Scenario, trials: number): Promise<boolean> =>
  withCluster(async ({ cluster, client }) => {
    await client.admin().createTopic(topic, { partitions: 3, replicationFactor: 3 });
    const sender = new SteadyLoad(client, {
      topic,
      recordsPerSecond: 1_000 / SEND_EVERY_MS,
      intervalMs: SEND_EVERY_MS,
    });
    const outcomes: Outcome[] = [];
    for (let done = 0; done < trials; done++) {
      outcomes.push(await trial({ cluster, client, sender }, scenario, done));
    }
    await sender.stop();
    const { errors, sent } = sender;
    const acknowledged = sent - errors.length;
    const lost = acknowledged - (await countRecords(client, topic));
    const sorted = ascending(outcomes.map(({ waitMs }) => waitMs));
    const metadata = ascending(outcomes.flatMap(({ metadataMs }) => metadataMs ?? []));
    const result = {
      scenario: name,
      trials,
      medianMs: median(sorted),
      worstMs: sorted.at(-1),
      ...(values.json && { allMs: sorted }),
      ...(metadata.length > 0 && {
        newTopicMedianMs: median(metadata),
        newTopicWorstMs: metadata.at(-1),
      }),
      acknowledged,
      lost,
      errors: errors.length,
    };
    print(result);
    return lost === 0 && errors.length === 0;
  });

const calm = (seconds: number): Promise<boolean> =>
  withCluster(
    async (rig) => {
      const result = await stayCalm(rig, seconds);
      print({ scenario: "calm", ...result });
      return result.controllerElections + result.elections + result.fencings === 0;
    },
    { arguments: calmArguments },
  );

/** Reports a time that exceeds its limit. */
function keepsLimit(subject: string, tookMs: number, limitMs: number): boolean {
  if (tookMs > limitMs) {
    console.error(`${subject} took ${tookMs} ms. The limit is ${limitMs} ms, on an idle machine.`);
  }
  return tookMs <= limitMs;
}

async function playOldCluster(rig: Rig): Promise<boolean> {
  const { client, cluster } = rig;
  const indexes = [...cluster.urls.keys()];
  const untilWhole = (): Promise<void> =>
    until(
      "a healthy cluster",
      async () =>
        (await client.admin().describeCluster()).problems.every((it) => it.severity === "notice"),
      { pollMs: 200, timeoutMs: 300_000 },
    );
  await writeHistory(client, values.history);
  print({ scenario: "old-cluster", megabytes: await storedMegabytes(client) });
  for (const index of values.from === undefined ? [] : indexes) {
    await cluster.restart(index, "SIGTERM");
    await untilWhole();
  }
  const work = new CoordinatedWork();
  await work.start(rig.connect());
  let worstMs = 0;
  for (const index of indexes) {
    await cluster.broker(index).kill();
    const longestMs = await work.takeLongest();
    print({ killed: index + 1, longestMs });
    worstMs = Math.max(worstMs, ...Object.values(longestMs));
    await cluster.start(index);
    await untilWhole();
    await work.takeLongest();
  }
  const { errors, isJobAborted } = work;
  print({ worstMs, isJobAborted, errors: errors.map(String) });
  const isInTime = keepsLimit("The longest wait after a kill", worstMs, COORDINATED_MS_MAX);
  const isFine = isInTime && !isJobAborted && errors.length === 0;

  await cluster.killAll();
  const startedAtMs = performance.now();
  await Promise.all(indexes.map((index) => cluster.start(index)));
  const servingMs = Math.round(performance.now() - startedAtMs);
  const longestMs = await work.takeLongest();
  const restartMs = Math.round(performance.now() - startedAtMs);
  print({ servingMs, restartMs, longestMs, megabytes: await storedMegabytes(client) });
  await work.stop();
  return keepsLimit("The restart", restartMs, RESTART_MS_MAX) && isFine;
}

if (values.scenario === "old-cluster") {
  const cli = values.from === undefined ? {} : { cli: `${values.from}/packages/cli/dist/main.cjs` };
  process.exitCode = (await withCluster(playOldCluster, cli)) ? 0 : 1;
}
if (values.scenario === "calm") {
  process.exitCode = (await calm(values.seconds)) ? 0 : 1;
}
for (const [name, scenario] of Object.entries(scenarios)) {
  if (values.scenario === "all" || values.scenario === name) {
    const isFine = await run(name, scenario, values.trials);
    process.exitCode ||= isFine ? 0 : 1;
  }
}

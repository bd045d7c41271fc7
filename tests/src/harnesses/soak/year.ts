// npm run verify -- year
//
// Gives the soak's visitors a year. Three brokers with the default sizes, TLS, logins and a mirror
// run without a restart. Between two rounds of visits, the clocks of all processes jump forward.
//
// The exit code is 1 if a visit fails, or if the cluster or its clients keep more objects, timers,
// open files, metric series or stored bytes after the year than after its first quarter.

// Millrace takes the clocks when it loads, so this import comes first.
import "../../support/process/jumping-clock.js";
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { Inspector, withInspector } from "../../support/process/inspector.js";
import { realNowMs, setClockAhead, withJumpingClock } from "../../support/process/jumping-clock.js";
import { until } from "../../support/process/until.js";
import { tlsArguments, writeCertificates } from "../chaos/tls.js";
import { createStore } from "../rig/object-store.js";
import { eventually } from "../rig/reading.js";
import { Rig } from "../rig/rig.js";
import { type Census, compare, takeCensus } from "./census.js";
import { startFeatures } from "./features.js";
import { getText } from "./figures.js";
import { accounts, events, Load } from "./load.js";
import { Visitors } from "./visitors.js";

const about = "Three brokers and their clients live for a year, in jumps: does anything grow?";
const values = commandOptions("year", about, {
  rounds: { kind: "count", default: 12, help: "rounds of visits, each followed by a jump" },
  from: { kind: "text", help: "another built checkout, whose brokers run" },
  json: { kind: "flag", help: "prints the result as JSON" },
});

const DAY_MS = 86_400_000;
const YEAR_MS = 365 * DAY_MS;
/** All processes have heard of a jump by then. */
const JUMP_NOTICE_MS = 300;
const RECORDS_PER_SECOND = 1_000;
/** More segments than a broker keeps open. Each is a step of every verification. */
const archive = { name: "archive", partitions: 12, segments: 100, segmentBytes: 4_096 };

const [directory, store, scratch] = ["year", "year-store", "year-files"].map((name) =>
  scratchFolder(name),
) as [string, string, string];
const environment = { NODE_OPTIONS: `${withInspector.NODE_OPTIONS} ${withJumpingClock}` };
const cli = values.from === undefined ? {} : { cli: `${values.from}/packages/cli/dist/main.cjs` };
const { NODE_EXTRA_CA_CERTS: authority = "" } = writeCertificates(scratch, ["127.0.0.1"], 1_000);
const cluster = await ClusterProcesses.start({
  brokers: 3,
  directory,
  arguments: [...tlsArguments(scratch), ...createStore(store)],
  usesTls: true,
  environment,
  ...cli,
});
await using source = await Rig.start({
  brokers: 1,
  directory: scratchFolder("year-source"),
  isStandalone: true,
  environment,
  ...cli,
});
const brokers = cluster.urls.map((_, index) => {
  const broker = cluster.broker(index);
  return { process: broker, inspector: new Inspector(broker.log) };
});
const inspectors = [
  ...brokers.map(({ inspector }) => inspector),
  new Inspector(source.cluster.broker(0).log),
];

// A broker serves plaintext to its own machine, which the visitors use for HTTP and kafkajs.
const plainUrls = cluster.urls.map((url) => url.replace("wss:", "ws:"));
const secure = {
  bootstrap: cluster.urls,
  tls: { ca: readFileSync(authority, "utf8") },
  logger: silentLogger,
};
const auth = { username: "service", password: "a password for one year" };
{
  await using first = new Millrace(secure);
  const { quorum, users } = first.admin();
  await until("three voters", async () => (await quorum.describe()).voters.length === 3);
  await users.create(auth.username, auth.password);
}
const client = new Millrace({ ...secure, auth });
const admin = client.admin();
for (const { name, ...topic } of [events, accounts]) {
  await admin.createTopic(name, topic);
}
await fillArchive();

async function fillArchive(): Promise<void> {
  const { name: topic, partitions, segmentBytes, segments } = archive;
  const config = { "segment.bytes": segmentBytes, "retention.ms": -1 };
  await admin.createTopic(topic, { partitions, config });
  await using producer = client.producer({ compression: "none" });
  const value = new Uint8Array(0.75 * segmentBytes);
  for (let count = 0; count < segments; count++) {
    await producer.send(
      Array.from({ length: partitions }, (_, partition) => ({ topic, partition, value })),
    );
  }
}

/** The finished verifications of each broker. */
const passes = (): Promise<number[]> =>
  Promise.all(
    plainUrls.map(async (url) => {
      const health = JSON.parse(await getText(url, "/health")) as { scrub: { passes: number } };
      return health.scrub.passes;
    }),
  );

/**
 * Jumps, and waits until the cluster is whole again. A jump skips the steps of background work, so
 * it also waits for a whole verification at each broker, which takes over a thousand.
 */
async function jumpTo(aheadMs: number): Promise<void> {
  const before = await passes();
  const atMs = realNowMs() + JUMP_NOTICE_MS;
  await Promise.all(inspectors.map((it) => it.evaluate(`setClockAhead(${aheadMs}, ${atMs})`)));
  setClockAhead(aheadMs, atMs);
  await sleep(atMs - realNowMs() + 1);
  await eventually(async () => {
    assert((await passes()).every((count, index) => count > (before[index] ?? 0)));
    const { problems } = await admin.describeCluster();
    assert.deepEqual(
      problems.filter(({ severity }) => severity !== "notice"),
      [],
    );
  });
}

let load: Load;
const features = await startFeatures({ client, store, source, isHurried: true });
const target = {
  client,
  load: { addMember: (forMs: number) => load.addMember(forMs) },
  url: new URL(plainUrls[0] ?? ""),
  // Each passing client has a token of its own, which expires.
  connect: async () => {
    const { token } = await admin.tokens.create({ lifetimeMs: DAY_MS });
    return new Millrace({ ...secure, auth: { token } });
  },
};
const visitors = new Visitors(target, features);
await visitors.prepare();
const censuses: Census[] = [];
for (let round = 1; round <= values.rounds; round++) {
  load = new Load(client);
  load.goOnAt(RECORDS_PER_SECOND);
  await visitors.visitOnce(round - 1);
  await load.stop();
  await jumpTo(Math.round((round / values.rounds) * YEAR_MS));
  console.error(`day ${Math.round((round / values.rounds) * 365)}`);
  if (round === Math.ceil(values.rounds / 4) || round === values.rounds) {
    // This one lets go of what the first has found to be over.
    await jumpTo(Math.round((round / values.rounds) * YEAR_MS) + 2 * DAY_MS);
    censuses.push(await takeCensus({ brokers, directory, store, scratch }));
    await jumpTo(Math.round((round / values.rounds) * YEAR_MS) + 3 * DAY_MS);
  }
}

const table = compare(censuses[0] as Census, censuses.at(-1) as Census);
const visits = Object.fromEntries(visitors.tallies);
const isSound =
  table.every(({ verdict }) => verdict === "ok" || verdict === "a hint") &&
  Object.values(visits).every(({ failed }) => failed === 0);
if (values.json) {
  console.log(JSON.stringify({ isSound, table, visits }));
} else {
  console.table(table);
  console.table(visits);
  console.log(`a year in ${values.rounds} jumps: ${isSound ? "nothing grows" : "see above"}`);
}
await cluster.killAll();
await client.close({ timeoutMs: 0 });
process.exitCode = isSound ? 0 : 1;

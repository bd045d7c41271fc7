// npm run verify -- upgrade --from CHECKOUT --sdks CHECKOUT,CHECKOUT
//
// Upgrades three brokers of the previous release one by one, takes them back, and upgrades them again,
// while SDKs of both releases, kafkajs and HTTP senders work. Every acknowledged record must be in its
// topic afterwards, and in a mirror of the previous release. Every job must have its outcome.

import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { Loops } from "../rig/loops.js";
import { readCounts } from "../rig/reading.js";
import { Rig } from "../rig/rig.js";
import { JobLoad } from "./job-load.js";
import { type Acknowledgement, httpAndKafkaUsers, sdkUsers, topics, type User } from "./users.js";

const BROKERS = 3;
const MIRROR = "standby";
const STEP_PAUSE_MS = 20;
const ownCheckout = fileURLToPath(new URL("../../../..", import.meta.url));

const about = "Upgrades a cluster of the previous release under load. Each checkout must be built.";
const options = commandOptions("upgrade", about, {
  from: { kind: "text", default: ownCheckout, help: "the checkout whose brokers run first" },
  sdks: { kind: "list", help: "further checkouts whose SDKs send" },
  seconds: { kind: "amount", default: 5, help: "the time between two steps" },
});

/** Prints a line for each user, and returns whether all of them were served. */
async function judge(
  { main, mirror }: Record<"main" | "mirror", Millrace>,
  users: readonly User[],
  all: readonly Acknowledgement[],
): Promise<boolean> {
  let isRight = true;
  for (const user of users) {
    const own = all.filter((it) => it.user === user);
    const lostAt = async (client: Millrace): Promise<number> => {
      const stored = await readCounts(client, user.topic);
      return own.filter(({ value }) => !stored.has(value)).length;
    };
    const [lost, notMirrored] = [await lostAt(main), await lostAt(mirror)];
    const afterwards = own.filter(({ phase }) => phase === "new").length;
    console.log(
      `${user.name}: ${own.length} acknowledged, ${afterwards} of them after the upgrade, ${lost} lost, ${notMirrored} not mirrored`,
    );
    isRight &&= lost + notMirrored === 0 && afterwards > 0;
  }
  return isRight;
}

const cli = join(resolve(options.from), "packages/cli/dist/main.cjs");
await using rig = await Rig.start({ brokers: BROKERS, directory: scratchFolder("upgrade"), cli });
const { client, cluster } = rig;
const admin = client.admin();
while ((await admin.describeCluster()).brokers.length < BROKERS) {
  await sleep(100);
}
await admin.createTopics(
  topics.map((name) => ({ name, partitions: 3, replicationFactor: BROKERS })),
);
const directory = scratchFolder("upgrade-mirror");
await using standby = await Rig.start({ brokers: 1, directory, cli, isStandalone: true });
const { mirrors } = standby.client.admin();
await mirrors.create(MIRROR, { from: rig.url, topics: "*" });
const checkouts = [...(options.sdks ?? []).map((path) => resolve(path)), ownCheckout];
const users = [
  ...(await Promise.all(checkouts.map((checkout) => sdkUsers(checkout, cluster.urls)))).flat(),
  ...(await httpAndKafkaUsers(cluster.urls, client)),
];
const jobs = new JobLoad();
for (const checkout of new Set([resolve(options.from), ...checkouts.slice(0, -1)])) {
  await jobs.join(checkout, cluster.urls);
}
let phase = "old";
const acknowledged: Acknowledgement[] = [];
const load = new Loops({ pauseMs: STEP_PAUSE_MS });
for (const user of users) {
  load.keepTrying(async () => {
    const sentIn = phase;
    const values = await user.step(crypto.randomUUID());
    acknowledged.push(...values.map((value) => ({ user, value, phase: sentIn })));
  });
}
const pause = (): Promise<void> => sleep(options.seconds * 1_000);
for (const release of [undefined, cli, undefined]) {
  for (let index = 0; index < BROKERS; index++) {
    await pause();
    phase = "mixed";
    await cluster.broker(index).kill("SIGTERM");
    await cluster.start(index, {}, release);
  }
}
phase = "new";
// A defined queue needs brokers of its SDK's release.
await jobs.join(ownCheckout, cluster.urls);
await pause();
await admin.quorum.upgrade();
await pause();
await load.stop();
const keepsJobs = await jobs.finish();
while ((await admin.scheduled.list()).records.length > 0) {
  await sleep(100);
}
await pause();
const clients = { main: client, mirror: standby.client };
process.exitCode = (await judge(clients, users, acknowledged)) && keepsJobs ? 0 : 1;
await Promise.all(users.map((user) => user.close()));

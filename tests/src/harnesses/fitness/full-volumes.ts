// Each broker has a small tmpfs volume, which another program or a producer fills.

import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Site } from "../pauses/clusters.js";
import { PAUSE_MS_MAX } from "../sim/liveness/progress.js";
import { startFurtherUsers } from "./further-users.js";
import { problemsOf, seconds, untilAllWorks, withScene } from "./scene.js";

const VOLUME_SIZE = "128m";
const WATCH_MS = 25_000;

/** A runaway log file: it takes all space within a millisecond after it becomes free. */
const FILLER = `
  const file = fs.openSync(process.argv[1], "a");
  const bytes = Buffer.alloc(1 << 20, 1);
  setInterval(() => { try { for (;;) fs.writeSync(file, bytes); } catch {} }, 1);`;

const volumeOf = ({ directory }: Site, machine: number): string =>
  join(directory, `broker-${machine}`);

function mountVolumes(site: Site): void {
  for (const index of site.places.keys()) {
    const path = volumeOf(site, index + 1);
    mkdirSync(path);
    execFileSync("mount", ["-t", "tmpfs", "-o", `size=${VOLUME_SIZE}`, "tmpfs", path]);
  }
}

export function fillOne(site: Site, role: "controller" | "other"): Promise<string> {
  const { places, progress } = site;
  mountVolumes(site);
  return withScene(site, async ({ client, cluster }) => {
    const audit = await startFurtherUsers(client, progress);
    await untilAllWorks(site, client);
    const controller = await cluster.controller();
    const victim = role === "controller" ? controller : (controller % places.length) + 1;
    const path = join(volumeOf(site, victim), "runaway.log");
    progress.begin();
    const filler = spawn(process.execPath, ["-e", FILLER, path], { stdio: "inherit" });
    await sleep(WATCH_MS);
    const { pauseMs, user } = progress.longestPause();
    const [first = "healthy"] = await problemsOf(client).finally(() => filler.kill());
    await once(filler, "exit");
    rmSync(path);
    const result = `the longest pause was ${seconds(pauseMs)} (${user})`;
    const isNamed = first.includes(`//${places[victim - 1]?.address}:`);
    if (pauseMs > PAUSE_MS_MAX || !isNamed) {
      throw new Error(`${result}, and health said: ${first}`);
    }
    // A broker stops if the disk fills up between the journal's write and that of the log's own file.
    const log = readFileSync(`${volumeOf(site, victim)}.log`, "utf8");
    const hasStopped = log.includes("writing records from the commit journal failed");
    if (hasStopped) {
      await cluster.restart(victim);
    }
    await untilAllWorks(site, client);
    const fate = hasStopped ? "the broker stopped" : "the broker kept running";
    return `${result}, ${fate}, and all ${await audit()} acknowledged records are there`;
  });
}

/** Records fill all volumes. The manual's remedy is a shorter retention, and a trim. */
export function fillAll(site: Site): Promise<string> {
  mountVolumes(site);
  return withScene(site, async ({ client }) => {
    const admin = client.admin();
    const audit = await startFurtherUsers(client, site.progress);
    const partitions = [...site.places.keys()];
    // With one replica each, the last volume fills up too.
    await admin.createTopic("bulk", { partitions: partitions.length, replicationFactor: 1 });
    const producer = client.producer({ deliveryTimeoutMs: 10_000 });
    const value = randomBytes(100_000);
    const sendUntilRefused = async (partition: number): Promise<never> => {
      for (;;) {
        await producer.send({ topic: "bulk", partition, value });
      }
    };
    await Promise.allSettled(partitions.map(sendUntilRefused));
    const problems = await problemsOf(client);
    if (problems.filter((line) => /^The disk .* is full/.test(line)).length < partitions.length) {
      throw new Error(`health does not name all disks: ${problems.join(" ")}`);
    }
    const startMs = performance.now();
    await admin.alterConfig({ topic: "bulk" }, { set: { "retention.ms": "86400000" } });
    await admin.deleteRecords(
      "bulk",
      partitions.map((partition) => ({ partition, beforeOffset: "highWatermark" })),
    );
    await untilAllWorks(site, client);
    const duration = seconds(performance.now() - startMs);
    return `healthy ${duration} after the trim, and all ${await audit()} acknowledged records are there`;
  });
}

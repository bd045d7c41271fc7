// Retention frees what it says. In virtual time.

import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { cluster } from "./operated-cluster.js";

const HOUR_MS = 3_600_000;
const MIB = 1024 * 1024;
const CHECK_MS = 5_000;

function withCluster(count, play) {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: HOUR_MS });
  return simulation.run(async () => {
    const flags = { "log.retention.check.interval.ms": String(CHECK_MS) };
    const scene = await cluster(simulation, count, flags);
    const producer = scene.client.producer({ compression: "none" });
    const send = (topic, bytes, ageMs = 0) =>
      producer.send({
        topic,
        key: "k",
        value: new Uint8Array(bytes),
        timestamp: Math.floor(scene.runtime.clock.nowMs() - ageMs),
      });
    const partitionOf = async (topic) =>
      (await scene.client.admin().describeTopic(topic)).partitions[0];
    await play({ ...scene, send, partitionOf, checks: (n) => simulation.sleep(n * CHECK_MS) });
  });
}

it("keeps a topic near retention.bytes, and takes batches above the derived limit", () =>
  withCluster(1, async ({ checks, partitionOf, run, send }) => {
    await run("topics create logs --set retention.bytes=2MiB --set max.message.bytes=4MiB");
    await run("topics create chosen --like logs --set segment.bytes=1GiB");
    await run("topics create table --like logs --set cleanup.policy=compact,delete");
    for (const topic of ["logs", "chosen", "table"]) {
      for (const bytes of [2 * MIB, ...new Array(10).fill(MIB / 2)]) {
        await send(topic, bytes);
      }
    }
    await checks(2);
    expect((await partitionOf("logs")).sizeBytes).toBeLessThan(3 * MIB);
    expect(await partitionOf("chosen")).toMatchObject({ segmentCount: 1 });
    expect(await partitionOf("table")).toMatchObject({ segmentCount: 1 });
    expect(await run("topics describe logs")).not.toContain("segment.bytes");
  }));

it("deletes the old records of a quiet topic that keeps getting new ones", () =>
  withCluster(1, async ({ checks, partitionOf, run, send }) => {
    await run("topics create quiet --set retention.ms=2m");
    for (let count = 0; count < 30; count++) {
      await send("quiet", 10);
      await checks(4);
    }
    const { logStartOffset, segmentCount } = await partitionOf("quiet");
    // Six records are within the retention, and a segment spans a minute.
    expect(logStartOffset).toBeGreaterThanOrEqual(19);
    expect(logStartOffset).toBeLessThanOrEqual(25);
    expect(segmentCount).toBeLessThanOrEqual(4);
  }));

it("frees what the plan of a lowered retention says, and names the segment that stays", () =>
  withCluster(3, async ({ checks, partitionOf, run, send, shell }) => {
    await run("topics create orders --set retention.ms=-1 --set segment.ms=21h");
    for (let hours = 143; hours >= 0; hours -= 4) {
      await send("orders", 200_000, hours * HOUR_MS);
    }
    const before = await partitionOf("orders");
    await run("topics alter orders --set retention.ms=30h --yes");
    const plan = shell.stderr;
    await checks(2);
    const after = await partitionOf("orders");
    const freed = before.sizeBytes - after.sizeBytes;
    expect(freed).toBeGreaterThan(before.sizeBytes / 2);
    expect(plan).toContain(`frees ${freed.toLocaleString("en-US")} bytes`);
    expect(plan).toContain(`segment at offset ${after.logStartOffset} of partition 0`);
  }));

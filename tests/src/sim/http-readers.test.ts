// HTTP readers behind a load balancer in a storm. They meet starting nodes and former leaders.
// HTTP_SEEDS=100 runs more seeds.

import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { drawSchedule, type FaultKind } from "./cluster/faults.js";
import { Site } from "./mirrors/site.js";
import { PARTITIONS, TOPIC, Writers } from "./mirrors/writers.js";

const STORM_MS = 30_000;
const kinds: FaultKind[] = ["kill", "power loss", "freeze", "isolation", "cut off from nodes"];
const seeds = Array.from({ length: Number(process.env["HTTP_SEEDS"] ?? 3) }, (_, at) => at + 1);
const decoder = new TextDecoder();

/** Reads pages from any node until `isOver`, and keeps each response that is no page and no 503. */
function startReader(simulation: Simulation, site: Site, name: string, limit: number) {
  const machine = simulation.node(name);
  const reader = { records: [], refusals: [], isOver: false };
  const loop = async () => {
    for (let cursor = "-1"; !reader.isOver; await simulation.sleep(simulation.random.below(100))) {
      const node = site.host.urls[simulation.random.below(3)].replace(/^ws/, "http");
      const url = `${node}/v1/topics/${TOPIC}?offset=${cursor}&limit=${limit}`;
      const request = machine.request(url).catch(() => undefined);
      const response = await Promise.race([request, simulation.sleep(5000)]);
      if (response && response.status !== 503) {
        const { body, status } = response;
        const page = JSON.parse(typeof body === "string" ? body : decoder.decode(body));
        if (status === 200) {
          reader.records.push(...page.records);
          cursor = page.cursor;
        } else {
          reader.refusals.push(page.message);
        }
      }
    }
  };
  return Object.assign(reader, { done: loop() });
}

it.each(seeds)("seed %i: a reader gets the committed records once, and nothing else", (seed) => {
  const simulation = new Simulation({ seed, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const site = await Site.start(simulation, "prod", { nodes: 3 });
    await site.admin.createTopic(TOPIC, { partitions: PARTITIONS, replicationFactor: 3 });
    const writers = new Writers(simulation, site, "prod");
    const readers = [1, 1000, 1000, 1000].map((limit, at) =>
      startReader(simulation, site, `reader-${at}`, limit),
    );
    const schedule = drawSchedule(simulation.random, { nodes: 3, stormMs: STORM_MS, kinds });
    await Promise.all([site.host.unleash(schedule, () => undefined), simulation.sleep(STORM_MS)]);
    site.host.calm();
    await writers.stop();
    const log = await site.read(TOPIC);
    await site.until(() =>
      readers.every(({ records, refusals }) => records.length >= log.length || refusals.length > 0),
    );
    expect(log.length).toBeGreaterThan(20);
    for (const reader of readers) {
      reader.isOver = true;
      await reader.done;
      expect(reader.refusals).toEqual([]);
      const lines = reader.records
        .toSorted((a, b) => a.partition - b.partition)
        .map((it) => `${it.partition}@${it.offset} ${it.timestamp} ${it.key}=${it.value}`);
      expect(lines).toEqual(log);
    }
  });
});

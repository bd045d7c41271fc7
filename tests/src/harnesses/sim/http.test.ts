// HTTP clients behind a load balancer in a storm. They meet starting nodes and former leaders.
// HTTP_SEEDS=100 runs more seeds.

import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { drawSchedule, type FaultKind } from "./cluster/faults.js";
import { Site } from "./site.js";
import { PARTITIONS, TOPIC, Writers } from "./site-writers.js";

const STORM_MS = 30_000;
const kinds: FaultKind[] = ["kill", "power loss", "freeze", "isolation", "cut off from nodes"];
/** In seed 5 a former leader gets a cursor that is beyond its log. */
const seeds = Array.from({ length: Number(process.env["HTTP_SEEDS"] ?? 2) }, (_, at) => at + 5);
const decoder = new TextDecoder();

/** Repeats `turn` until `stop`. Its requests go to any node, and a failed one has no response. */
function repeat(
  simulation: Simulation,
  site: Site,
  name: string,
  turn: (request) => Promise<void>,
) {
  const { random } = simulation;
  const machine = simulation.node(name);
  const request = async (query: string, options = {}) => {
    const node = site.host.urls[random.below(3)].replace(/^ws/, "http");
    const sent = machine
      .request(`${node}/v1/topics/${TOPIC}${query}`, options)
      .catch(() => undefined);
    const { body, status } = (await Promise.race([sent, simulation.sleep(5000)])) ?? {};
    const text = body instanceof Uint8Array ? decoder.decode(body) : body;
    return { status, body: status === 503 || text === undefined ? {} : JSON.parse(text) };
  };
  let isOver = false;
  const done = (async () => {
    for (; !isOver; await simulation.sleep(random.below(100))) {
      await turn(request);
    }
  })();
  return () => {
    isOver = true;
    return done;
  };
}

/** Reads pages, and keeps each response that is no page and no 503. */
function startReader(simulation: Simulation, site: Site, name: string, limit: number) {
  const [records, refusals] = [[], []];
  let cursor = "-1";
  const stop = repeat(simulation, site, name, async (request) => {
    const { body, status = 503 } = await request(`?offset=${cursor}&limit=${limit}`);
    if (status === 200) {
      records.push(...body.records);
      cursor = body.cursor;
    } else if (status !== 503) {
      refusals.push(body.message);
    }
  });
  return { records, refusals, stop };
}

/** Posts numbered values. A request without a response counts as 504: it may be stored. */
function startSender(simulation: Simulation, site: Site) {
  const outcomes = [];
  const stop = repeat(simulation, site, "sender", async (request) => {
    const value = `http-${outcomes.length}`;
    const { body, status = 504 } = await request("", { method: "POST", body: value });
    outcomes.push({ value, status, place: body.records?.[0] });
  });
  return { outcomes, stop };
}

it.each(seeds)("seed %i: statuses hold, and readers get exactly the committed records", (seed) => {
  const simulation = new Simulation({ seed, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const site = await Site.start(simulation, "prod", { nodes: 3 });
    await site.admin.createTopic(TOPIC, { partitions: PARTITIONS, replicationFactor: 3 });
    const writers = new Writers(simulation, site, "prod");
    const readers = [1, 1000, 1000, 1000].map((limit, at) =>
      startReader(simulation, site, `reader-${at}`, limit),
    );
    const sender = startSender(simulation, site);
    const schedule = drawSchedule(simulation.random, { nodes: 3, stormMs: STORM_MS, kinds });
    await Promise.all([site.host.unleash(schedule, () => undefined), simulation.sleep(STORM_MS)]);
    site.host.calm();
    await Promise.all([writers.stop(), sender.stop()]);
    // A request that its sender gave up on may still be stored.
    await simulation.sleep(60_000);
    const log = await site.read(TOPIC);
    await site.until(() =>
      readers.every(({ records, refusals }) => records.length >= log.length || refusals.length > 0),
    );
    expect(log.length).toBeGreaterThan(20);
    for (const { place, status, value } of sender.outcomes) {
      const places = log.filter((line) => line.endsWith(`=${value}`)).map((it) => it.split(" ")[0]);
      const allowed = { 200: [1], 503: [0], 504: [0, 1] }[status];
      expect(allowed, `${value}: ${status}`).toContain(places.length);
      if (status === 200) {
        expect(places).toEqual([`${place.partition}@${place.offset}`]);
      }
    }
    for (const reader of readers) {
      await reader.stop();
      expect(reader.refusals).toEqual([]);
      const lines = reader.records
        .toSorted((a, b) => a.partition - b.partition)
        .map((it) => `${it.partition}@${it.offset} ${it.timestamp} ${it.key}=${it.value}`);
      expect(lines).toEqual(log);
    }
  });
});

// A group has finished records beyond an unfinished one, and the log loses them. New records take
// their offsets. They must run, and so must the unfinished one.

import { loadMirrors } from "@millrace/broker";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { numbered, World } from "../backups/world.js";

await loadMirrors();

const keyed = (values: string[]) => values.map((value) => `${value}=${value}`);
const KEPT = ["before", "open", "after"];
const NEW = numbered(30, 100);
const LOSS = { reason: "truncated", fromOffset: 23, toOffset: 3, lostRecords: 0 };

function connect({ simulation }: World, site: Site, name: string) {
  const machine = simulation.node(name);
  const client = new Millrace({ runtime: machine.runtime(), bootstrap: site.host.urls });
  const consumer = client.consumer({ group: "jobs", topics: "jobs", from: "earliest" });
  const gaps = [];
  consumer.on("gap", (gap) => void gaps.push(gap));
  return { machine, consumer, gaps };
}

function startMember(world: World, site: Site, name: string, isFailing = () => false) {
  const { consumer, gaps, machine } = connect(world, site, name);
  const stop = new AbortController();
  const finished = [];
  const handle = (record) => {
    if (record.text() === "open" && isFailing()) {
      throw new Error("not yet");
    }
    finished.push(record.text());
  };
  const retry = { attempts: 10_000, backoffMaxMs: 1_000 };
  const run = consumer.run(handle, { concurrency: 8, orderBy: "key", retry, signal: stop.signal });
  const end = async () => {
    stop.abort();
    await run.catch(() => {});
    await consumer.close();
  };
  return { machine, finished, gaps, end };
}

/** The group finishes everything but `open`. Only the records of `KEPT` are on disk. */
async function finishBeyondOpen(world: World, isFailing = () => true) {
  const { prod, simulation } = world;
  const config = { flush: "os" };
  await prod.admin.createTopic("jobs", { partitions: 1, config });
  await prod.write("jobs", keyed(KEPT));
  await simulation.sleep(10_000);
  const member = startMember(world, prod, "first", isFailing);
  await prod.write("jobs", keyed(numbered(20)));
  await prod.until(() => member.finished.length === 22);
  await simulation.sleep(1_000);
  return member;
}

async function loseEnd(world: World) {
  await world.prod.cutPower();
  expect(await world.prod.endOffsets("jobs")).toEqual([KEPT.length]);
}

const places = {
  "the same cluster": async ({ prod }: World) => prod,
  async "a restored cluster"(world: World) {
    await world.prod.admin.backups.create();
    return (await world.restore()).site;
  },
  async "a restored topic"({ prod }: World) {
    await prod.admin.backups.create();
    await prod.admin.deleteTopic("jobs");
    await prod.admin.restoreTopic("jobs");
    return prod;
  },
  async "a promoted mirror"({ prod, simulation }: World, how = {}) {
    const standby = await Site.start(simulation, "standby");
    await standby.admin.mirrors.create("jobs", { from: prod.address, topics: "*" });
    await standby.caughtUp();
    await simulation.sleep(30_000);
    await standby.admin.mirrors.promote("jobs", how);
    return standby;
  },
  "a mirror at its cut": (world: World) =>
    places["a promoted mirror"](world, { now: true, consistent: true }),
};

it.each(Object.keys(places))("the next member runs the new records in %s", (place) =>
  World.run(async (world) => {
    (await finishBeyondOpen(world)).machine.crash();
    await loseEnd(world);
    await world.prod.write("jobs", keyed(NEW));
    await world.simulation.sleep(60_000);

    const { finished } = startMember(world, await places[place](world), "second");
    await world.simulation.sleep(60_000);
    expect(finished.sort()).toEqual(["open", ...NEW]);
  }),
);

it("a member that comes and goes before the new records hands the epoch on", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    (await finishBeyondOpen(world)).machine.crash();
    await loseEnd(world);
    const second = startMember(world, prod, "second", () => true);
    await simulation.sleep(90_000);
    second.machine.crash();
    await prod.write("jobs", keyed(NEW));

    const { finished } = startMember(world, prod, "third");
    await simulation.sleep(120_000);
    expect([...second.finished, ...finished.sort()]).toEqual(["open", ...NEW]);
  }));

it("a member that lives through the loss finishes the open record, and the new ones", () =>
  World.run(async (world) => {
    let isFailing = true;
    const { finished, gaps } = await finishBeyondOpen(world, () => isFailing);
    await loseEnd(world);
    await world.prod.write("jobs", keyed(NEW));
    await world.simulation.sleep(30_000);

    isFailing = false;
    await world.simulation.sleep(60_000);
    expect(finished.slice(22).sort()).toEqual(["open", ...NEW]);
    expect(gaps).toMatchObject([LOSS]);
  }));

it("a run that was ended by its signal hands the epoch on, and its successor reports the loss", () =>
  World.run(async (world) => {
    await (await finishBeyondOpen(world)).end();
    await loseEnd(world);
    await world.prod.write("jobs", keyed(NEW));

    const { finished, gaps } = startMember(world, world.prod, "second");
    await world.simulation.sleep(60_000);
    expect(finished.sort()).toEqual(["open", ...NEW]);
    expect(gaps).toMatchObject([LOSS]);
  }));

it("a gap names where reading continues, also if the log begins inside the new batch", () =>
  World.run(async (world) => {
    await (await finishBeyondOpen(world)).end();
    await loseEnd(world);
    const runtime = world.simulation.node("sender").runtime();
    const producer = new Millrace({ runtime, bootstrap: world.prod.host.urls }).producer();
    await producer.send(NEW.map((value) => ({ topic: "jobs", value })));
    await world.prod.admin.deleteRecords("jobs", [{ partition: 0, beforeOffset: 10 }]);

    const { finished, gaps } = startMember(world, world.prod, "second");
    await world.simulation.sleep(60_000);
    expect(finished.sort()).toEqual(NEW.slice(7));
    expect(gaps).toMatchObject([{ reason: "deleted" }, { ...LOSS, toOffset: 10 }]);
  }));

it("a later epoch that begins after the finished records is no loss", () =>
  World.run(async (world) => {
    await (await finishBeyondOpen(world)).end();
    await world.simulation.sleep(10_000);
    await world.prod.cutPower();
    await world.prod.write("jobs", keyed(NEW));

    const { finished, gaps } = startMember(world, world.prod, "second");
    await world.simulation.sleep(60_000);
    expect({ finished: finished.sort(), gaps }).toEqual({ finished: ["open", ...NEW], gaps: [] });
  }));

it("a member that has jumped to a loss hands the epoch on", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prod.admin.createTopic("jobs", { partitions: 1, config: { flush: "os" } });
    await prod.write("jobs", keyed(["before"]));
    await simulation.sleep(10_000);
    const first = startMember(world, prod, "first", () => true);
    await prod.write("jobs", keyed(["lost"]));
    await prod.until(() => first.finished.length === 2);
    await world.prod.cutPower();
    await simulation.sleep(20_000);
    await prod.write("jobs", keyed(["open"]));
    await simulation.sleep(12_000);
    await prod.write("jobs", keyed(numbered(20)));
    await prod.until(() => first.finished.length === 22);
    await simulation.sleep(1_100);
    first.machine.crash();
    await world.prod.cutPower();
    expect(await prod.endOffsets("jobs")).toEqual([2]);
    await prod.write("jobs", keyed(NEW));

    const { finished } = startMember(world, prod, "second");
    await simulation.sleep(120_000);
    expect(finished.sort()).toEqual(["open", ...NEW]);
  }));

it("a loop that has passed the loss drops the run's progress, so a restore repeats nothing", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    (await finishBeyondOpen(world)).machine.crash();
    await loseEnd(world);
    await prod.write("jobs", keyed(NEW.slice(0, 10)));
    await simulation.sleep(60_000);
    const { consumer, gaps } = connect(world, prod, "loop");
    const seen = [];
    for await (const record of consumer.records({ until: "end" })) {
      seen.push(record.text());
    }
    await consumer.close();
    expect(seen).toEqual(["open", "after", ...NEW.slice(0, 10)]);
    expect(gaps).toMatchObject([LOSS]);

    const { finished } = startMember(world, await places["a restored topic"](world), "third");
    await simulation.sleep(60_000);
    expect(finished).toEqual([]);
  }));

it("a program that takes one record in each loop goes on after the loss", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prod.admin.createTopic("jobs", { partitions: 1, config: { flush: "os" } });
    await prod.write("jobs", KEPT);
    await simulation.sleep(10_000);
    const { consumer } = connect(world, prod, "loop");
    const take = async (count: number) => {
      const seen = [];
      while (seen.length < count) {
        for await (const record of consumer) {
          seen.push(record.text());
          break;
        }
      }
      return seen;
    };
    await prod.write("jobs", numbered(20));
    await take(23);
    await loseEnd(world);
    await prod.write("jobs", NEW);

    expect(await take(30)).toEqual(NEW);
  }));

it("a reader of keys whose run has ended reports only real losses", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prod.admin.createTopic("jobs", { partitions: 1, config: { flush: "os" } });
    await prod.write("jobs", ["mine=before"]);
    await simulation.sleep(10_000);
    await world.prod.cutPower();
    await prod.write("jobs", [...keyed(numbered(10)), "mine=open"]);
    await simulation.sleep(10_000);
    const gaps = [];
    const runtime = simulation.node("reader").runtime();
    const consumer = new Millrace({ runtime, bootstrap: prod.host.urls }).consumer({
      topics: "jobs",
      keys: ["mine"],
      from: "earliest",
    });
    consumer.on("gap", (gap) => void gaps.push(gap.reason));
    const failOnOpen = (record) => {
      if (record.text() === "open") {
        throw new Error("not yet");
      }
    };
    await expect(consumer.run(failOnOpen)).rejects.toThrow("not yet");
    const seen = [];
    void consumer.run((record) => void seen.push(record.text()));
    await simulation.sleep(10_000);
    expect({ seen, gaps }).toEqual({ seen: ["open"], gaps: [] });

    await prod.write("jobs", ["other=lost", "mine=lost"]);
    await prod.until(() => seen.length === 2);
    await world.prod.cutPower();
    await prod.write("jobs", ["mine=new", "other=new", "other=new"]);
    await simulation.sleep(30_000);
    expect({ seen, gaps }).toEqual({ seen: ["open", "lost", "new"], gaps: ["truncated"] });
  }));

it("a mirror whose own epochs are higher than the source's repeats no finished record", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prod.admin.createTopic("jobs", { partitions: 1 });
    const standby = await Site.start(simulation, "standby");
    await standby.admin.mirrors.create("jobs", { from: prod.address, topics: "*" });
    await standby.caughtUp();
    standby.host.hosts[0].crash({}, 1_000);
    await simulation.sleep(30_000);
    await prod.write("jobs", keyed(KEPT));
    const { machine } = startMember(world, prod, "first", () => true);
    await simulation.sleep(30_000);
    machine.crash();
    await simulation.sleep(60_000);
    await standby.admin.mirrors.promote("jobs");

    const { finished } = startMember(world, standby, "second");
    await simulation.sleep(60_000);
    expect(finished).toEqual(["open"]);
  }));

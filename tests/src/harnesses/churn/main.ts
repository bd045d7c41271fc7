// npm run verify -- churn
//
// A consumer group of real processes under load. `random`: members are killed, frozen, stopped and started all the time.
// `rolling`: each member in turn is stopped and started again. `kill`, `freeze`: one member goes, and its partitions are taken
// over. `none`: the control run. Exit code 1 when a record is not processed, or twice without need, or by a member whose partition is
// another one's.

import { setTimeout as sleep } from "node:timers/promises";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { comesTrue } from "../../support/process/until.js";
import { Loops } from "../rig/loops.js";
import { randomFrom } from "../rig/random.js";
import { Rig } from "../rig/rig.js";
import { Fleet } from "./fleet.js";
import { judge } from "./verdict.js";

const about = "A consumer group of real processes under load, whose members come and go.";
const values = commandOptions("churn", about, {
  seconds: { kind: "amount", default: 120, help: "how long it lasts" },
  workers: { kind: "count", default: 20, help: "members of the group" },
  partitions: { kind: "count", default: 100, help: "of the topic" },
  rate: { kind: "count", default: 1_000, help: "records per second" },
  scenario: {
    kind: "text",
    of: ["random", "rolling", "kill", "freeze", "none"],
    default: "random",
    help: "what happens to them",
  },
  seed: { kind: "seed", help: "the same schedule again" },
  json: { kind: "flag", help: "prints the result as JSON" },
});
const { partitions, seed, workers } = values;
/** Between two batches of records. */
const TICK_MS = 50;
const CATCH_UP_MS = 120_000;

const draw = randomFrom(seed);
const random = (below: number): number => Math.floor(draw() * below);

/** Resolves to how many partitions have to move at least; undefined: that depends on chance. */
type Scenario = (fleet: Fleet, isOver: () => boolean) => Promise<number | undefined>;

const scenarios: Readonly<Record<typeof values.scenario, Scenario>> = {
  async none(_, isOver) {
    while (!isOver()) {
      await sleep(100);
    }
    return 0;
  },
  async random(fleet, isOver) {
    while (!isOver()) {
      await sleep(200 + random(1_800));
      const { running } = fleet;
      const worker = running[random(running.length)] ?? 0;
      const idle = Array.from({ length: workers }, (_, index) => index).filter(
        (index) => !running.includes(index),
      );
      const deed = random(5);
      if (idle.length > 0 && (deed < 2 || running.length < workers / 2)) {
        fleet.start(idle[random(idle.length)] ?? 0);
      } else if (deed === 2) {
        await fleet.kill(worker);
      } else if (deed === 3) {
        await fleet.stop(worker);
      } else {
        fleet.freeze(worker);
        await sleep(random(4_000));
        fleet.thaw(worker);
      }
    }
    return undefined;
  },
  async rolling(fleet, isOver) {
    let count = 0;
    for (const worker of fleet.running) {
      if (!isOver()) {
        await fleet.stop(worker);
        fleet.start(worker);
        count++;
        await sleep(2_000);
      }
    }
    // A member's share goes to the others when it stops, and as much comes back when it starts.
    return Math.floor((2 * count * partitions) / workers);
  },
  async kill(fleet) {
    await fleet.kill(0);
    await sleep(10_000);
    return Math.floor(partitions / workers);
  },
  async freeze(fleet) {
    fleet.freeze(0);
    await sleep(45_000);
    fleet.thaw(0);
    await sleep(2_000);
    return Math.floor((2 * partitions) / workers);
  },
};

async function main(): Promise<number> {
  await using rig = await Rig.standalone(scratchFolder("churn"));
  using fleet = new Fleet(rig.url, rig.directory);
  const { client } = rig;
  await client.admin().createTopic("work", { partitions });
  for (let worker = 0; worker < workers; worker++) {
    fleet.start(worker);
  }
  const producer = client.producer();
  let sent = 0;
  const isAllRead = async (): Promise<boolean> => {
    const offsets = await client.admin().listGroupOffsets("churn");
    return offsets.reduce((sum, { offset }) => sum + offset, 0) >= sent;
  };
  const hasSettled = async (): Promise<boolean> => {
    const { members, state } = await client.admin().describeGroup("churn");
    return members.length === workers && state === "stable";
  };
  const send = async (): Promise<void> => {
    const count = Math.round((values.rate * TICK_MS) / 1_000);
    const records = Array.from({ length: count }, () => {
      const number = sent++;
      return { topic: "work", partition: number % partitions, value: String(number) };
    });
    await producer.send(records);
  };
  await send();
  while (!(await isAllRead())) {
    await sleep(100);
  }
  const load = new Loops();
  load.repeat(() => Promise.all([send(), sleep(TICK_MS)]));
  while (!(await hasSettled())) {
    await sleep(200);
  }
  // The coordinator has, and the members begin.
  await sleep(1_000);
  const fromMs = Date.now();
  const endMs = fromMs + values.seconds * 1_000;
  const leastMoves = await scenarios[values.scenario](fleet, () => Date.now() >= endMs);
  const untilMs = Date.now();
  await load.stop();
  for (const worker of fleet.running) {
    fleet.thaw(worker);
  }
  if (fleet.running.length === 0) {
    fleet.start(0);
  }
  await comesTrue(isAllRead, { pollMs: 100, timeoutMs: CATCH_UP_MS });
  await fleet.stopAll();
  const diaries = fleet.diaries();
  const { findings, ...verdict } = judge(diaries, sent, { fromMs, untilMs });
  const {
    doubleOwners,
    longestGapMovedMs,
    longestGapStayedMs,
    longestTakeoverMs,
    lost,
    moves,
    needlesslyRepeated,
    repeated,
  } = verdict;
  console.log(
    values.json
      ? JSON.stringify({
          scenario: values.scenario,
          seed,
          lives: diaries.length,
          leastMoves,
          ...verdict,
          findings,
        })
      : `${values.scenario} (seed ${seed}): ${diaries.length} processes, ${sent} records; ${lost} lost, ${doubleOwners} double owners; ` +
          `${repeated} repeated, ${needlesslyRepeated} without need, ${moves} moves${leastMoves === undefined ? "" : ` (at least ${leastMoves})`}; longest gap ${longestGapStayedMs} ms where the owner stayed, ${longestGapMovedMs} ms where it changed; longest takeover ${longestTakeoverMs} ms\n  ${findings.join("\n  ")}`,
  );
  return lost + doubleOwners + needlesslyRepeated === 0 ? 0 : 1;
}

process.exitCode = await main();

// The holds suite: months pass in a cluster with default retention, abandoned groups, stuck jobs, open
// letters, absent coordinators and tight disks. No record that is still needed may be deleted, unless a
// recorded bound has ended its hold, and no step may run twice. Once all work is done, every log must be empty.

import type { ResponseOf } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { type Planted, submitting, withMethod } from "../cluster/planted-bugs.js";
import { Shell } from "../operator/shell.js";
import { Site, type Stored } from "../site.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { fillDisks, passDays } from "./calendar.js";
import { Checkout } from "./checkout.js";
import { demand, GROUPS, Shop } from "./shop.js";

const STEPS = 22;

type Holds = ResponseOf<"describeHolds">;

/** The leader makes something else of the coordinators' answers. */
const hearing = (change: (answer: Promise<Holds>) => Promise<Holds>): Planted => ({
  changeBroker(parts) {
    const { nodes } = parts;
    if (nodes === undefined) {
      return parts;
    }
    const request = async (...call: Parameters<typeof nodes.request>): Promise<unknown> =>
      call[1] === "describeHolds"
        ? { body: await change(nodes.request(...call).then(({ body }) => body as Holds)) }
        : await nodes.request(...call);
    return { ...parts, nodes: withMethod(nodes, "request", request) };
  },
});

/**
 * A bug of the pass over the steps: whether it trims the log's first record too. That pass asks only its
 * own broker, where no request can be changed, so the suite makes the trim for it.
 * @param former the first record after the last wait
 */
type Overtrim = (first: Stored, former: Stored | undefined) => boolean;

/** Only the broker's records have no value. */
const overtrims = {
  "trims-steps-without-a-gap": (first) => first.value === null,
  "does-not-renew-a-gap": (first, former) =>
    first.value === null && former?.value === null && former.key === first.key,
  "trims-the-steps-of-unfinished-jobs": (first) => first.value !== null,
} satisfies Record<string, Overtrim>;

const allShards = Array.from({ length: 16 }, (_, shard) => shard);

const bugs = {
  "takes-silence-for-no-holder": hearing(async (answer) => ({
    shards: allShards,
    holders: (await answer.catch(() => undefined))?.holders ?? [],
  })),
  "overlooks-a-waiting-job": hearing(async (answer) => {
    const { holders, shards } = await answer;
    const later = holders.map((it) => (it.kind === "jobs" ? { ...it, offset: it.offset + 3 } : it));
    return { shards, holders: later };
  }),
  "ends-a-hold-unrecorded": { changeBroker: submitting("endHolds", () => ({ ends: [] })) },
} satisfies Record<string, Planted>;

type Bug = keyof typeof bugs | keyof typeof overtrims;

async function play(
  simulation: Simulation,
  site: Site,
  { checkout, shop }: { readonly checkout: Checkout; readonly shop: Shop },
  { desk, overtrim }: { readonly desk: Shell; readonly overtrim: Overtrim | undefined },
): Promise<void> {
  const { random } = simulation;
  const pick = <T>(choices: readonly T[]): T => choices[random.below(choices.length)] as T;
  let former: Stored | undefined;
  const wait = async (days: number): Promise<void> => {
    shop.day += days;
    checkout.noteBounds(false);
    await passDays(simulation, site, days, ["app"]);
    const [first] = overtrim ? await site.records("payments-steps") : [];
    if (first && overtrim?.(first, former)) {
      await site.admin.deleteRecords("payments-steps", [
        { partition: first.partition, beforeOffset: first.offset + 1 },
      ]);
    }
    former = first;
  };
  const runGroup = async (group: string): Promise<void> => {
    const remedy = await shop.runGroup(group);
    if (remedy !== undefined) {
      const { isSuccess, text } = await desk.run(`${remedy} --yes`, targetOf(simulation, site));
      demand(isSuccess, `${remedy} fails: ${text}`);
      demand((await shop.runGroup(group)) === undefined, `${group} fails again after ${remedy}`);
    }
  };
  const deeds: Record<string, () => Promise<void>> = {
    orders: () => shop.sendOrders(1 + random.below(12), random.below(3) === 0),
    "more orders": () => shop.sendOrders(12, false),
    "a group runs": () => runGroup(pick(GROUPS)),
    jobs: () =>
      shop.addJobs([1, 2, 3].map(() => pick(["done", "done", "failed", "stuck"] as const))),
    "a worker runs": () => shop.work(false),
    payments: () =>
      checkout.pay([1, 2, 3].map(() => pick(["done", "done", "failed", "waits"] as const))),
    "failed payments return": () =>
      pick([() => checkout.retry(false), () => checkout.retry(true), () => checkout.sendBack()])(),
    "payments run": () => checkout.work(random.below(2) === 0),
    "days pass": () => wait(pick([1, 4, 8])),
    "weeks pass": () => wait(pick([15, 30, 50])),
    async "brokers are away"() {
      for (const host of site.host.hosts.filter(() => random.below(2) === 0)) {
        host.crash({ powerLoss: true }, 5_000 + random.below(20_000));
      }
      await simulation.sleep(50_000);
    },
    async "each broker is away after a week"() {
      await wait(8);
      for (const machine of site.machines) {
        // After a restart, one broker may lead the logs and all their coordinators.
        await site.admin.electLeaders("preferred");
        machine.pause(8_000);
        await simulation.sleep(20_000);
      }
    },
    async "disks fill"() {
      shop.wasTight = true;
      checkout.noteBounds(true);
      await fillDisks(site, pick([72, 82, 90]));
      await simulation.sleep(10_000);
      site.host.calm();
      await simulation.sleep(70_000);
    },
  };
  await shop.open();
  await checkout.pay(["failed", "done"]);
  for (const group of GROUPS.slice(random.below(GROUPS.length))) {
    await runGroup(group);
  }
  for (let step = 0; step < STEPS; step++) {
    const [name, deed] = pick(Object.entries(deeds));
    shop.note(name);
    await deed();
    await shop.check();
  }
  await wait(1);
  await shop.finishJobs();
  await checkout.finish();
  for (const group of GROUPS) {
    await runGroup(group);
  }
  // Few draws leave a letter open until its gap is old too, so each seed ends with that.
  await checkout.pay(["waits"]);
  await checkout.pay(["failed"]);
  await wait(46);
  await checkout.work(true);
  await wait(2);
  await wait(2);
  await pick([() => checkout.retry(false), () => checkout.sendBack()])();
  await checkout.finish();
  await wait(8);
  for (const topic of await site.admin.describeTopics()) {
    const left = topic.ok && !topic.isInternal && topic.partitions.find((it) => it.sizeBytes !== 0);
    demand(!left, `no reader needs ${topic.name}, but it has ${JSON.stringify(left)}`);
  }
}

const targetOf = (simulation: Simulation, site: Site) => ({
  runtime: { ...simulation.node("app").runtime(), logger: silentLogger },
  bootstrap: site.address,
});

/** Opening it takes longer than a seed. */
let shell: Shell | undefined;

async function runSeed({ bug, log, seed }: SeedOptions<Bug>): Promise<SeedResult> {
  shell ??= await Shell.open();
  const desk = shell;
  const simulation = new Simulation({ seed, maxVirtualMs: 7_200_000, ...(log && { log }) });
  let shop: Shop | undefined;
  const problem = await simulation
    .run(async () => {
      simulation.node("app");
      const broker = { "log.retention.check.interval.ms": "1000" };
      const planted = new Map(Object.entries(bugs)).get(bug ?? "") ?? {};
      const overtrim = new Map<string, Overtrim>(Object.entries(overtrims)).get(bug ?? "");
      const site = await Site.start(simulation, "prod", { nodes: 3, broker, planted });
      await using client = new Millrace({
        ...targetOf(simulation, site),
        bootstrap: site.host.urls,
      });
      shop = new Shop(simulation, site, client);
      await play(
        simulation,
        site,
        { shop, checkout: new Checkout(simulation, shop, client) },
        { desk, overtrim },
      );
    })
    .then(() => undefined, String);
  const { day = 0, seen = new Map(), storedCount = 0 } = shop ?? {};
  return {
    seed,
    problem,
    counts: day > 16 && storedCount > 0,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: seen,
    acknowledged: storedCount,
    read: storedCount,
  };
}

export const holdsSuite: Suite<Bug> = {
  name: "holds",
  unit: "records",
  bugs: Object.keys({ ...bugs, ...overtrims }) as Bug[],
  plantedSeedsMax: 20,
  rareBugs: { "takes-silence-for-no-holder": 12 },
  requiredFaults: [
    "a group holds",
    "a hold ends by age",
    "a hold gives way",
    "a run fails",
    "a retry is refused",
    "a retry keeps its steps",
  ],
  faultsSeenWithin: 40,
  run: runSeed,
};

// A worker or its broker dies before or after each write of one run, and the notification comes at that moment.

import { silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { defineQueue, json, Millrace } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";

const books = defineQueue("books", { steps: true, result: json(), lockMs: 3_000 });
const pages = defineQueue("pages", { result: json(), lockMs: 3_000 });
const WRITES = ["appendKeys", "produceExpecting", "produce", "endTxn", "queueAcknowledge"];

interface Point {
  readonly victim: "worker" | "broker";
  readonly moment: "before" | "after";
  readonly write: number;
}

/** Resolves to the write at which the victim has died; undefined if the run had fewer. */
function play({ moment, victim, write }: Point): Promise<string | undefined> {
  const simulation = new Simulation({ seed: write, maxVirtualMs: 900_000 });
  return simulation.run(async () => {
    const site = await Site.start(simulation, "eu");
    const clientOn = (name: string) =>
      new Millrace({
        runtime: { ...simulation.node(name).runtime(), logger: silentLogger },
        bootstrap: site.host.urls,
      });
    const app = clientOn("app");
    const queue = app.queue(books);
    await Promise.all([queue.ready(), app.queue(pages).ready()]);
    const { jobId } = await queue.add({});
    const plans = new Set<number>();
    let tries = 0;
    const work = (client: Millrace) => {
      void client.queue(pages).work(({ data }) => data * 2);
      void client.queue(books).work(async (job) => {
        plans.add(await job.step("plan", () => ++tries));
        return [await job.children("parts", pages, [1, 2]), await job.waitFor("go")];
      });
    };
    const worker = clientOn("worker");
    const cluster = Client.clusterOf(worker);
    const request = cluster.request.bind(cluster);
    let [count, struck] = [0, undefined as string | undefined];
    const strike = (api: string) => {
      struck = api;
      void queue.notify(jobId, "go", "yes");
      if (victim === "broker") {
        site.host.hosts[0]?.crash({ powerLoss: true }, 1_000);
      } else {
        simulation.node("worker").crash();
        work(clientOn("successor"));
      }
    };
    cluster.request = (target, api, ...rest) => {
      const isChosen = WRITES.includes(api) && count++ === write;
      if (isChosen && moment === "before") {
        strike(api);
      }
      if (isChosen && victim === "worker") {
        // A dead process neither sends nor hears anything more.
        const end = moment === "after" && request(target, api, ...rest).then(() => strike(api));
        return Promise.resolve(end).then(() => new Promise(() => {}));
      }
      const answer = request(target, api, ...rest);
      return isChosen && moment === "after" ? answer.finally(() => strike(api)) : answer;
    };
    work(worker);
    await simulation.sleep(5_000);
    if (struck === undefined) {
      await queue.notify(jobId, "go", "yes");
    }
    const result = await queue.result(jobId, { timeoutMs: "5m" });
    expect([result, plans.size], `at write ${write}, ${struck}`).toEqual([[[2, 4], "yes"], 1]);
    return struck;
  });
}

it.each([
  ["worker", "before"],
  ["worker", "after"],
  ["broker", "before"],
  ["broker", "after"],
] as const)(
  "ends a run whose %s dies %s each write",
  { timeout: 300_000 },
  async (victim, moment) => {
    const writes = [];
    let api = await play({ victim, moment, write: 0 });
    while (api !== undefined) {
      writes.push(api);
      api = await play({ victim, moment, write: writes.length });
    }
    expect(writes).toEqual(expect.arrayContaining(WRITES));
  },
);

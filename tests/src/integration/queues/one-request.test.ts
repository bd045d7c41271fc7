// A broker answers each question about a job whole, and a change says what it did.

import { ClusterClient } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import { defineQueue, json, Millrace } from "millrace";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { withSites } from "../mirrors/sites.js";
import { simulated } from "../sdk/sdk-world.js";
import { killLeader, TOPIC } from "./controlled-queue.js";

const reports = (options = {}) =>
  defineQueue(TOPIC, { result: json(), retry: { attempts: 1 }, ...options });
const echo = ({ data }) => (data === "bad" ? Promise.reject(new Error("no paper")) : data);
const outcomeOf = (call) => call.catch(({ code }) => code);

it.each([1, 8])(
  "takes one request for each call, with %i partitions on three brokers",
  (partitions) =>
    simulated(
      async ({ client, connect, sleep }) => {
        const queue = client.queue(reports({ partitions }));
        const worker = connect();
        void worker.queue(reports()).work(echo);
        await queue.add("bad", { id: "failed" });
        await queue.add("May", { id: "done" });
        const { jobId } = await queue.add("June", { delayMs: 1 });
        await sleep(5_000);
        await worker.close();
        await queue.result(jobId);
        for (const id of ["a", "b", "c"]) {
          await queue.add(1, { id: `waiting-${id}` });
          await queue.add(1, { id: `delayed-${id}`, delayMs: "1h" });
        }
        using requests = vi.spyOn(ClusterClient.prototype, "request");
        const once = async (api, call) => {
          requests.mockClear();
          const outcome = await outcomeOf(call());
          expect(requests.mock.calls.map(([, name]) => name)).toEqual([api]);
          return outcome;
        };
        for (const id of ["done", "failed", "waiting-a", "delayed-a", "unknown"]) {
          expect((await once("findJob", () => queue.job(id))).state).toBe(id.split("-")[0]);
        }
        for (const id of ["waiting-a", "delayed-a", "done"]) {
          expect(await once("changeJob", () => queue.remove(id))).toBe(id !== "done");
        }
        const ends = {
          done: "May",
          [jobId]: "June",
          failed: "JOB_FAILED",
          "delayed-a": "JOB_REMOVED",
          unknown: "UNKNOWN_JOB",
        };
        for (const [id, end] of Object.entries(ends)) {
          expect(await once("awaitJobs", () => queue.result(id))).toBe(end);
        }
        expect(await once("countJobs", () => queue.counts())).toMatchObject({
          delayed: 2,
          waiting: 2,
        });
        expect(await once("changeJob", () => queue.retryNow("delayed-b"))).toBe(true);
        expect(await once("sweepJobs", () => queue.clear())).toBe(4);
      },
      { nodes: 3 },
    ),
);

describe("a change", () => {
  it("that lacks a right changes nothing", () =>
    simulated(async ({ client, world: { prod, simulation } }) => {
      const queue = client.queue(reports());
      await queue.add(1, { id: "both" });
      await queue.add(2, { id: "both", delayMs: "1h", replace: true });
      await queue.add(3, { id: "delayed", delayMs: "1h" });
      const password = "a-password-for-this-test";
      await prod.admin.users.create("app", password);
      const connect = (auth) =>
        new Millrace({
          bootstrap: prod.host.urls,
          runtime: simulation.node(`as-${Object.keys(auth)[0]}`).runtime(),
          auth,
        });
      await using owner = connect({ username: "app", password });
      const rights = [
        ["read", "topic"],
        ["write", "topic"],
        ["describe", "group"],
      ].map(([operation, resourceType]) => ({
        operation,
        resourceType,
        patternType: "literal",
        name: TOPIC,
      }));
      const { token } = await owner.admin().tokens.create({ rights });
      await using sender = connect({ token });
      const limited = sender.queue(reports());
      const calls = [limited.remove("both"), limited.retryNow("both"), limited.clear()];
      expect(new Set(await Promise.all(calls.map(outcomeOf)))).toEqual(
        new Set(["GROUP_AUTHORIZATION_FAILED"]),
      );
      expect(await outcomeOf(limited.result("both"))).toBe("TOPIC_AUTHORIZATION_FAILED");
      for (const state of ["done", "failed"]) {
        expect(await outcomeOf(limited.jobs({ state }))).toBe("TOPIC_AUTHORIZATION_FAILED");
      }
      expect((await limited.jobs({ state: "delayed" })).jobs).toHaveLength(2);
      expect((await limited.jobs({ state: "waiting" })).jobs).toHaveLength(1);
      expect(await limited.counts()).toMatchObject({ delayed: 2, waiting: 1 });
      expect(await limited.remove("delayed")).toBe(true);
    }));

  it("that fails half way says how many jobs it has changed, and can be repeated", () =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(reports());
      await Promise.all([queue.add(1), queue.add(2, { delayMs: "1h" })]);
      const { queues, scheduled } = client.admin();
      const jobs = [
        ...(await queues.jobs(TOPIC, { state: "waiting" })),
        ...(await scheduled.list()).records,
      ];
      const { request } = ClusterClient.prototype;
      const failing = vi.spyOn(ClusterClient.prototype, "request");
      onTestFinished(() => failing.mockRestore());
      failing.mockImplementation(function (target, api, body, ...rest) {
        return api === "changeQueueJobs" && body.jobs.length > 0
          ? Promise.reject(new MillraceError("LEADER_NOT_AVAILABLE"))
          : request.call(this, target, api, body, ...rest);
      });
      await expect(queues.remove(TOPIC, jobs)).rejects.toMatchObject({ details: { changed: 1 } });
      failing.mockRestore();
      await sleep(100);
      expect(await queues.remove(TOPIC, jobs)).toBe(1);
    }));
});

describe("a wait", () => {
  it("stays with its job through a failover, although the id is used again", () =>
    simulated(
      async ({ client, sleep, world: { prod } }) => {
        const queue = client.queue(reports());
        await queue.add("May", { id: "a" });
        const result = queue.result("a");
        await sleep(3_000);
        await queue.add("June", { id: "a", delayMs: 1, replace: true });
        await killLeader(prod, 20_000);
        void queue.work(echo);
        expect([await result, await queue.result("a")]).toEqual(["May", "June"]);
      },
      { nodes: 3 },
    ));

  it.each([
    ["is reversed", "May"],
    ["stays blocked", "POLICY_VIOLATION"],
  ])("lasts through a promotion, and ends at an old cluster that %s", (fate, end) =>
    withSites(async ({ eu, simulation, us }) => {
      const [old, promoted] = [eu, us].map(({ host, name }) =>
        new Millrace({
          bootstrap: host.urls,
          runtime: simulation.node(`app-${name}`).runtime(),
        }).queue(reports()),
      );
      await old.ready();
      const jobs = [await old.add("May"), await old.add("May", { delayMs: "25s" })];
      await us.admin.mirrors.create("*", { from: eu.address });
      await us.caughtUp();
      await simulation.sleep(12_000);
      const waits = [old, promoted].flatMap((queue) =>
        jobs.map(({ jobId }) => outcomeOf(queue.result(jobId))),
      );
      await simulation.sleep(1_000);
      await us.admin.mirrors.promote("*");
      // The delayed job has left the old cluster before this wait begins.
      await simulation.sleep(3_000);
      waits.push(outcomeOf(old.result(jobs[1].jobId)));
      await simulation.sleep(100);
      if (fate === "is reversed") {
        await eu.admin.mirrors.reverse("*", { from: us.address });
      }
      void promoted.work(echo);
      expect(await Promise.all(waits)).toEqual([end, end, "May", "May", end]);
      const { body } = await us.client.request("any", "describeQueueSettings", {
        groupId: TOPIC,
        catchesUp: true,
      });
      expect(body.createdTopics).toContain(`${TOPIC}-results`);
    }),
  );
});

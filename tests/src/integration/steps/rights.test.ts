// Jobs with steps, where each part of a service has only the rights that the reference lists. In virtual time.

import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { SimulatedQueue } from "../queues/simulated-queue.js";

const books = defineQueue("books", { steps: true, result: json() });
const pages = defineQueue("pages", { result: json() });

const allow = (resourceType: string, name: string, ...operations: string[]) =>
  operations.map((operation) => ({
    principal: "ANONYMOUS",
    patternType: "literal",
    effect: "allow",
    operation,
    resourceType,
    name,
  }));
const toSee = (queue: string) => [
  ...[queue, `${queue}-results`, `${queue}-dead`].flatMap((it) => allow("topic", it, "read")),
  ...allow("group", queue, "describe"),
];
const toWork = (queue: string) => [
  ...allow("topic", queue, "read"),
  ...allow("group", queue, "read"),
  ...allow("topic", `${queue}-dead`, "write"),
  ...allow("topic", `${queue}-results`, "write"),
];
const onSteps = (...operations: string[]) =>
  ["books-steps", "books-wakes"].flatMap((it) => allow("topic", it, ...operations));
const ofParents = [
  ...toWork("books"),
  ...onSteps("read", "write"),
  ...allow("group", "books-wakes", "read"),
  ...toSee("pages"),
  ...allow("topic", "pages", "write"),
  ...allow("group", "pages", "read"),
  ...allow("group", "millrace-dead-letters-pages-dead", "read"),
  ...allow("transactionalId", "*", "write"),
];

it("runs a job with children and a notification", () =>
  SimulatedQueue.run({}, async ({ simulation, site }) => {
    const { admin } = site;
    const as = async (rules, work) => {
      await admin.acls.add(rules);
      await simulation.sleep(1_000);
      const client = clientOf(site);
      const [value] = await Promise.all([work(client), simulation.sleep(5_000)]);
      await client.close();
      await admin.acls.remove(rules);
      return value;
    };
    const failures = [];
    const stages = [];
    const work = (definition, handler) => (client) => {
      client
        .queue(definition)
        .work(handler)
        .catch((error) => failures.push(error));
    };
    const parent = work(books, async (job) => {
      const parts = await job.children("parts", pages, [1, 2]);
      stages.push("children");
      return [parts, await job.waitFor("go")];
    });
    const first = clientOf(site);
    await Promise.all([books, pages].map((it) => first.queue(it).ready()));
    await first.close();
    await admin.users.create("root", "the superuser's password");
    await admin.acls.add([
      { ...allow("everything", "", "all")[0], principal: "root" },
      ...allow("cluster", "", "all"),
    ]);
    await admin.acls.enforce();

    await as(allow("topic", "books", "write"), (it) => it.queue(books).add({}, { id: "one" }));
    await as(ofParents, parent);
    // A child is not done before its parent has the result.
    await as(
      toWork("pages"),
      work(pages, ({ data }) => data * 2),
    );
    expect(
      await as(toSee("pages"), (it) => it.queue(pages).counts({ states: ["done", "failed"] })),
    ).toEqual({ done: 0, failed: 0 });
    await as(
      [...toWork("pages"), ...onSteps("write")],
      work(pages, ({ data }) => data * 2),
    );
    await as(ofParents, parent);
    expect([failures, stages]).toEqual([[], ["children"]]);
    await as(
      [...toSee("books"), ...onSteps("write"), ...allow("topic", "books-steps", "read")],
      (it) => it.queue(books).notify("one", "go", "yes"),
    );
    await as(ofParents, parent);
    expect(failures).toEqual([]);
    expect(await as(toSee("books"), (it) => it.queue(books).job("one"))).toMatchObject({
      state: "done",
      result: [[2, 4], "yes"],
    });
  }));

// The roles of topics: who declares them, what they hold, and how copies get them.

import { defineQueue, json } from "millrace";
import { describe, expect, it } from "vitest";
import { type Scene, scenario } from "./scenario.js";

const signups = defineQueue("signups", { steps: true, result: json(), retry: { attempts: 1 } });

async function rolesOf({ admin }: Pick<Scene, "admin">): Promise<Record<string, string>> {
  const topics = await admin.describeTopics();
  return Object.fromEntries(
    topics.flatMap((it) =>
      it.ok && it.role ? [[it.name, `${it.role.role} ${it.role.owner}`]] : [],
    ),
  );
}

async function runSignups({ client, sleep }: Scene): Promise<void> {
  const worker = client.queue(signups).worker();
  void worker.run((job) => job.step("address", () => "an address"));
  await client.queue(signups).add({});
  await sleep(5_000);
  await worker.close();
}

/** Lets a group fail on all of `orders`. */
async function failOrders(
  { client, sleep }: Scene,
  deadLetter: string,
  group = "billing",
): Promise<void> {
  await using consumer = client.consumer({ group, topics: "orders" });
  const options = { retry: { attempts: 1 }, deadLetter };
  void consumer.run(() => Promise.reject(new Error("no total")), options);
  await sleep(5_000);
}

async function withOrder(scene: Scene): Promise<void> {
  await scene.admin.createTopic("orders", { partitions: 1 });
  await scene.prod.write("orders", ["bad"]);
}

/** Writes a letter as a client that declares nothing. */
async function writeLetter({ admin, client }: Scene, topic: string, source: string): Promise<void> {
  await admin.createTopic(topic, { partitions: 1 });
  const headers = [{ key: "__dlq.errors.topic", value: source }];
  await client.producer().send({ topic, value: "failed", headers });
}

describe("a queue", () => {
  it("gives its five topics their roles", () =>
    scenario(async (scene) => {
      await runSignups(scene);
      expect(await rolesOf(scene)).toEqual({
        signups: "jobs signups",
        "signups-results": "results signups",
        "signups-steps": "steps signups",
        "signups-wakes": "wakes signups",
        "signups-dead": "letters signups",
      });
    }));

  it.each([false, true])(
    "keeps steps for a deleted topic of letters only while a backup has it (created again: %s)",
    (isCreated) =>
      scenario(async (scene) => {
        await runSignups(scene);
        await scene.admin.backups.create();
        await scene.admin.deleteTopic("signups-dead");
        if (isCreated) {
          await scene
            .connect()
            .queue(defineQueue("signups", { steps: true }))
            .ready();
        }
        await scene.days(2);
        expect(await scene.startOf("signups-steps")).toBe(0);
        await scene.days(40);
        await scene.admin.backups.create();
        await scene.sleep(120_000);
        expect(await scene.startOf("signups-steps")).toBe(1);
      }),
  );

  it("takes an equal retention of its letters for a copy, but only once", () =>
    scenario(async (scene) => {
      const { admin, client, days, sleep, startOf } = scene;
      const config = { "retention.ms": "30d" };
      await admin.createTopics(["mails", "mails-dead"].map((name) => ({ name, config })));
      const queue = client.queue(defineQueue("mails", { retry: { attempts: 1 } }));
      const worker = queue.worker();
      void worker.run(() => Promise.reject(new Error("down")));
      await queue.add({});
      await sleep(5_000);
      await worker.close();
      await days(31);
      expect(await startOf("mails-dead")).toBe(0);
      await admin.alterConfig({ topic: "mails-dead" }, { set: config });
      await queue.ready();
      await days(1);
      expect(await startOf("mails-dead")).toBe(1);
    }));
});

describe("a dead-letter topic", () => {
  it("is declared by its readers, and stays cleared", () =>
    scenario(async (scene) => {
      const { cli, days, startOf } = scene;
      await withOrder(scene);
      await failOrders(scene, "failed");
      await failOrders(scene, "failed", "audit");
      expect((await cli("topics role failed")).text).toContain("letters of billing, shared");
      await days(8);
      expect(await startOf("failed")).toBe(0);
      expect(await cli("topics role failed --clear")).toMatchObject({ isSuccess: false });
      expect((await cli("topics role failed --clear --yes")).text).toContain("role none");
      await failOrders(scene, "failed");
      await scene.sleep(3_000);
      expect(await startOf("failed")).toBe(2);
    }));

  it("is not one that its reader reads", () =>
    scenario(async (scene) => {
      await scene.admin.createTopic("orders");
      await using consumer = scene.client.consumer({
        group: "billing",
        topics: "orders",
        mode: "queue",
      });
      consumer.run(() => {}, { deadLetter: "orders" }).catch(() => {});
      await scene.sleep(5_000);
      expect(await rolesOf(scene)).toEqual({});
    }));

  it("is not a topic with a letter that names it", () =>
    scenario(async (scene) => {
      await writeLetter(scene, "orders", "orders");
      expect((await scene.cli("cluster health")).text).not.toContain("dead letter");
      await scene.days(8);
      expect(await scene.startOf()).toBe(1);
    }));

  it.each([
    ["--set letters", 0],
    ["--clear", 1],
  ])("is guessed without a role, until health's %s decides", (decision, start) =>
    scenario(async (scene) => {
      const { cli, days, sleep, startOf } = scene;
      await writeLetter(scene, "failed", "orders");
      await days(8);
      const command = `topics role failed ${decision}`;
      expect([await startOf("failed"), (await cli("cluster health")).text]).toEqual([
        0,
        expect.stringContaining(`millrace ${command}`),
      ]);
      expect(await cli(`${command} --yes`)).toMatchObject({ isSuccess: true });
      await sleep(3_000);
      expect(await startOf("failed")).toBe(start);
      expect((await cli("cluster health")).text).not.toContain("topics role");
    }),
  );

  it("keeps its role under another name, without the owner", () =>
    scenario(async (scene) => {
      await withOrder(scene);
      await failOrders(scene, "failed");
      await scene.admin.backups.create();
      await scene.admin.restoreTopic("failed", { as: "copy" });
      expect(await rolesOf(scene)).toEqual({ failed: "letters billing", copy: "letters " });
    }));
});

it("refuses a queue's role for a topic that its clients would not find", () =>
  scenario(async (scene) => {
    await withOrder(scene);
    expect(await scene.cli("topics role orders --set steps --owner mails")).toMatchObject({
      isSuccess: false,
      text: expect.stringContaining("NAME-steps"),
    });
  }));

describe("a queue with a waiting job and no worker", () => {
  async function withWake({ client, sleep }: Scene): Promise<void> {
    const queue = client.queue(signups);
    const worker = queue.worker();
    void worker.run((job) => job.waitFor("confirmed"));
    await queue.add({}, { id: "ada" });
    await sleep(5_000);
    await worker.close();
    await queue.notify("ada", "confirmed", true);
    await sleep(120_000);
  }

  it("keeps its wake jobs: health advises no deletion of them, and the command refuses it", () =>
    scenario(async (scene) => {
      await withWake(scene);
      const { text } = await scene.cli("cluster health");
      expect.soft(text).toContain("Queue signups-wakes has no workers");
      expect.soft(text).not.toContain("delete signups-wakes");
      expect(await scene.cli("queues delete signups-wakes --yes")).toMatchObject({
        isSuccess: false,
        text: expect.stringMatching(/millrace queues delete signups$/m),
      });
      expect(await rolesOf(scene)).toHaveProperty("signups-wakes");
    }));

  it("is deleted with a word on its children, and on the wake jobs that stay with its steps", () =>
    scenario(async (scene) => {
      await withWake(scene);
      const cleared = await scene.notes("topics role signups-steps --clear");
      expect.soft(cleared).toContain("topics role signups-steps --set steps --owner signups");
      const notes = await scene.notes("queues delete signups --yes");
      expect.soft(notes).toContain("Any children of its unfinished jobs go on");
      expect(notes).toMatch(/signups-steps stays.*\n.*signups-wakes stays/);
      expect(await scene.cli("queues delete signups-wakes --yes")).toMatchObject({
        isSuccess: true,
      });
    }));
});

it("tells a script how many letters a cleared role would release, and names an unknown role", () =>
  scenario(async (scene) => {
    await withOrder(scene);
    await failOrders(scene, "failed");
    expect.soft(await scene.notes("topics role failed --clear")).toContain("1 open dead letter");
    expect((await scene.cli("topics role failed --set letter")).text).toContain('no role "letter"');
  }));

it("names each group that a deletion concerns, and those that a refusal leaves", () =>
  scenario(async (scene) => {
    await withOrder(scene);
    await failOrders(scene, "failed");
    await failOrders(scene, "failed", "audit");
    const notes = await scene.notes("groups delete billing missing audit --yes");
    expect.soft(notes).toContain("The group audit loses its place");
    expect(notes).toContain("The command stops at missing, and does not change audit.");
  }));

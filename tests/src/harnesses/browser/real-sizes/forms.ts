// An action does what its dialog said, with the mouse or with the keyboard alone.

import assert from "node:assert/strict";
import { defineQueue } from "millrace";
import { until } from "../../../support/process/until.js";
import { failJobs } from "./jobs.js";
import { type Cases, type Scene, times } from "./scene.js";

/** Presses Tab until the element with this text or label has the focus. */
async function tabTo({ page }: Scene, name: string): Promise<void> {
  const focused = `document.activeElement.getAttribute("aria-label") ?? document.activeElement.textContent.trim()`;
  for (let presses = 0; (await page.evaluate(focused)) !== name; presses++) {
    assert.ok(presses < 80, `the keyboard does not reach ${name}`);
    await page.keyboard.press("Tab");
  }
}

export const formCases: Cases = {
  async "the link of a paused key selects exactly its jobs, and shows its space"(scene) {
    const queue = (await scene.start()).queue(defineQueue("mails"));
    await queue.ready();
    const keys = ["acme", "acme-eu", "acme "];
    for (const key of keys) {
      await queue.pause({ key });
    }
    await Promise.all(times(9, (at) => queue.add(at, { key: keys[at % 3] })));
    void queue.work(() => undefined);
    await scene.open("queues");
    await scene.sees("3 paused keys");
    await scene.open("queues/mails?q=old");
    await scene.sees('"acme "');
    await scene.follow("acme");
    await scene.sees("have exactly the key");
    assert.equal(await scene.page.getByLabel("Search jobs").inputValue(), "");
    await scene.look("key-filter");
    await scene.press("Remove all matches…");
    await scene.sees("Remove 3 waiting jobs");
    await scene.press("Remove");
    await scene.sees("Removed 3 jobs");
    assert.equal((await queue.counts()).waiting, 6);
  },

  async "a quota takes a name without its spaces, and no ambiguous number"(scene) {
    const { quotas } = (await scene.start()).admin();
    await scene.open("access/quotas");
    await scene.press("Set a quota…");
    await scene.dialog.getByLabel("Client id").pressSequentially("night etl ");
    for (const text of ["0", "0,5"]) {
      await scene.dialog.getByLabel("Writes").fill(text);
      await scene.sees("Expected a number above 0");
      await scene.press("Set it");
    }
    await scene.look("quota");
    assert.deepEqual(await quotas.list(), []);
    await scene.dialog.getByLabel("Writes").fill("0.5");
    await scene.press("Set it");
    await scene.sees("500 kB/s");
    assert.equal((await quotas.list())[0]?.clientId, "night etl");
  },

  async "emptied fields stay, and a partition's address opens its records"(scene) {
    await (await scene.start()).admin().createTopic("notes", { partitions: 2 });
    await scene.open("topics/notes/1");
    await scene.sees("There is no committed record in partition 1");
    for (const [choice, label] of [
      ["time", /^Time:/],
      ["offset", /^Offset$/],
    ] as const) {
      await scene.page.getByLabel("Show", { exact: true }).selectOption(choice);
      await scene.page.getByLabel(label).fill("");
      await scene.page.keyboard.press("Enter");
      await scene.page.waitForURL(/from=(time|offset%3A)(&|$)/);
      assert.equal(await scene.page.getByLabel(label).inputValue(), "");
    }
  },

  async "the link to a group's dead letters opens the topic that has them"(scene) {
    const client = await scene.start();
    await failJobs(client, { jobs: 3 });
    await client.admin().createTopics([{ name: "scans" }, { name: "unreadable" }]);
    await client.producer().send({ topic: "scans", value: "x" });
    const consumer = client.consumer({
      group: "ocr",
      topics: "scans",
      mode: "queue",
      from: "earliest",
    });
    void consumer.run(() => assert.fail("blurred"), {
      retry: { attempts: 1 },
      deadLetter: "unreadable",
    });
    await until("the letter", async () =>
      (await client.admin().describeTopic("unreadable")).partitions.some(
        (it) => it.highWatermark > 0,
      ),
    );
    await scene.open("queues/ocr?state=failed");
    await scene.follow("dead letters");
    await scene.sees("blurred");
    await scene.look("letters-of-group");
  },

  async "the keyboard alone creates a topic, sends records and pauses a queue"(scene) {
    const client = await scene.start();
    const { keyboard } = scene.page;
    const activate = (name: string): Promise<void> =>
      tabTo(scene, name).then(() => keyboard.press("Enter"));
    await scene.open("topics");
    await scene.sees("No topics yet");
    await activate("Create…");
    await scene.dialog
      .getByLabel("Name", { exact: true })
      .and(scene.page.locator(":focus"))
      .waitFor();
    await keyboard.type("notes \n");
    await scene.sees("No records here");
    for (const keys of [
      ["k", "1"],
      ["k", "Backspace"],
    ]) {
      await activate("Send…");
      await scene.dialog.getByRole("button", { name: "Send", disabled: false }).waitFor();
      for (const key of keys) {
        await keyboard.press(key);
      }
      await scene.look("send");
      await keyboard.press("Enter");
      await scene.dialog.waitFor({ state: "detached" });
      await scene.page
        .getByRole("button", { name: "Send…" })
        .and(scene.page.locator(":focus"))
        .waitFor();
    }
    const sent = new Set<string | null>();
    for await (const record of client
      .consumer({ topics: "notes", from: "earliest" })
      .records({ until: "end" })) {
      sent.add(record.keyText());
    }
    assert.deepEqual(sent, new Set(["k1", null]));
    await client.queue(defineQueue("mails")).add(1);
    await keyboard.type("gq");
    await scene.sees("1 queue");
    await activate("mails");
    await scene.sees("Hold back one key");
    await activate("Pause");
    await until("the pause", async () => (await client.admin().queues.settings("mails")).paused);
  },
};

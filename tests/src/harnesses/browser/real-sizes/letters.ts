// The view of dead letters.

import assert from "node:assert/strict";
import { failJobs } from "./jobs.js";
import { type Cases, times } from "./scene.js";

const words = ["disk", "dns", "quota", "spam", "tls", "size", "loop", "relay", "lock"];

export const letterCases: Cases = {
  async "dead letters arrive in an open view, and a removal reports what it did"(scene) {
    const client = await scene.start();
    await client.admin().createTopic("mails-dead", { partitions: 1 });
    await scene.open("dead-letters/mails-dead");
    await scene.sees("Nothing is waiting here");
    await failJobs(client, { jobs: 200 });
    await scene.press("Remove 200…");
    await scene.sees("Remove 200 dead letters");
    const letters = await client.deadLetters("mails-dead");
    await letters.finish(letters.open.slice(0, 190));
    await scene.press("Remove");
    await scene.sees("Removed 10 dead letters. 190 had left the list already.");
    await scene.sees("has no open dead letter");
  },

  async "1,500 dead letters are reached by scrolling, by cause and by a search"(scene) {
    const client = await scene.start();
    const errorOf = (job: number): string =>
      job < 9
        ? `the ${words[job]} check of the receiving server has refused this message, and has given no reason for that`
        : `the gateway returned ${job % 3 === 0 ? 410 : 503}`;
    const queue = await failJobs(client, { jobs: 1_500, errorOf });
    await scene.open("dead-letters");
    await scene.sees("mails-dead 1,500");
    await scene.page.getByRole("table").waitFor();
    await scene.look("letters");
    await scene.press("3 more…");
    await scene.press("Show more");
    await scene.page.locator('[aria-rowcount="1501"]').waitFor();
    const values = await scene.column("Records that could not be processed", "Value");
    assert.deepEqual(values.sort(), times(1_500, String).sort());
    await scene.press(/^497 .*returned 410$/);
    await scene.press("Retry 497…");
    await scene.sees("Retry 497 records");
    assert.equal(await scene.dialog.locator("input:focus").count(), 0);
    await scene.look("letters-retry");
    await scene.press("Retry");
    await scene.page.getByRole("button", { name: "Retry 1,003…" }).waitFor();
    await scene.page.getByLabel("Group").selectOption("mails");
    await scene.page.getByLabel("Search in causes").fill("receiving server");
    await scene.page.getByRole("button", { name: "Retry 9…" }).waitFor();
    await scene.page.getByRole("checkbox").first().uncheck();
    await scene.press("Remove 8…");
    await scene.sees("Remove 8 dead letters");
    await scene.press("Remove");
    await scene.sees("Removed 8");
    await scene.page.getByLabel("Search in causes").fill("");
    await scene.page.getByRole("button", { name: "Retry 995…" }).waitFor();
    await scene.press("Select none");
    await scene.page.getByRole("checkbox").nth(1).check();
    await scene.press("Remove 1…");
    await scene.sees("Remove 1 dead letter");
    await scene.press("Remove");
    await scene.sees("Removed 1 dead letter.");
    const { failed, waiting } = await queue.counts();
    assert.deepEqual([failed, waiting], [994, 497]);
  },
};

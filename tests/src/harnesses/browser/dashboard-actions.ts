// The dashboard while its data changes: an action does what its dialog said, and a view does not go stale.

import { defineQueue, type Millrace } from "millrace";
import type { Page } from "playwright-core";
import type { Report } from "./report.js";

interface Scene {
  readonly base: string;
  readonly report: Report;
}

export async function removeCounted(
  page: Page,
  client: Millrace,
  { base, report }: Scene,
): Promise<void> {
  const queue = client.queue(defineQueue("exports"));
  const add = (length: number): Promise<unknown> =>
    Promise.all(Array.from({ length }, () => queue.add(1)));
  await add(5);
  await page.goto(`${base}/#/queues/exports?state=waiting`);
  await page.getByRole("button", { name: "Remove all 5" }).click();
  const dialog = page.getByRole("dialog", { name: "Remove 5 waiting jobs" });
  await dialog.waitFor();
  await add(3);
  await dialog.getByRole("button", { name: "Remove" }).click();
  await page.getByText(/Removed \d+ jobs/).waitFor();
  const { waiting } = await queue.counts();
  report.check("removing five jobs spares three that arrive meanwhile", waiting === 3, waiting);
}

export async function changeRecords(
  page: Page,
  client: Millrace,
  { base, report }: Scene,
): Promise<void> {
  const topic = "notes";
  const value = "long ".repeat(40_000);
  await client.admin().createTopic(topic, { partitions: 1 });
  await page.goto(`${base}/#/topics/${topic}`);
  await page.getByText("No records here").waitFor();
  await page.keyboard.press("p");
  const field = page.getByRole("dialog").getByLabel("Value", { exact: true });
  await field.fill("first note");
  await page.mouse.click(2, 2);
  report.check("a click beside a dialog keeps its input", await field.isVisible());
  await page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
  await page.getByRole("button", { name: "first note" }).waitFor();
  report.check("the list shows a record that the form has sent", true);

  const producer = client.producer();
  await producer.send({ topic, value, recordId: "long", ttlMs: 1 });
  await producer.send(Array.from({ length: 500 }, () => ({ topic, value: "later" })));
  await page.goto(`${base}/#/topics`);
  await page.goto(`${base}/#/topics/${topic}?at=0:1`);
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.getByRole("button", { name: "Copy the value" }).click();
  await page.getByText("Copied").waitFor();
  const copied = await page.evaluate<string>("navigator.clipboard.readText()");
  report.check(
    "a link opens an old record, whose value is copied whole",
    copied === value,
    copied.length,
  );

  await page.getByRole("button", { name: "Send a copy" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await using consumer = client.consumer({ topics: topic, from: { offset: 502 } });
  const read = await consumer.poll({ timeoutMs: 5_000 });
  report.check("readers get the copy of an expired record", read[0]?.text() === value, read.length);

  await client.admin().deleteTopic(topic);
  await page.getByText(`There is no topic ${topic}`).waitFor();
  report.check("the page of a deleted topic says so", true);
}

// The dashboard with more rows than a screen has, and with two jobs of one id.

import { text } from "node:stream/consumers";
import { defineQueue, type Millrace } from "millrace";
import type { Page } from "playwright-core";
import type { Report } from "./report.js";

const PARTITIONS = 300;

interface Scene {
  readonly base: string;
  readonly report: Report;
}

export async function scrollToEnd(
  page: Page,
  client: Millrace,
  { base, report }: Scene,
): Promise<void> {
  await client.admin().createTopic("wide", { partitions: PARTITIONS });
  const viewport = page.viewportSize() ?? { width: 1280, height: 800 };
  for (const width of [390, viewport.width]) {
    await page.setViewportSize({ ...viewport, width });
    await page.goto(`${base}/#/topics/wide/partitions`);
    const table = page.locator(".table", {
      has: page.locator(`[aria-rowcount="${PARTITIONS + 1}"]`),
    });
    await table.locator('tr[aria-rowindex="2"]').waitFor();
    await table.evaluate((box) => box.scrollTo(0, box.scrollHeight));
    await table.locator(`tr[aria-rowindex="${PARTITIONS + 1}"]`).waitFor();
    await table.evaluate((box) => box.scrollTo(0, 0));
    report.check(`a table of ${PARTITIONS} rows scrolls to its last, at ${width} pixels`, true);
  }
  await client.admin().deleteTopic("wide");
}

export async function removeSuccessor(
  page: Page,
  client: Millrace,
  { base, report }: Scene,
): Promise<void> {
  const queue = client.queue(defineQueue("profiles"));
  await queue.add("older", { id: "profile-3" });
  await queue.add("successor", { id: "profile-3", replace: true, delayMs: "1h" });
  await page.goto(`${base}/#/queues/profiles?state=delayed`);
  await page.getByRole("link", { name: "profile-3" }).click();
  await page.getByRole("heading", { name: "profile-3" }).waitFor();
  await page.getByRole("button", { name: "Remove" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Remove" }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  const counts = await queue.counts();
  const isRight = counts.waiting === 1 && counts.delayed === 0;
  report.check("removing a delayed job leaves the older job of its id", isRight, counts);
}

export async function exportMatches(
  page: Page,
  client: Millrace,
  { base, report }: Scene,
): Promise<void> {
  const topic = "haystack";
  await client.admin().createTopic(topic, { partitions: 3 });
  const values = Array.from({ length: 50_000 }, (_, at) => (at % 10 === 0 ? "needle" : "hay"));
  await client.producer().send(values.map((value, at) => ({ topic, key: String(at), value })));
  await page.goto(`${base}/#/topics/${topic}?q=needle`);
  await page.getByRole("button", { name: "Load more" }).waitFor();
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: "JSON lines" }).click();
  const lines = (await text(await (await download).createReadStream())).trimEnd().split("\n");
  report.check("an export has all 5,000 matches", new Set(lines).size === 5_000, lines.length);
  await client.admin().deleteTopic(topic);
}

// The dashboard's views for operators: counts, streams, backups, balance and settings.

import { Streams } from "@millrace/streams";
import type { Millrace } from "millrace";
import type { Page } from "playwright-core";
import type { Report } from "./report.js";

interface Options {
  readonly base: string;
  readonly report: Report;
  readonly look: () => Promise<void>;
}

export async function operate(page: Page, client: Millrace, options: Options): Promise<void> {
  const { base, look, report } = options;
  const admin = client.admin();
  await admin.createTopic("sales");
  await admin.createTopic("sorted-sales");
  for (const value of ["1", "2", "3"]) {
    await client.transaction((tx) => tx.send({ topic: "sales", key: "a", value }));
  }
  await page.goto(`${base}/#/topics/sales`);
  await page.getByText(/^3 records in 1 partition/).waitFor();
  await page.getByText("3 of 3 read").waitFor();
  report.check("transaction markers do not count as records", true);

  await admin.createTopic("receipts");
  for (const value of ["a", "a", "a", "b"]) {
    await client.producer().send({ topic: "receipts", value, recordId: "receipt-17" });
  }
  await page.goto(`${base}/#/topics/receipts`);
  await page
    .getByText("1 dropped for a used id, with another value; 2 dropped as repeats")
    .waitFor();
  report.check("a topic's page sums up the records that were dropped", true);

  const app = new Streams({ client, name: "sorting" });
  app
    .stream("sales")
    .keyBy("by-value", ({ value }) => String(value))
    .to("sorted-sales");
  const end = new AbortController();
  const running = app.run({ signal: end.signal });
  try {
    await page.getByRole("link", { name: "Streams" }).click();
    await page.getByRole("link", { name: "sorting", exact: true }).click();
    await page.getByRole("link", { name: "sorted-sales" }).waitFor();
    await page.getByText("stream · lag 0").waitFor();
    await look();
    await page.getByRole("link", { name: "sales", exact: true }).click();
    await page.getByRole("button", { name: "Delete the topic" }).click();
    await page.getByText("The group sorting is reading sales").waitFor();
    report.check("a stream shows its topology and lag, and the delete dialog names it", true);
  } finally {
    end.abort();
    await running;
  }

  await page.goto(`${base}/#/cluster/backups`);
  await page.getByRole("button", { name: "Back up now" }).click();
  await page.getByText("The backup is complete").waitFor();
  await page.getByRole("button", { name: "Restore sales", exact: true }).click();
  await look();
  await page.getByRole("button", { name: "Restore", exact: true }).click();
  await page.getByRole("button", { name: "Open the topic" }).click();
  await page.getByRole("heading", { name: "sales-restored" }).waitFor();
  await page.getByText("3 of 3 read").waitFor();
  report.check("a topic is backed up, and restored under another name", true);

  await page.goto(`${base}/#/cluster`);
  await page.getByRole("table", { name: "Nodes" }).getByRole("link").first().click();
  await page.getByText("not safe to remove").waitFor();
  await look();
  report.check("a broker's page says whether it may stop or leave", true);

  await page.goto(`${base}/#/cluster/settings`);
  await page.getByRole("button", { name: "Change log.retention.ms", exact: true }).click();
  await page.getByRole("dialog").getByRole("textbox").first().fill("1ms");
  await page.getByRole("button", { name: "Change", exact: true }).click();
  await page.getByText("those older than 1 millisecond").waitFor();
  await look();
  const isHeld = await page.getByRole("button", { name: "Change anyway" }).isDisabled();
  report.check("a shorter retention shows what it deletes, and waits for consent", isHeld);
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: "Change balancer.enable" }).click();
  await page.getByLabel("Value", { exact: true }).fill("false");
  await page.getByRole("button", { name: "Change", exact: true }).click();
  await page.getByRole("link", { name: "Balance" }).click();
  await page.getByText("The balancer is off").waitFor();
  await look();
  report.check("a cluster setting turns the balancer off", true);
}

// The dashboard's history of a key.

import type { Millrace } from "millrace";
import type { Page } from "playwright-core";

export async function inspectKeys(
  page: Page,
  client: Millrace,
  { base, look }: { readonly base: string; readonly look: () => Promise<void> },
): Promise<void> {
  const admin = client.admin();
  const config = { "key.index": "true", "retention.ms": "-1" };
  await admin.createTopic("ledgers", { partitions: 1, config });
  const ledger = client.key("ledgers", "eu/ada?");
  const entries = Array.from({ length: 101 }, (_, index) => ({ value: `entry ${index}` }));
  const { version } = await ledger.append(entries, { expect: "none" });
  await client
    .key("ledgers", Uint8Array.of(255, 0))
    .append({ value: "binary" }, { expect: "none" });
  await page.goto(`${base}/#/topics/ledgers/0/101`);
  await page.getByRole("link", { name: "History of this key" }).click();
  await page.getByText("1 record shown").waitFor();
  await page.getByLabel("Key, exactly").fill("eu/ada?");
  await page
    .getByText(`100 records shown, oldest first. The key has the version ${version}`)
    .waitFor();
  await page.getByRole("button", { name: "Earlier records" }).click();
  await page.getByText("1 record shown").waitFor();
  await page.getByRole("button", { name: "Newest records" }).click();
  await page.getByRole("button", { name: "Oldest records" }).click();
  await page.getByRole("button", { name: "Later records" }).click();
  await page.getByRole("button", { name: "entry 100" }).waitFor();
  await ledger.append({ value: "just now" }, { expect: version });
  await page.getByRole("button", { name: "just now" }).click();
  await look();
  await admin.deleteRecords("ledgers", [{ partition: 0, beforeOffset: 101 }]);
  await page.getByText("can have removed records").waitFor();
  await admin.createTopic("unindexed", { partitions: 1 });
  await page.goto(`${base}/#/topics/unindexed/key?key=a`);
  await page.getByText("key.index=true").waitFor();
  await look();
}

// The dashboard's schema views, and registered records under the page's content security policy.

import { defineQueue, type Millrace } from "millrace";
import { avro } from "millrace/avro";
import { protobuf } from "millrace/protobuf";
import type { Page } from "playwright-core";

export async function inspectSchemas(
  page: Page,
  client: Millrace,
  { base, look }: { readonly base: string; readonly look: () => Promise<void> },
): Promise<void> {
  await client.admin().createTopic("parcels", { partitions: 1 });
  const key = protobuf('syntax = "proto3"; message Key { string depot = 1; }');
  const id = { name: "id", type: "long" };
  const carrier = { name: "carrier", type: "string", default: "none" };
  for (const fields of [[id], [id, carrier]]) {
    const value = avro({ type: "record", name: "Parcel", fields });
    await client
      .topic("parcels", { key, value, register: true })
      .send({ key: { depot: "north" }, value: { id: 2n ** 53n + BigInt(fields.length) } });
  }
  await page.getByRole("link", { name: "Schemas" }).click();
  await page.getByText("AVRO, version 2").waitFor();
  await page.getByRole("link", { name: "parcels-value" }).click();
  await page.locator("ins", { hasText: "carrier" }).waitFor();
  await page.getByRole("button", { name: "Change the level…" }).click();
  await page.getByRole("dialog").getByRole("combobox").selectOption("FULL");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("Compatibility: FULL").waitFor();
  await look();
  await page.goto(`${base}/#/topics/parcels`);
  await page.getByLabel("Search in values, keys and headers").fill("north id=9007199254740993");
  await page.getByText("1 shown").waitFor();
  await page.getByRole("button", { name: '{"id":9007199254740993}' }).click();
  await page.getByText("PROTOBUF schema parcels-key, version 1").waitFor();
  await look();
  await sendEncoded(page, look);
  await showDeadLetter(page, client, base);
  await refuseMistypedJson(page, client, base);
  await sendDecimal(page, client, base);
}

async function sendValue(page: Page, value: string): Promise<void> {
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Value", { exact: true }).fill(value);
  await dialog.getByRole("button", { name: "Send", exact: true }).click();
}

async function sendEncoded(page: Page, look: () => Promise<void>): Promise<void> {
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Send a copy…" }).click();
  await dialog.getByText("version 2 of parcels-value").waitFor();
  await sendValue(page, '{"id":"seven"}');
  await dialog.getByText("Value: it does not match").waitFor();
  await look();
  await sendValue(page, '{"id":7,"carrier":"rail"}');
  await page.getByText("at offset 2").waitFor();
}

/** The dead letter is the record that the form has sent. */
async function showDeadLetter(page: Page, client: Millrace, base: string): Promise<void> {
  const end = new AbortController();
  const consumer = client.consumer({ topics: "parcels", group: "sorter", from: "earliest" });
  await consumer.run(
    ({ offset }) => {
      if (offset === 2) {
        setTimeout(() => end.abort(), 300);
        throw new Error("no rail today");
      }
    },
    { deadLetter: "parcels-dead", signal: end.signal },
  );
  await consumer.close();
  await page.goto(`${base}/#/dead-letters/parcels-dead`);
  await page.getByRole("link", { name: '{"id":7,"carrier":"rail"}' }).waitFor();
  await page.getByRole("button", { name: "Remove 1" }).click();
  await page.getByRole("button", { name: "Remove", exact: true }).click();
  await page.getByText("Nothing is waiting here").waitFor();
}

async function sendDecimal(page: Page, client: Millrace, base: string): Promise<void> {
  const type = { type: "bytes", logicalType: "decimal", precision: 10, scale: 2 };
  const schema = JSON.stringify({ type: "record", name: "Fee", fields: [{ name: "total", type }] });
  await client.admin().createTopic("fees");
  await client.schemas.register("fees-value", { schemaType: "AVRO", schema });
  await page.goto(`${base}/#/topics/fees`);
  await page.getByRole("button", { name: "Send…" }).first().click();
  await page.getByRole("dialog").getByText("version 1 of fees-value").waitFor();
  await sendValue(page, '{"total":"1200"}');
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await page.getByRole("button", { name: '{"total":"1200.00"}' }).waitFor();
  await client.queue(defineQueue("fees")).ready();
  await page.goto(`${base}/#/queues/fees?state=waiting&q=1200.00`);
  await page.getByRole("table", { name: "waiting jobs" }).getByRole("link").first().waitFor();
}

async function refuseMistypedJson(page: Page, client: Millrace, base: string): Promise<void> {
  const schema = JSON.stringify({ type: "object", properties: { cents: { type: "integer" } } });
  await client.admin().createTopic("refunds");
  await client.schemas.register("refunds-value", { schemaType: "JSON", schema });
  await page.goto(`${base}/#/topics/refunds`);
  await page.getByRole("button", { name: "Send…" }).first().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("version 1 of refunds-value").waitFor();
  await sendValue(page, '{"cents":"12"}');
  await dialog.getByText("$/cents must be integer").waitFor();
  await sendValue(page, '{"cents":12}');
  await page.getByRole("button", { name: '{"cents":12}' }).waitFor();
}

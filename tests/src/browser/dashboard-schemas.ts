// The dashboard's schema views, and registered records under the page's content security policy.

import type { Millrace } from "millrace";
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
  await page.getByText("PROTOBUF schema").waitFor();
  await look();
}

// The dashboard of a broker that wants to know who is there: an administrator logs in, and changes a password and a quota.

import { isDeepStrictEqual } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { Millrace } from "millrace";
import type { Locator, Page } from "playwright-core";
import { barriers } from "./barriers.js";
import { Complaints } from "./chromium.js";
import type { DashboardOptions } from "./dashboard-scenario.js";

const OLD = "correct horse battery";
const NEW = "another horse battery";

const clientOf = (url: string, username?: string, password = OLD): Millrace =>
  new Millrace({
    bootstrap: url,
    logger: silentLogger,
    ...(username !== undefined && { auth: { username, password } }),
  });

async function createUsers(dataDirectory: string): Promise<void> {
  const open = await startServer({ port: 0, dataDirectory, logger: silentLogger });
  await using client = clientOf(open.url);
  const { users } = client.admin();
  await users.create("root", OLD);
  await users.create("billing", OLD);
  await client.close();
  await open.stop();
}

async function logIn(page: Page, password: string): Promise<void> {
  await page.getByLabel("User").fill("root");
  await page.getByLabel("Password").fill(password);
  await page.getByLabel("Stay logged in").check();
  await page.getByRole("button", { name: "Log in" }).click();
}

/** `2.000` is two or two thousand, so the browser must not submit it as a count. */
async function refusesPoint(field: Locator): Promise<boolean> {
  await field.fill("2.000");
  return (await field.and(field.page().locator(":invalid")).count()) === 1;
}

export async function loginScenario(options: DashboardOptions): Promise<void> {
  const { browser, dataDirectory, report } = options;
  await createUsers(dataDirectory);
  const server = await startServer({
    port: 0,
    dataDirectory,
    logger: silentLogger,
    requireLogin: true,
  });
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 } });
  const page = await context.newPage();
  page.setDefaultTimeout(20_000);
  const complaints = new Complaints(page);
  try {
    await page.goto(`http://127.0.0.1:${server.port}`);
    await page.getByRole("heading", { name: "Log in" }).waitFor();
    const found = await barriers(page);
    const stays = await page.getByLabel("Stay logged in").isChecked();
    report.check("a login is stored only on request", !stays);
    await logIn(page, "not the password");
    await page.getByText("wrong user name or password").waitFor();
    await logIn(page, OLD);
    await page.getByRole("heading", { name: "Your broker is running" }).waitFor();
    report.check("who knows the password gets into the dashboard, and nobody else", true);
    await page.reload();
    await page.getByRole("heading", { name: "Your broker is running" }).waitFor();
    const stored = await page.evaluate<string>(
      "JSON.stringify([localStorage, sessionStorage, document.cookie])",
    );
    report.check("the login survives a reload, without a stored password", !stored.includes(OLD));

    await page.getByRole("link", { name: "Access" }).click();
    await page.getByRole("link", { name: "billing" }).click();
    await page.getByRole("button", { name: "Change the password…" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Password").fill("short");
    await dialog.getByRole("button", { name: "Change it" }).click();
    await page.getByRole("dialog", { name: "Confirm your login" }).getByLabel("Password").fill(OLD);
    await page.getByRole("button", { name: "Confirm" }).click();
    await dialog.getByText("a new password has at least 15 characters").waitFor();
    await dialog.getByLabel("Password").fill(NEW);
    found.push(...(await barriers(page)));
    await dialog.getByRole("button", { name: "Change it" }).click();
    await page.getByText("billing has a new password").waitFor();
    await using billing = clientOf(server.url, "billing", NEW);
    await billing.admin().listTopics();
    report.check("an administrator changes a user's password in the page", true);

    await page.getByRole("link", { name: "Access" }).first().click();
    await page.getByRole("link", { name: "Quotas" }).click();
    await page.getByRole("button", { name: "Set a quota…" }).click();
    await dialog.getByLabel("User").fill("billing");
    await dialog.getByLabel("Writes, MB/s").fill("2.5");
    found.push(...(await barriers(page)));
    await dialog.getByRole("button", { name: "Set it" }).click();
    await page.getByRole("button", { name: "Change the quota for billing" }).click();
    await dialog.getByLabel("Writes, MB/s").fill("5");
    const connections = dialog.getByLabel(/^Connections/);
    report.check("a quota refuses a count with a point", await refusesPoint(connections));
    await connections.fill("10");
    await dialog.getByRole("button", { name: "Set it" }).click();
    await dialog.waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Set a quota…" }).click();
    await dialog.getByLabel("User").fill("billing");
    await dialog.getByLabel("Reads, MB/s").fill("1");
    await dialog.getByRole("button", { name: "Set it" }).click();
    await dialog.waitFor({ state: "detached" });
    await using root = clientOf(server.url, "root");
    const quotas = await root.admin().quotas.list();
    const limits = {
      producer_byte_rate: 5_000_000,
      consumer_byte_rate: 1_000_000,
      max_connections: 10,
    };
    const isSet = isDeepStrictEqual(quotas, [{ user: "billing", clientId: null, limits }]);
    report.check("and a quota, whose other limits stay", isSet, quotas);

    await root.admin().createTopic("orders");
    await page.goto(`http://127.0.0.1:${server.port}/#/topics/orders/partitions`);
    await page.getByRole("button", { name: "Add partitions…" }).click();
    const total = dialog.getByLabel("Partitions in all");
    report.check("added partitions refuse a count with a point", await refusesPoint(total));
    await root.producer().send({ topic: "orders", key: "a", value: "open" });
    await root.admin().alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset: 0 }]);
    await total.fill("20");
    await dialog.getByRole("button", { name: "Add", exact: true }).click();
    await dialog.getByText("could reorder the keys").waitFor();
    await dialog.getByLabel("Allow reordering").check();
    await dialog.getByRole("button", { name: "Add", exact: true }).click();
    await page.getByText("orders has 20 partitions").waitFor();
    report.check("and need consent where they reorder keys", true);

    const { tokens } = root.admin();
    const tab = await context.newPage();
    await tab.goto(page.url());
    await tab.getByRole("button", { name: "Log out" }).click();
    await tab.getByRole("heading", { name: "Log in" }).waitFor();
    await tab.close();
    await page.getByRole("heading", { name: "Log in" }).waitFor();
    report.check("a logout ends all tabs and the token", (await tokens.list()).length === 0);
    await logIn(page, OLD);
    await page.getByRole("button", { name: "Log out" }).waitFor();
    await tokens.revoke((await tokens.list())[0]?.tokenId ?? "");
    await page.reload();
    await page.getByRole("heading", { name: "Log in" }).waitFor();
    report.check("a revoked token leads back to the form", true);
    await logIn(page, OLD);
    await page.getByRole("link", { name: "Access" }).first().click();
    await page.getByRole("link", { name: "root" }).click();
    await page.getByRole("button", { name: "Change the password…" }).click();
    await dialog.getByLabel("Password").fill(NEW);
    await dialog.getByRole("button", { name: "Change it" }).click();
    await page.getByText("root has a new password").waitFor();
    await page.reload();
    await page.getByRole("heading", { name: "Log in" }).waitFor();
    await using renewed = clientOf(server.url, "root", NEW);
    const left = await renewed.admin().tokens.list();
    report.check("a new password ends the stored login", left.length === 0, left);
    report.check("axe finds nothing serious there", found.length === 0, found);
    const { all } = complaints;
    report.check("the page printed no error and threw none", all.length === 0, all);
  } finally {
    await context.close();
    await server.stop();
  }
}

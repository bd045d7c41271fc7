// The dashboard as its user: creates a topic, sends, finds by key, watches live, moves a group, replays a dead letter, lets
// somebody read. All of it by clicking and typing in the page that the broker serves, and every view looked at by axe.

import { pathToFileURL } from "node:url";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { deadLetterHeaders, Millrace, partitionForKey } from "millrace";
import type { Browser, Page } from "playwright-core";
import { barriers } from "./barriers.js";
import { Complaints } from "./chromium.js";
import { changeRecords, removeCounted } from "./dashboard-actions.js";
import { controlJobs } from "./dashboard-job-control.js";
import { inspectKeys } from "./dashboard-keys.js";
import { watchMirror } from "./dashboard-mirrors.js";
import { operate } from "./dashboard-operations.js";
import { inspectQueue } from "./dashboard-queues.js";
import { inspectSchemas } from "./dashboard-schemas.js";
import { exportMatches, removeSuccessor, scrollToEnd } from "./dashboard-sizes.js";
import { checkSlowFrames } from "./dashboard-slow-frames.js";
import type { Report } from "./report.js";

/** Text that would run if it got into the page as anything else. */
const HOSTILE = `<img src=x onerror="globalThis.wasHacked = true"><script>wasHacked = true</script>`;

const views = [
  "#/",
  "#/topics",
  "#/groups",
  "#/schemas",
  "#/mirrors",
  "#/cluster",
  "#/topics/orders/config",
  "#/access",
  "#/access/tokens",
  "#/access/quotas",
  "#/access/audit",
];

export interface DashboardOptions {
  readonly browser: Browser;
  readonly report: Report;
  readonly dataDirectory: string;
}

export async function dashboardScenario(options: DashboardOptions): Promise<void> {
  const { browser, dataDirectory, report } = options;
  const config = { "remote.storage.url": pathToFileURL(`${dataDirectory}-store`).href };
  const server = await startServer({ port: 0, dataDirectory, config, logger: silentLogger });
  const clientId = HOSTILE.slice(0, 100);
  const client = new Millrace({ bootstrap: server.url, clientId, logger: silentLogger });
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 } });
  const page = await context.newPage();
  page.setDefaultTimeout(20_000);
  const complaints = new Complaints(page);
  const requests: string[] = [];
  page.on("request", (request) => requests.push(request.url()));
  const base = `http://127.0.0.1:${server.port}`;
  const found: string[] = [];
  const look = async (): Promise<void> => {
    found.push(...(await barriers(page)));
  };
  try {
    await page.goto(base);
    await page.getByRole("heading", { name: "Your broker is running" }).waitFor();
    await look();
    const crowded = await crowdedWidths(page);
    report.check("the top bar fits at every width", crowded.length === 0, crowded);
    await createAndSend(page, { base, look });
    report.check("a topic is created, and a record sent, with the page alone", true);
    await findByKey(page, client);
    report.check("a record is found by its key, and by a word in its value", true);
    await checkSlowFrames(browser, { base, report });
    await findElsewhere(page, client, base);
    report.check("a key is found outside its usual partition, and a 64-bit id exactly", true);
    await watchLive(page, client);
    report.check("a record that arrives is shown at once", true);
    const { group, moved } = await moveGroup(page, client, look);
    report.check("a group is moved to the oldest record", moved === 0, { group, moved });
    const replayed = await replayDeadLetter(page, client, look);
    report.check("a dead letter goes back to where it came from", replayed);
    await inspectQueue(page, client, { look, report });
    await controlJobs(page, client, { look, report });
    await inspectSchemas(page, client, { base, look });
    report.check(
      "schemas are compared; an Avro record is found, sent and shown as a dead letter",
      true,
    );
    await inspectKeys(page, client, { base, look });
    report.check("a key's history has pages, follows appends, and reports a trim", true);
    await scrollToEnd(page, client, { base, report });
    await exportMatches(page, client, { base, report });
    await removeSuccessor(page, client, { base, report });
    await removeCounted(page, client, { base, report });
    await changeRecords(page, client, { base, report });
    await watchMirror(page, client, { directory: `${dataDirectory}-source`, look });
    report.check("a mirror is listed with its outage, and its topic offers no Send", true);
    await operate(page, client, { base, look, report });
    const access = await letSomebodyRead(page, client, look);
    report.check("a new user may read once a rule says so", access.isAllowed, access);
    report.check(
      "who may not see the users reads why",
      access.refusal.includes("describe cluster"),
    );
    for (const view of views) {
      await page.goto(`${base}/${view}`);
      await page.locator("h1").first().waitFor();
      await look();
    }
    const unfit = await unfitViews(page, base);
    report.check("the views fit a phone, with their tab in sight", unfit.length === 0, unfit);
    report.check("axe finds nothing serious in any view", found.length === 0, [...new Set(found)]);
    const wasHacked = await page.evaluate(() => "wasHacked" in globalThis);
    report.check("markup in keys, values, headers and client ids stays text", !wasHacked);
    const elsewhere = requests.filter((url) => !url.startsWith(`${base}/`));
    report.check("the page loads nothing from elsewhere", elsewhere.length === 0, elsewhere);
    const { all } = complaints;
    report.check("the dashboard printed no error and threw none", all.length === 0, all);
  } finally {
    await context.close();
    await client.close();
    await server.stop();
  }
}

/** Returns the window widths at which the top bar breaks a word, or makes the page too wide. */
async function crowdedWidths(page: Page): Promise<number[]> {
  const crowded: number[] = [];
  // The last width is the scenario's own.
  for (const width of [390, 900, 1024, 1200, 1366, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    const fits = await page.evaluate(
      "document.querySelector('.brand b').offsetHeight < 30 && document.documentElement.scrollWidth <= innerWidth",
    );
    if (!fits) {
      crowded.push(width);
    }
  }
  return crowded;
}

async function unfitViews(page: Page, base: string): Promise<string[]> {
  const unfit: string[] = [];
  await page.setViewportSize({ width: 390, height: 800 });
  for (const view of ["dead-letters", "streams/sorting", "cluster/backups", "access"]) {
    await page.goto(`${base}/#/${view}`);
    await page.reload();
    await page.locator("main :is(.table, .topology, .empty)").first().waitFor();
    const fits = await page.evaluate(
      "Math.max(document.documentElement.scrollWidth, document.querySelector('.bar [aria-current]').getBoundingClientRect().right) <= innerWidth",
    );
    if (!fits) {
      unfit.push(view);
    }
  }
  return unfit;
}

async function createAndSend(
  page: Page,
  { base, look }: { readonly base: string; readonly look: () => Promise<void> },
): Promise<void> {
  await page.goto(`${base}/#/topics`);
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Create…" }).click();
  await dialog.getByLabel("Name", { exact: true }).fill("orders");
  await look();
  await dialog.getByRole("button", { name: "Create", exact: true }).click();
  await page.getByRole("heading", { name: "No records here" }).waitFor();
  await page.getByRole("button", { name: "Send…" }).click();
  const keyKind = dialog.getByRole("group", { name: "The key is" });
  await keyKind.getByRole("button", { name: "text" }).click();
  await dialog.getByLabel("Key", { exact: true }).fill("42");
  await dialog.getByLabel("Value", { exact: true }).fill('{"status":"paid","note":"by page"}');
  await dialog.getByLabel("Headers").fill(`<b>h</b>: ${HOSTILE}`);
  await look();
  await dialog.getByRole("button", { name: "Send", exact: true }).click();
  await page.getByText("Stored in partition").waitFor();
  await page.getByRole("link", { name: "Show it" }).click();
  await page.getByText('"by page"').waitFor();
  await look();
}

async function findByKey(page: Page, client: Millrace): Promise<void> {
  const records = Array.from({ length: 300 }, (_, index) => ({
    topic: "orders",
    key: `key-${index}`,
    value: index === 7 ? HOSTILE : `value ${index}`,
  }));
  await client.producer().send(records);
  await page.getByRole("link", { name: "Records" }).click();
  await page.getByLabel("Key, exactly").fill("key-123");
  await page.getByRole("button", { name: "value 123", exact: true }).waitFor();
  await page.getByText("1 shown").waitFor();
  await page.getByLabel("Key, exactly").fill("");
  await page.getByLabel("Search in values, keys and headers").fill("onerror key=key-7");
  await page.getByRole("button", { name: HOSTILE }).click();
  await page.getByRole("complementary", { name: "Record" }).getByText(HOSTILE).waitFor();
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: HOSTILE }).click();
  // An address that names another record must not keep this one open.
  await page.evaluate("location.hash = location.hash.replace(/at=[^&]*/, '$&000')");
  await page.getByRole("complementary", { name: "Record" }).waitFor({ state: "detached" });
}

async function findElsewhere(page: Page, client: Millrace, base: string): Promise<void> {
  await client.admin().createTopic("ids", { partitions: 3 });
  const partition = (partitionForKey(new TextEncoder().encode("user-0"), 3) + 1) % 3;
  const ids = ["9007199254740992", "9007199254740993"];
  const values = ids.map((id) => `{"größe":${id}}`);
  await client
    .producer()
    .send(values.map((value) => ({ topic: "ids", partition, key: "user-0", value })));
  await page.goto(`${base}/#/topics/ids?key=user-0&q=${encodeURIComponent(`größe=${ids[1]}`)}`);
  await page.getByText("1 shown, 2 of 2 read; partitions 0–2 complete").waitFor();
  await page.getByRole("button", { name: ids[1] as string }).waitFor();
  await page.goto(`${base}/#/topics/orders`);
  await page.getByRole("heading", { name: "orders" }).waitFor();
}

async function watchLive(page: Page, client: Millrace): Promise<void> {
  await page.getByLabel("Search in values, keys and headers").fill("");
  await page.getByLabel("Show", { exact: true }).selectOption("live");
  await page.getByText("Live:").waitFor();
  const producer = client.producer();
  // The page begins at the end: until it is there, what is sent has passed.
  for (let attempt = 0; attempt < 100; attempt++) {
    await producer.send({ topic: "orders", value: `tick ${attempt}` });
    const isThere = page.getByRole("button", { name: /^tick / }).first();
    if (await isThere.isVisible()) {
      return;
    }
    await page.waitForTimeout(100);
  }
  throw new Error("no record came while the page watched");
}

async function moveGroup(
  page: Page,
  client: Millrace,
  look: () => Promise<void>,
): Promise<{ group: string; moved: number | undefined }> {
  const group = "mailer";
  const consumer = client.consumer({ topics: "orders", group, from: "earliest" });
  let count = 0;
  for await (const _ of consumer) {
    count += 1;
    if (count === 100) {
      break;
    }
  }
  await consumer.commit();
  await consumer.close();
  await page.getByRole("link", { name: "Groups" }).first().click();
  await page.getByRole("link", { name: group }).click();
  await page.getByRole("button", { name: "Reset offsets…" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByRole("combobox").selectOption("time");
  await dialog.getByLabel("Time", { exact: true }).fill("05.03.2020");
  await dialog.getByRole("alert").getByText("2020-03-05 or 2020-05-03").waitFor();
  await dialog.getByLabel("Pick a date and time").fill("2020-03-05T09:30");
  await dialog.getByText(/from 2020-03-05 09:30:00\.000 UTC/).waitFor();
  await page.getByText("again").first().waitFor();
  await look();
  await page.getByRole("button", { name: /^Reset offsets in/ }).click();
  await page.getByText("were reset").waitFor();
  const offsets = await client.admin().listGroupOffsets(group);
  return { group, moved: offsets.reduce((sum, { offset }) => sum + offset, 0) };
}

async function replayDeadLetter(
  page: Page,
  client: Millrace,
  look: () => Promise<void>,
): Promise<boolean> {
  await client.admin().createTopic("payments", { partitions: 1 });
  await client.producer().send({ topic: "payments", key: "7", value: "card expired" });
  const consumer = client.consumer({ topics: "payments", group: "charger", from: "earliest" });
  const end = new AbortController();
  const run = consumer.run(
    async () => {
      setTimeout(() => end.abort(), 300);
      throw new Error("gateway timeout");
    },
    { deadLetter: "payments-dead", signal: end.signal },
  );
  await run;
  await consumer.close();
  await page.getByRole("link", { name: "Overview", exact: true }).click();
  await page.getByRole("link", { name: "Group mailer has no members" }).waitFor();
  await page.getByRole("heading", { name: "Lag in records" }).waitFor();
  await look();
  await page.getByRole("link", { name: "payments-dead has 1 open dead letter" }).click();
  await page.getByText("gateway timeout").first().waitFor();
  await look();
  await page.getByRole("button", { name: "Retry 1" }).click();
  await page.getByRole("button", { name: "Retry", exact: true }).click();
  await page.getByText("Nothing is waiting here").waitFor();
  // A letter without a group needs consent, because every group gets it.
  const headers = [{ key: deadLetterHeaders.topic, value: "payments" }];
  await client.producer().send({ topic: "payments-dead", value: "no group", headers });
  await page.reload();
  await page.getByRole("button", { name: "Retry 1" }).click();
  await page.getByText("stay open unless you send them to all groups").waitFor();
  await look();
  await page.getByLabel("Send to all groups").check();
  await page.getByRole("button", { name: "Retry", exact: true }).click();
  await page.getByText("Nothing is waiting here").waitFor();
  const [end0] = await client.admin().listOffsets("payments", "latest");
  return end0?.offset === 3;
}

async function letSomebodyRead(
  page: Page,
  client: Millrace,
  look: () => Promise<void>,
): Promise<{ readonly isAllowed: boolean; readonly refusal: string }> {
  const { acls, users } = client.admin();
  const everything = {
    effect: "allow",
    operation: "all",
    resourceType: "everything",
    patternType: "literal",
    name: "",
  } as const;
  const open = { principal: "ANONYMOUS", ...everything };
  await users.create("root", "correct horse battery");
  await acls.add([open, { principal: "root", ...everything }]);
  await acls.enforce();
  await page.getByRole("link", { name: "Access" }).click();
  await page.getByRole("button", { name: "Create a user…" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name", { exact: true }).fill("billing");
  await dialog.getByLabel("Password").fill("another battery staple");
  await look();
  await dialog.getByRole("button", { name: "Create", exact: true }).click();
  await page.getByLabel("Called").fill("orders");
  await page.getByText("no ACL allows it").waitFor();
  await page.getByRole("button", { name: "Add this ACL" }).click();
  await page.getByText("an ACL allows it: billing read topic:orders").waitFor();
  await look();
  const asked = { operation: "read", resourceType: "topic", name: "orders" } as const;
  const { isAllowed } = await acls.check({ principal: "billing", ...asked });
  const boss = new Millrace({
    bootstrap: new URL(page.url()).origin.replace("http", "ws"),
    auth: { username: "root", password: "correct horse battery" },
    logger: silentLogger,
  });
  try {
    await boss.admin().acls.remove([open]);
    await page.getByRole("link", { name: "Access" }).first().click();
    await page.getByText("You may not see users").waitFor();
    const refusal = await page.getByText("lacks the permission").innerText();
    await page.getByRole("link", { name: "Audit" }).click();
    await page.getByText("You may not see the audit").waitFor();
    return { isAllowed, refusal };
  } finally {
    await boss.admin().acls.add([open]);
    await boss.close();
  }
}

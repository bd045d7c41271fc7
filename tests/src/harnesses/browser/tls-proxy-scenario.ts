// The configurations of docs/operate/proxies.md, with one broker and with three: the tutorial's service,
// the HTTP API, an event stream and the dashboard, all with a login, through a restart of each part.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { DashboardOptions } from "./dashboard-scenario.js";
import { ProxiedCluster, type ProxyName } from "./proxied-cluster.js";
import { TutorialShop } from "./tutorial-shop.js";

const PATIENCE_MS = 60_000;

export async function tlsProxyScenario(options: DashboardOptions): Promise<void> {
  for (const proxy of ["nginx", "caddy"] as const) {
    for (const brokers of [1, 3]) {
      await runBehind(proxy, brokers, options);
    }
  }
}

/** Follows the topic `hooks` as the guide's page does, and reconnects after the proxy's 502. */
const FOLLOW_HOOKS = `
  globalThis.seen = [];
  (function follow() {
    const source = new EventSource("/v1/topics/hooks?live=sse&offset=" + (globalThis.lastId ?? "earliest"));
    source.onmessage = (event) => {
      globalThis.lastId = event.lastEventId;
      seen.push(event.data);
    };
    source.onerror = () => {
      source.close();
      setTimeout(follow, 200);
    };
  })();`;

async function logIn(page: Page, cluster: ProxiedCluster): Promise<void> {
  await page.goto(cluster.site);
  await page.getByLabel("User").fill(cluster.login.username);
  await page.getByLabel("Password").fill(cluster.login.password);
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("link", { name: "Topics" }).first().click();
}

async function runBehind(
  proxy: ProxyName,
  brokers: number,
  { browser, dataDirectory, report }: DashboardOptions,
): Promise<void> {
  const directory = join(dataDirectory, `${proxy}-${brokers}`);
  await mkdir(directory);
  const check: typeof report.check = (claim, ...outcome) =>
    report.check(`${proxy} with TLS, ${brokers} brokers: ${claim}`, ...outcome);
  await using cluster = await ProxiedCluster.start(proxy, brokers, directory);
  await using client = cluster.client();
  const admin = client.admin();
  await admin.createTopics([
    { name: "orders", partitions: 3 },
    { name: "orders-dead" },
    { name: "hooks", partitions: 1 },
  ]);
  await using shop = await TutorialShop.open(directory, cluster.clientOptions);
  await using context = await browser.newContext({
    ignoreHTTPSErrors: true,
    httpCredentials: cluster.login,
  });
  context.setDefaultTimeout(PATIENCE_MS);
  const [dashboard, reader] = [await context.newPage(), await context.newPage()];
  await logIn(dashboard, cluster);
  await reader.goto(`${cluster.site}/livez`);
  await reader.evaluate(FOLLOW_HOOKS);
  check("a request without a login is refused", (await cluster.post("hooks", "x", false)) === 401);

  const steps = [["the start", async () => {}] as const, ...cluster.restarts()];
  for (const [index, [name, restart]] of steps.entries()) {
    await restart();
    const status = await cluster.post("hooks", `card-4111-${index}`);
    await reader.waitForFunction(`seen.some((data) => data.includes("card-4111-${index}"))`);
    await shop.orderAndAwaitReceipt(`${index}`, PATIENCE_MS);
    await admin.createTopic(`made-${index}`);
    await dashboard
      .getByRole("link", { name: `made-${index}` })
      .first()
      .waitFor();
    check(
      `a POST, the stream, the shop and the dashboard work after ${name}`,
      status === 200,
      status,
    );
  }
  const seen = await reader.evaluate<string[]>("seen");
  check("the stream has each record once", seen.length === steps.length, seen);
  const { plainConnections, sawText } = cluster.outerTraffic(["card-4111", "receipt for order"]);
  check("no record passes the outer port in plain text", plainConnections === 0 && !sawText);
}

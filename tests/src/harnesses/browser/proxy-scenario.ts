// The examples of the HTTP guide behind nginx and Caddy, which are configured as the reference says.

import { exec } from "node:child_process";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { type RunningServer, startServer } from "@millrace/server";
import type { BrowserContext, Page } from "playwright-core";
import { freePort } from "../../support/process/ports.js";
import { startCaddy, startNginx } from "../../support/process/proxies.js";
import type { DashboardOptions } from "./dashboard-scenario.js";
import type { Report } from "./report.js";

const proxies = [
  { name: "nginx", language: "nginx", start: startNginx },
  { name: "Caddy", language: "text", start: startCaddy },
] as const;

const topics = [
  { name: "payments", config: {} },
  { name: "wallets", config: { "key.index": "true", "retention.ms": "-1" } },
].map((topic) => ({ ...topic, partitions: 1, replicationFactor: 1 }));

interface Scene {
  readonly context: BrowserContext;
  readonly directory: string;
  /** The broker's URL through the proxy. */
  readonly base: string;
  readonly direct: string;
  readonly check: Report["check"];
  readonly restart: (whileDown: () => Promise<unknown>) => Promise<void>;
}

async function codeIn(page: string, language: string): Promise<string> {
  const text = await readFile(new URL(`../../../../docs/${page}`, import.meta.url), "utf8");
  return [...text.matchAll(/^```(\w+)\n(.*?)^```/gms)]
    .flatMap(([, name, code]) => (name === language ? [code] : []))
    .join("");
}

export async function proxyScenario(options: DashboardOptions): Promise<void> {
  for (const proxy of proxies) {
    await runBehind(proxy, options);
  }
}

async function runBehind(
  proxy: (typeof proxies)[number],
  { browser, dataDirectory, report }: DashboardOptions,
): Promise<void> {
  const directory = join(dataDirectory, proxy.name);
  await mkdir(directory);
  const start = (port: number): Promise<RunningServer> =>
    startServer({ port, dataDirectory: join(directory, "data"), topics, logger: silentLogger });
  let server = await start(0);
  await using _broker = { [Symbol.asyncDispose]: () => server.stop() };
  const address = `127.0.0.1:${await freePort()}`;
  const configuration = (await codeIn("reference/keys-and-http.md", proxy.language))
    .replace("listen 80", `listen ${address}`)
    .replace("log.example.com", `http://${address}`)
    .replace("localhost:9092", `127.0.0.1:${server.port}`);
  await using _proxy = { [Symbol.asyncDispose]: await proxy.start(directory, configuration) };
  await using context = await browser.newContext();
  const scene: Scene = {
    context,
    directory,
    base: `http://${address}/millrace`,
    direct: `http://127.0.0.1:${server.port}`,
    check: (claim, ...outcome) => report.check(`${proxy.name}: ${claim}`, ...outcome),
    async restart(whileDown) {
      await server.stop();
      await whileDown();
      server = await start(server.port);
    },
  };
  for (let left = 300; left > 0 && !(await fetch(scene.base).catch(() => false)); left--) {
    await sleep(100);
  }
  await livePages(scene);
  await shellExamples(scene);
  await keysByFetch(scene);
}

/** By default the page has another origin than the proxy, so that the browser applies CORS. */
async function openPage({ context, direct }: Scene, site: string = direct): Promise<Page> {
  const page = await context.newPage();
  await page.goto(`${site}/livez`);
  return page;
}

async function livePages(scene: Scene): Promise<void> {
  const { base, check, restart } = scene;
  const ofTopic = (await codeIn("guides/http.md", "html")).replace("http://localhost:9092", base);
  const ofKey = ofTopic.replace("/payments?", "/wallets/keys/42?").replace('"offset"', '"after"');
  const pages = { topic: await openPage(scene, base), key: await openPage(scene) };
  await pages.topic.setContent(ofTopic);
  await pages.key.setContent(ofKey);
  const onBoth = (action: (page: Page) => Promise<unknown>): Promise<unknown> =>
    Promise.all(Object.values(pages).map(action));
  const pay = async (total: number): Promise<void> => {
    const init = { method: "POST", headers: { "if-match": '"any"' }, body: `{"total":${total}}` };
    await fetch(`${base}/v1/topics/payments?key=42`, init);
    await fetch(`${base}/v1/topics/wallets/keys/42`, init);
    await onBoth((page) => page.getByText(`42: ${total}`).waitFor());
  };
  await pay(1);
  await restart(() =>
    onBoth(async (page) => {
      // The proxy's 502 has no CORS headers, so a page of another origin does not see its status.
      await page.waitForEvent("console", (message) => /CORS|502/.test(message.text()));
      await page.getByText("Not connected").waitFor();
    }),
  );
  await pay(2);
  await pay(3);
  for (const [name, page] of Object.entries(pages)) {
    const shown = (await page.locator("body").innerText()).trim();
    const claim = `the live page of a ${name} shows each record once through a restart`;
    check(claim, shown === "42: 1\n42: 2\n42: 3", shown);
  }
}

async function shellExamples({ base, check, directory }: Scene): Promise<void> {
  const lines = (await codeIn("guides/http.md", "sh")).split("\n");
  for (const line of lines.filter((each) => /^echo |^curl .*# prints/.test(each))) {
    const command = line
      .replace("curl ", "curl --compressed --max-time 30 ")
      .replace("localhost:9092", base);
    const options = { cwd: directory, env: { PATH: process.env["PATH"] } };
    const { stdout } = await promisify(exec)(command, options);
    const [, expected] = /# prints (".*")/.exec(line) ?? [];
    if (expected !== undefined) {
      check(line.replace(/ +#/, ""), stdout.includes(expected.slice(1, -1)), stdout);
    }
  }
}

async function keysByFetch(scene: Scene): Promise<void> {
  const { base, check, direct } = scene;
  const page = await openPage(scene);
  for (const key of ["grace", "https://example.com/a", "/docs/start", "ab//cd==", ".."]) {
    const statuses = await page.evaluate(
      async (url) => {
        const seen: number[] = [];
        while (seen.length < 10) {
          const headers = { "if-match": (await fetch(url)).headers.get("etag") ?? "" };
          seen.push((await fetch(url, { method: "POST", headers, body: "paid 10" })).status);
        }
        return seen;
      },
      `${base}/v1/topics/wallets/keys/?key=${encodeURIComponent(key)}`,
    );
    const path = `${Buffer.from(key).toString("base64url")}?keyEncoding=base64url`;
    const stored = await fetch(`${direct}/v1/topics/wallets/keys/${path}`);
    const { records } = (await stored.json()) as { records: unknown[] };
    check(`the key ${key} takes ten appends by its ETag`, records.length === 10, statuses);
    if (key.includes("/")) {
      const byPath = await fetch(`${base}/v1/topics/wallets/keys/${encodeURIComponent(key)}`);
      const text = await byPath.text();
      check(`the key ${key} stays the same in a path`, text.includes(`"key":"${key}"`), text);
    }
  }
  const { headers } = await fetch(`${base}/v1/topics/wallets`);
  check("the proxy compresses", headers.get("content-encoding") === "gzip", [...headers]);
}

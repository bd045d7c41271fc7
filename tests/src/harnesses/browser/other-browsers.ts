// The browser guide's examples as they are written, and the dashboard's views, in Firefox and WebKitGTK.

import { mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { defineQueue, Millrace } from "millrace";
import { comesTrue, until } from "../../support/process/until.js";
import { bundlePage } from "./bundle.js";
import type { Report } from "./report.js";
import { StaticServer } from "./static-server.js";
import { DrivenBrowser, engines } from "./webdriver.js";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const GUIDE_BROKER = "wss://broker.example:9092";
const FAILURE = "the mailbox is full";
const PASSWORD = "correct horse battery";
const codecs = ["none", "gzip", "snappy", "lz4", "zstd"] as const;

/** Each view, and a text that it has only once its data has come. */
const views = {
  topics: "mails-dead",
  "topics/orders": "first order",
  "dead-letters/mails-dead": FAILURE,
  "queues/mails?state=failed": FAILURE,
  cluster: "127.0.0.1",
};

const SCROLL_TO_END = `(document.querySelector(".table")?.scrollTo(0, 1e6),
  document.querySelector('[aria-rowindex="301"]') !== null)`;

interface Scene {
  readonly browsers: readonly DrivenBrowser[];
  readonly report: Report;
  readonly folder: string;
  /** The broker's address. */
  readonly url: string;
}

async function checkDashboard({ browsers, report, url }: Scene): Promise<void> {
  await using client = new Millrace({ bootstrap: url, logger: silentLogger });
  const mails = client.queue(defineQueue("mails", { retry: { attempts: 1 } }));
  await client.admin().createTopic("orders");
  await client.producer().send({ topic: "orders", value: "first order" });
  await client.admin().createTopic("wide", { partitions: 300 });
  await mails.add({});
  void mails.work(() => Promise.reject(new Error(FAILURE)));
  await until("the job's failure", async () => (await mails.counts()).failed === 1, {
    pollMs: 200,
  });
  for (const browser of browsers) {
    for (const [view, expected] of Object.entries(views)) {
      const text = (): Promise<string> => browser.evaluate("document.body.innerText");
      await browser.open("about:blank");
      await browser.open(`${url.replace("ws:", "http:")}/#/${view}`);
      const isShown = await comesTrue(async () => (await text()).includes(expected), {
        pollMs: 200,
      });
      report.check(`${browser.name}: the dashboard shows ${view}`, isShown, await text());
    }
    await browser.open(`${url.replace("ws:", "http:")}/#/topics/wide/partitions`);
    const isAtEnd = await comesTrue(() => browser.evaluate(SCROLL_TO_END), { pollMs: 200 });
    report.check(`${browser.name}: a table scrolls to its row 300`, isAtEnd);
  }
}

/** Returns the folder of a bundled page that runs the code, beside the files that it fetches. */
async function bundleExample(folder: string, code: string, files: object): Promise<string> {
  await mkdir(join(folder, "public"), { recursive: true });
  await symlink(join(root, "node_modules"), join(folder, "node_modules"));
  await writeFile(join(folder, "index.html"), '<script type="module" src="./main.js"></script>');
  await writeFile(join(folder, "main.js"), code);
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(folder, "public", name), text);
  }
  await bundlePage(folder, join(folder, "dist"));
  return join(folder, "dist");
}

async function checkGuide({ browsers, folder, report, url }: Scene): Promise<void> {
  const connect = (auth?: { token: string } | { username: string; password: string }): Millrace =>
    new Millrace({ bootstrap: url, logger: silentLogger, ...(auth && { auth }) });
  await using client = connect();
  await client.admin().createTopics([{ name: "prices" }, { name: "inbox" }]);
  await client.admin().users.create("shop", PASSWORD);
  await using shop = connect({ username: "shop", password: PASSWORD });
  const { token } = await shop.admin().tokens.create();
  await using signer = connect({ token });
  const { link } = await signer
    .admin()
    .tokens.createLink({ topic: "inbox", keys: ["user-42", "everybody"], lifetimeMs: "1h" });
  const guide = await readFile(join(root, "docs/guides/browser.md"), "utf8");
  const examples = Array.from(guide.matchAll(/```js\n([\s\S]*?)```/g), ([, code = ""]) => code);
  report.check("the browser guide has examples", examples.length > 0);
  for (const [index, code] of examples.entries()) {
    const files = { "millrace-token": token, "millrace-link": link };
    const local = code.replace(GUIDE_BROKER, url);
    await using pages = await StaticServer.start(
      await bundleExample(join(folder, `example-${index}`), local, files),
    );
    pages.connectTo = `'self' ${url}`;
    for (const browser of browsers) {
      await browser.open(`http://127.0.0.1:${pages.port}/`);
      const unread = await unreadCodecs(browser, client);
      const claim = `${browser.name}: example ${index + 1} of the guide reads every codec`;
      report.check(claim, unread.length === 0, unread);
      const canDispose = await browser.evaluate<boolean>('"asyncDispose" in Symbol');
      report.check("and its page has Symbol.asyncDispose", canDispose);
    }
  }
}

/** Each example shows its latest record as the title. It begins at the end, so a record is sent until it is seen. */
async function unreadCodecs(browser: DrivenBrowser, client: Millrace): Promise<string[]> {
  const unread: string[] = [];
  for (const compression of codecs) {
    await using producer = client.producer({ compression });
    const value = compression.repeat(100);
    const isSeen = async (): Promise<boolean> => {
      await producer.send(["prices", "inbox"].map((topic) => ({ topic, key: "user-42", value })));
      return (await browser.evaluate("document.title")) === value;
    };
    if (!(await comesTrue(isSeen, { pollMs: 200 }))) {
      unread.push(compression);
    }
  }
  return unread;
}

export async function otherBrowsersScenario(report: Report, folder: string): Promise<void> {
  const browsers: DrivenBrowser[] = [];
  const dataDirectory = join(folder, "data");
  const server = await startServer({ port: 0, dataDirectory, logger: silentLogger });
  const scene = { browsers, report, folder, url: server.url };
  try {
    for (const engine of engines) {
      browsers.push(await DrivenBrowser.launch(engine));
    }
    await checkDashboard(scene);
    await checkGuide(scene);
  } finally {
    await Promise.all(browsers.map((browser) => browser[Symbol.asyncDispose]()));
    await server.stop();
  }
}

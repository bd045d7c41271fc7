// examples/accounts as its users see it, on a broker that requires logins and restarts half way.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { Millrace } from "millrace";
import type { Browser, Page } from "playwright-core";
import { ExampleProcess } from "../../support/process/example-process.js";
import { bundlePage } from "./bundle.js";
import type { Report } from "./report.js";

const source = fileURLToPath(new URL("../../../../examples/accounts", import.meta.url));

interface Scene {
  readonly browser: Browser;
  readonly report: Report;
}

export async function accountsScenario(
  scene: Scene & { readonly directory: string },
): Promise<void> {
  const [bundle, tokenFile] = [join(scene.directory, "page"), join(scene.directory, "token")];
  await bundlePage(source, bundle);
  const options = { dataDirectory: join(scene.directory, "data"), logger: silentLogger };
  let broker = await startServer({ ...options, port: 0 });
  const { port, url } = broker;
  const restart = async (): Promise<void> => {
    await broker.stop();
    broker = await startServer({ ...options, port, requireLogin: true });
  };
  let server: ExampleProcess | undefined;
  try {
    await writeFile(tokenFile, await createToken(url));
    await restart();
    server = new ExampleProcess("accounts/server.js", tokenFile, url, "0", bundle);
    await server.printed(1);
    await visit(scene, new URL(server.lines[0] ?? "").origin, restart);
    server.signal("SIGTERM");
    scene.report.check("its server stops cleanly", (await server.ended).code === 0, server.errors);
  } finally {
    server?.signal("SIGKILL");
    await broker.stop();
  }
}

async function createToken(url: string): Promise<string> {
  await using client = new Millrace(url);
  await client.admin().users.create("bank", "correct-horse-battery-staple");
  return (await client.admin().tokens.create({ owner: "bank" })).token;
}

const hasBalance = (page: Page, amount: string): Promise<void> =>
  page.getByText(`Balance: ${amount}`, { exact: true }).waitFor();

async function pay(page: Page, payee: string, amount: string): Promise<void> {
  await page.getByLabel("Payee").fill(payee);
  await page.getByLabel("Amount").fill(amount);
  await page.getByRole("button", { name: "Send" }).dblclick();
}

async function visit(
  { browser, report }: Scene,
  origin: string,
  restart: () => Promise<void>,
): Promise<void> {
  await using context = await browser.newContext();
  const open = async (user: string): Promise<{ page: Page; frames: string[] }> => {
    const page = await context.newPage();
    const frames: string[] = [];
    page.on("websocket", (socket) =>
      socket.on("framereceived", ({ payload }) => frames.push(payload.toString())),
    );
    page.on("pageerror", (error) =>
      report.check(`the page of ${user} throws nothing`, false, error.message),
    );
    await page.goto(`${origin}/?user=${user}`);
    await hasBalance(page, "100.00");
    return { page, frames };
  };
  const [ada, grace, linus] = [await open("ada"), await open("grace"), await open("linus")];
  await pay(ada.page, "grace", "12.50");
  await Promise.all([hasBalance(ada.page, "87.50"), hasBalance(grace.page, "112.50")]);
  report.check("examples/accounts: a transfer appears on both pages", true);

  await restart();
  const race = await Promise.all(
    Array.from({ length: 10 }, (_, id) =>
      fetch(`${origin}/transfers?user=ada&to=grace&cents=2000&id=${id}`, { method: "POST" }),
    ),
  );
  const statuses = race.map(({ status }) => status);
  const countOf = (wanted: number): number => statuses.filter((status) => status === wanted).length;
  report.check(
    "of ten concurrent transfers, the four that the balance covers succeed",
    countOf(200) === 4 && countOf(422) === 6,
    statuses,
  );
  await pay(linus.page, "ada", "500");
  await linus.page.getByText("The balance is too low.").waitFor();
  await pay(linus.page, "ada", "1");
  await Promise.all([
    hasBalance(ada.page, "8.50"),
    hasBalance(grace.page, "192.50"),
    hasBalance(linus.page, "99.00"),
  ]);
  report.check("the pages continue after the broker's restart, and a double click pays once", true);

  const received = linus.frames.join();
  report.check(
    "a page's sockets receive its own entries, and no other's",
    received.includes("To ada") && !/grace|From /.test(received),
  );
  const expected = JSON.stringify({ accounts: 3, totalCents: 30_000, largestCents: 19_250 });
  let summary = "";
  for (let tries = 0; tries < 600 && summary !== expected; tries++) {
    await sleep(100);
    summary = await (await fetch(`${origin}/summary`)).text();
  }
  report.check("the projection has the same sum", summary === expected, summary);
}

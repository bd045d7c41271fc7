// npm run verify -- browser
//
// A page bundled from the SDK, in a real browser, against a real broker that is killed half way. Exit code 1 when
// a claim does not hold.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Browser } from "playwright-core";
import { commandOptions } from "../../support/command/options.js";
import { accountsScenario } from "./accounts-scenario.js";
import { bundlePage, bundleProblems, bundleSdk, bundleSize } from "./bundle.js";
import { launchChromium } from "./chromium.js";
import { dashboardScenario } from "./dashboard-scenario.js";
import { exampleScenario } from "./example-scenario.js";
import { groupScenario } from "./group-scenario.js";
import { httpScenario } from "./http-scenario.js";
import { loginScenario } from "./login-scenario.js";
import { otherBrowsersScenario } from "./other-browsers.js";
import { pageScenario } from "./page-scenario.js";
import { proxyScenario } from "./proxy-scenario.js";
import { queueScenario } from "./queue-scenario.js";
import { realSizeScenario } from "./real-sizes/run.js";
import { Report } from "./report.js";
import { tlsProxyScenario } from "./tls-proxy-scenario.js";

const { only, others, pictures, proxies, quick } = commandOptions(
  "browser",
  "Tests the SDK and the dashboard in Chromium.",
  {
    quick: {
      kind: "flag",
      help: "only one page through a restart, and a few cases of the dashboard",
    },
    only: {
      kind: "text",
      help: "only the dashboard's cases at real sizes that match this pattern",
    },
    pictures: { kind: "text", help: "a folder for screenshots of those cases" },
    proxies: { kind: "flag", help: "only the manual's configurations for nginx and Caddy" },
    others: { kind: "flag", help: "only the dashboard and the guide, in Firefox and WebKitGTK" },
  },
);

const pageSource = fileURLToPath(new URL("../../../src/harnesses/browser/page", import.meta.url));
const exampleSource = fileURLToPath(new URL("../../../../examples/browser", import.meta.url));

const kib = (bytes: number): string => `${(bytes / 1024).toFixed(1)} KiB`;

async function bundles(folder: string, report: Report): Promise<{ page: string; example: string }> {
  const [page, example, sdk] = [join(folder, "page"), join(folder, "example"), join(folder, "sdk")];
  await bundlePage(pageSource, page);
  await bundlePage(exampleSource, example);
  await bundleSdk(pageSource, sdk);
  const problems = (await Promise.all([page, example, sdk].map(bundleProblems))).flat();
  report.check(
    "the bundle holds no Node module, polyfill or eval",
    problems.length === 0,
    problems,
  );
  const { first, all } = await bundleSize(sdk, "sdk-alone");
  report.note(`the whole SDK: ${kib(first.rawBytes)} minified, ${kib(first.gzipBytes)} gzip`);
  const laterBytes = all.rawBytes - first.rawBytes;
  report.note(`codecs, loaded when they are needed: ${kib(laterBytes)} minified`);
  return { page, example };
}

async function directScenarios(browser: Browser, report: Report, folder: string): Promise<void> {
  const { page, example } = await bundles(folder, report);
  await pageScenario({ browser, report, bundle: page, dataDirectory: join(folder, "data") });
  if (!quick) {
    const groups = join(folder, "groups");
    await groupScenario({ browser, report, bundle: page, dataDirectory: groups });
    await queueScenario({ browser, report, bundle: page });
    await exampleScenario({ browser, report, bundle: example });
    await accountsScenario({ browser, report, directory: join(folder, "accounts") });
    await dashboardScenario({ browser, report, dataDirectory: join(folder, "dashboard") });
    await httpScenario({ browser, report, dataDirectory: join(folder, "http") });
    await loginScenario({ browser, report, dataDirectory: join(folder, "login") });
  }
}

async function inChromium(report: Report, folder: string): Promise<void> {
  const browser = await launchChromium();
  try {
    console.log(`browser: Chromium ${browser.version()}`);
    if (proxies) {
      await tlsProxyScenario({ browser, report, dataDirectory: folder });
      await proxyScenario({ browser, report, dataDirectory: folder });
    } else {
      if (only === undefined) {
        await directScenarios(browser, report, folder);
      }
      await realSizeScenario({ browser, report, folder, quick, only, pictures });
    }
  } finally {
    await browser.close();
  }
}

async function main(): Promise<boolean> {
  const report = new Report();
  const folder = await mkdtemp(join(tmpdir(), "millrace-browser-"));
  try {
    await (others ? otherBrowsersScenario(report, folder) : inChromium(report, folder));
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
  console.log(report.summary());
  return report.isGood;
}

process.exitCode = (await main()) ? 0 : 1;

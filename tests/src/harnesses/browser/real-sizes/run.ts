// The dashboard as an operator meets it: with thousands of rows, few rights, and data that changes while a view is open.

import assert from "node:assert/strict";
import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { barriers } from "../barriers.js";
import type { Report } from "../report.js";
import { accessCases } from "./access.js";
import { clusterCases } from "./clusters.js";
import { figureCases } from "./figures.js";
import { formCases } from "./forms.js";
import { jobCases } from "./jobs.js";
import { letterCases } from "./letters.js";
import { outageCases } from "./outages.js";
import { recordCases } from "./records.js";
import { type Cases, Scene } from "./scene.js";
import { stepCases } from "./steps.js";

const cases: Cases = {
  ...recordCases,
  ...jobCases,
  ...stepCases,
  ...letterCases,
  ...accessCases,
  ...clusterCases,
  ...figureCases,
  ...formCases,
  ...outageCases,
};

/** The gate runs the cases with these words, on the first screen. */
const QUICK = /scrolls through|range of time|arrive in an open view|fewest rights/;

const screens = [
  { viewport: { width: 1280, height: 800 }, timezoneId: "Europe/Berlin" },
  { viewport: { width: 390, height: 800 }, timezoneId: "America/St_Johns" },
];

export interface SizeOptions {
  readonly browser: Browser;
  readonly report: Report;
  readonly folder: string;
  readonly quick: boolean;
  /** A pattern for the claims to test, which end with the screen's width. */
  readonly only?: string | undefined;
  /** A folder for screenshots. */
  readonly pictures?: string | undefined;
}

async function play(
  { browser, folder, pictures, quick }: SizeOptions,
  screen: (typeof screens)[number],
  steps: Cases[string],
): Promise<void> {
  const context = await browser.newContext({ ...screen, ignoreHTTPSErrors: true });
  const page = await context.newPage();
  page.setDefaultTimeout(30_000);
  const faults: string[] = [];
  page.on("pageerror", (error) => faults.push(String(error)));
  const look = async (name: string): Promise<void> => {
    if (pictures !== undefined) {
      await page.screenshot({ path: join(pictures, `${name}-${screen.viewport.width}.png`) });
    }
    faults.push(...(quick ? [] : await barriers(page)));
    if (await page.evaluate("document.documentElement.scrollWidth > innerWidth")) {
      faults.push(`${name} is wider than the screen`);
    }
  };
  const scene = new Scene(page, await mkdtemp(join(folder, "case-")), look);
  try {
    await steps(scene);
    assert.deepEqual(faults, []);
  } catch (error) {
    const shown = await page.locator("body").innerText();
    throw new Error(`${String(error).slice(0, 700)}\nThe page shows: ${shown.slice(100)}`, {
      cause: error,
    });
  } finally {
    await context.close();
    await scene.close();
  }
}

export async function realSizeScenario(options: SizeOptions): Promise<void> {
  const { only = "", quick, report } = options;
  const wanted = quick ? QUICK : new RegExp(only);
  for (const screen of quick ? screens.slice(0, 1) : screens) {
    for (const [name, steps] of Object.entries(cases)) {
      const claim = `${name}, at ${screen.viewport.width} px`;
      if (wanted.test(claim)) {
        const failure = await play(options, screen, steps).then(() => undefined, String);
        report.check(claim, failure === undefined, failure);
      }
    }
  }
}

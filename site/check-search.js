// Types everyday questions into the site's search in Chromium, at a desktop's and a phone's width.

import { readFileSync } from "node:fs";
import { chromium } from "playwright-core";

/** @type {Record<string, string>} the page below docs/ that answers each question */
const questions = JSON.parse(readFileSync(new URL("questions.json", import.meta.url), "utf8"));
const viewports = [
  { width: 1280, height: 800 },
  { width: 375, height: 667 },
];

/** @param {import("playwright-core").Page} page @param {string} question @returns {Promise<string[]>} */
async function firstResults(page, question) {
  const results = page.locator(".VPLocalSearchBox a.result");
  await page.fill("#localsearch-input", "");
  await results.first().waitFor({ state: "detached" });
  await page.fill("#localsearch-input", question);
  await results.first().waitFor();
  return results.evaluateAll((links) => links.slice(0, 3).map((link) => link.pathname + link.hash));
}

/** @param {import("playwright-core").Page} page @param {string} url @returns {Promise<string[]>} problems */
async function checkPage(page, url) {
  const problems = [];
  page.on("pageerror", (error) => problems.push(error.message));
  await page.route(
    (target) => !target.href.startsWith(new URL(url).origin),
    (route) => {
      problems.push(`the site asks for ${route.request().url()}`);
      return route.abort();
    },
  );
  await page.goto(url, { waitUntil: "networkidle" });
  await page.click("#local-search button");
  for (const [question, answer] of Object.entries(questions)) {
    const found = await firstResults(page, question);
    if (!found.some((path) => path.includes(`/docs/${answer}.html`))) {
      problems.push(`"${question}" finds ${found.join(", ")}, and not ${answer}`);
    }
  }
  await page.locator(".VPLocalSearchBox a.result").first().click();
  await page.waitForURL(/\/docs\/.+\.html/);
  if (await page.evaluate(() => document.documentElement.scrollWidth > window.innerWidth)) {
    problems.push(`${page.url()} is wider than the window`);
  }
  return problems;
}

/** @param {string} url the site's @returns {Promise<boolean>} whether each question finds its page */
export async function checkSearch(url) {
  const executablePath = process.env.CHROMIUM ?? "/usr/bin/chromium";
  const browser = await chromium.launch({ executablePath });
  try {
    let isGood = true;
    for (const viewport of viewports) {
      const problems = await checkPage(await browser.newPage({ viewport }), url);
      const count = Object.keys(questions).length;
      console.log(`${viewport.width} px: ${count} questions, ${problems.length} problems`);
      for (const problem of problems) {
        console.log(`  ${problem}`);
      }
      isGood &&= problems.length === 0;
    }
    return isGood;
  } finally {
    await browser.close();
  }
}

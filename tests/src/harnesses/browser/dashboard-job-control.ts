// A queue with limits, whose jobs fail, run and wait: the pages must say why, and retry or remove them.

import { defineQueue, json, type Millrace } from "millrace";
import type { Page } from "playwright-core";
import { comesTrue } from "../../support/process/until.js";
import type { Report } from "./report.js";

interface Scene {
  /** Checks the page as it is now. */
  readonly look: (name: string) => Promise<void>;
  readonly report: Report;
}

interface Request {
  readonly tenant: string;
  readonly month: number;
}

const definition = defineQueue("reports", {
  data: json<Request>(),
  result: json<{ readonly url: string }>(),
  maxRunningPerKey: 2,
  prioritized: true,
  retry: {
    attempts: 5,
    backoffMs: "1h",
    backoffMaxMs: "1d",
    isRetriable: (error) => !(error instanceof TypeError),
  },
});

const IS_CUT_OFF = `[...document.querySelectorAll("html, .job-facts, .job-facts dd")].some(
  (element) => element.scrollWidth > element.clientWidth,
)`;

const jobCounts = { acme: 42, globex: 3, initech: 2, hooli: 1, umbrella: 2, wayne: 1 };

/** The jobs of acme run without end, those of hooli succeed, and all others fail. */
async function fillQueue(client: Millrace) {
  const queue = client.queue(definition);
  for (const [tenant, count] of Object.entries(jobCounts)) {
    for (let month = 1; month <= count; month++) {
      await queue.add({ tenant, month }, { id: `${tenant}-${month}`, key: tenant, priority: 7 });
    }
  }
  for (const tenant of ["acme", "hooli"]) {
    await queue.add({ tenant, month: 0 }, { id: `${tenant}-later`, delayMs: "1d" });
  }
  const worker = queue.worker();
  void worker.run(
    async (job, { signal }) => {
      const { month, tenant } = job.data;
      if (tenant === "acme") {
        job.progress({ percent: 35 * month });
        await new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
      } else if (tenant === "globex" || tenant === "initech") {
        throw new Error(`POST https://${tenant}.example/reports answered 503 Service Unavailable`);
      } else if (tenant !== "hooli") {
        throw new TypeError(`the template of ${tenant} is missing`);
      }
      return { url: `https://files.example/${job.jobId}.pdf` };
    },
    { concurrency: 10 },
  );
  return { queue, worker };
}

const follow = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole("link", { name, exact: true }).click();
const press = (page: Page, name: string): Promise<void> =>
  page.getByRole("button", { name, exact: true }).click();

async function openQueue(page: Page): Promise<void> {
  await page
    .getByRole("navigation", { name: "Views" })
    .getByRole("link", { name: "Queues" })
    .click();
  await follow(page, "reports");
}

async function search(page: Page, text: string): Promise<void> {
  await page.getByLabel("Search jobs").fill(text);
  await press(page, "Search");
}

async function readPages(page: Page, { look }: Scene): Promise<void> {
  await page.getByText("1 key is at the limit of 2 running jobs").waitFor();
  await page.getByText("2 running, 40 waiting").waitFor();
  await page.getByRole("row", { name: /^acme-3 .* its key's limit/ }).waitFor();
  await page.getByText("by priority").waitFor();
  await page.getByText("Hold back one key").click();
  await page.getByLabel("Key to pause").fill("acme");
  await press(page, "Pause key");
  await page.getByText("1 key is paused.").waitFor();
  await look("a queue with a paused key");
  await press(page, "Resume key");
  await page.getByText("Hold back one key").click();
  await page.getByText("1 key is at the limit of 2 running jobs").waitFor();
  await look("why-slow");
  await follow(page, "Running 2");
  await page.getByRole("row", { name: /^acme-2 .* ago .* 70 % .* at / }).waitFor();
  await look("running");
  await follow(page, "acme-1");
  await page.getByText("35 %").waitFor();
  await look("running-job");
  await follow(page, "reports");
  await follow(page, "Retrying 5");
  await page.getByRole("row", { name: /^initech-2 .* 503 Service Unavailable/ }).waitFor();
  await look("retrying");
  await follow(page, "globex-1");
  await page.getByRole("heading", { name: /^Last error/ }).waitFor();
  await look("retrying-job");
  await follow(page, "reports");
  await search(page, "hooli-1");
  await follow(page, "The job hooli-1 of reports: done");
  await page.getByText("files.example/hooli-1.pdf").waitFor();
  await page.locator(".job-facts", { hasText: /Attempts1.*Started.*Finished/ }).waitFor();
  await look("result");
  await follow(page, "reports");
  await follow(page, /^Done \d+$/);
  await page.getByRole("row", { name: /^hooli-1 .* ago .* 7 / }).waitFor();
  await look("done");
  await follow(page, "Failed 3");
  await search(page, "umbrella");
  await press(page, "Retry all matches…");
  await page.getByRole("heading", { name: "Retry 2 records" }).waitFor();
  await press(page, "Close");
  await look("dead-search");
  await openQueue(page);
}

async function changeJobs(page: Page, { look }: Scene): Promise<void> {
  await follow(page, "Retrying 5");
  await press(page, "Run now initech-1");
  await page.getByText("initech-1 is due now").waitFor();
  await search(page, "globex.example");
  await press(page, "Run all matches now…");
  await page.getByRole("heading", { name: "Run 3 retrying jobs" }).waitFor();
  await press(page, "Run now");
  await follow(page, "Waiting 40");
  // These matches fill more than one page.
  await search(page, "acme");
  await page.getByRole("button", { name: "Next" }).waitFor();
  await press(page, "Remove all matches…");
  await page.getByRole("heading", { name: "Remove 40 waiting jobs" }).waitFor();
  await look("remove-matches");
  await press(page, "Remove");
  await page.getByText("No waiting jobs match.").waitFor();
  await follow(page, "Delayed 2");
  await press(page, "Remove all matches…");
  await page.getByRole("heading", { name: "Remove 1 delayed job" }).waitFor();
  await press(page, "Remove");
  await page.getByRole("link", { name: "Delayed 1" }).waitFor();
  await follow(page, "Running 2");
  await press(page, "Remove acme-1");
  await press(page, "Remove");
  await page.getByRole("link", { name: "Running 1" }).waitFor();
}

export async function controlJobs(page: Page, client: Millrace, scene: Scene): Promise<void> {
  const { report } = scene;
  const { queue, worker } = await fillQueue(client);
  const size = page.viewportSize() ?? { width: 1280, height: 800 };
  const tooWide: string[] = [];
  const lookAt = (width: number) => async (name: string) => {
    if (await page.evaluate(IS_CUT_OFF)) {
      tooWide.push(`${name} at ${width} px`);
    }
    await scene.look(`${name}-${width}`);
  };
  await openQueue(page);
  for (const width of [1280, 375]) {
    await page.setViewportSize({ ...size, width });
    await readPages(page, { report, look: lookAt(width) });
  }
  await changeJobs(page, { report, look: lookAt(375) });
  report.check(
    "a queue says what failed, what runs, and why jobs wait",
    tooWide.length === 0,
    tooWide,
  );
  const expected = {
    "initech-1": "retrying 2",
    "initech-2": "retrying 1",
    "globex-3": "retrying 2",
    "acme-1": "removed null",
    "acme-2": "running 1",
    "acme-42": "removed null",
    "hooli-later": "delayed 0",
  };
  let states: string[] = [];
  const areChanged = await comesTrue(async () => {
    const jobs = await Promise.all(Object.keys(expected).map((id) => queue.job(id)));
    states = jobs.map(({ attempts, state }) => `${state} ${attempts}`);
    return states.join() === Object.values(expected).join();
  });
  report.check("one job and all matches of a search are retried and removed", areChanged, states);
  await page.setViewportSize(size);
  await worker.close({ timeoutMs: 0 });
}

// node scripts/setup.mjs && node scripts/measure-dashboard.mjs
//
// What looking at a busy broker costs: 5,000 topics, a million records in one of them, 12,000 more each second. For each view of
// the dashboard: how long until it shows what it is for, what the broker sends it, and the CPU of page and broker. On the way
// there: what /metrics costs with 1, 100, 500 and 5,000 topics. Needs a Chromium. Other work on the machine makes the figures worse.

import { fork } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { median } from "@millrace/tests/statistics";
import { Millrace } from "../apps/sdk/dist/index.js";
import { launchChromium } from "../tests/dist/harnesses/browser/chromium.js";
import { BrokerProcess } from "../tests/dist/support/process/broker-process.js";

const TOPICS = 5_000;
const RECORDS = 1_000_000;
const LIVE_PER_SECOND = 12_000;
const WATCHED_MS = 10_000;
const LOADS = 3;

const order = (id) => ({
  topic: "orders",
  key: `customer-${id % 9_973}`,
  value: JSON.stringify({ id, status: "paid", total: id % 500, city: "Detroit" }),
});

/** In a process of its own: what it costs is not the page's. */
async function keepSending(url) {
  const producer = new Millrace(url).producer();
  let id = RECORDS;
  const startedAtMs = performance.now();
  const tick = () => {
    const due = RECORDS + Math.floor(((performance.now() - startedAtMs) * LIVE_PER_SECOND) / 1000);
    const records = Array.from({ length: Math.min(due - id, LIVE_PER_SECOND) }, () => order(id++));
    if (records.length > 0) {
      producer.send(records).catch(() => process.exit(1));
    }
  };
  setInterval(tick, 20);
  process.once("disconnect", () => process.exit());
}

const table = (head, rows) => {
  const line = (cells) => `| ${cells.join(" | ")} |`;
  console.log([line(head), line(head.map(() => "---")), ...rows.map(line)].join("\n"), "\n");
};
const kib = (bytes) => `${(bytes / 1024).toFixed(bytes < 102_400 ? 1 : 0)} KiB`;

async function readMetrics(port) {
  const startedAtMs = performance.now();
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return { text, ms: performance.now() - startedAtMs };
}

const valueIn = (text, name) => Number(new RegExp(`^${name} (.+)$`, "m").exec(text)?.[1]);

async function metricsCost(port, topics) {
  const cpuOf = async () => valueIn((await readMetrics(port)).text, "process_cpu_seconds_total");
  const times = [];
  const cpuBefore = await cpuOf();
  // The broker looks at its CPU time once a second.
  const endMs = performance.now() + 4_000;
  while (performance.now() < endMs) {
    times.push((await readMetrics(port)).ms);
  }
  const cpu = (await cpuOf()) - cpuBefore;
  const { text } = await readMetrics(port);
  const series = text.split("\n").filter((line) => line !== "" && !line.startsWith("#")).length;
  return [
    topics,
    series,
    kib(text.length),
    median(times).toFixed(1),
    ((cpu * 1000) / times.length).toFixed(1),
  ];
}

async function fill(client, port) {
  const admin = client.admin();
  const rows = [];
  let made = 0;
  for (const count of [1, 100, 500, TOPICS]) {
    while (made < count) {
      const names = Array.from({ length: Math.min(count - made, 500) }, () => `topic-${made++}`);
      await admin.createTopics(names.map((name) => ({ name, partitions: 1 })));
    }
    await client.producer().send({ topic: "topic-0", value: "counted" });
    rows.push(await metricsCost(port, count));
  }
  table(["topics", "series", "size", "answered in, ms", "CPU of the broker, ms"], rows);
  await admin.createTopic("orders", { partitions: 4 });
  const producer = client.producer();
  for (let from = 0; from < RECORDS; from += 10_000) {
    await producer.send(Array.from({ length: 10_000 }, (_, index) => order(from + index)));
  }
  const consumer = client.consumer({ topics: "orders", group: "billing", from: "earliest" });
  let read = 0;
  for await (const _ of consumer) {
    read += 1;
    if (read === 1_000) {
      break;
    }
  }
  await consumer.commit();
  await consumer.close();
}

/** What the page's connections got, and the CPU of broker and page, in seconds. */
async function usage(client, port, browserSession) {
  const { clients } = await client.admin().describeStats({ include: ["clients"] });
  const { text } = await readMetrics(port);
  const { processInfo } = await browserSession.send("SystemInfo.getProcessInfo");
  return {
    atMs: performance.now(),
    bytes: clients
      .filter(({ clientId }) => clientId === "dashboard")
      .reduce((sum, { sentBytes }) => sum + sentBytes, 0),
    broker: valueIn(text, "process_cpu_seconds_total"),
    page: processInfo
      .filter(({ type }) => type === "renderer")
      .reduce((sum, { cpuTime }) => sum + cpuTime, 0),
  };
}

const views = [
  ["Overview", "#/", ".busiest a"],
  ["Topics", "#/topics", "tbody a"],
  ["Records", "#/topics/orders", "tbody .cell"],
  ["Live", "#/topics/orders?from=live", "tbody .cell"],
  ["Groups", "#/groups", "tbody a"],
  ["Cluster", "#/cluster", "tbody td"],
];

/** Runs in the page: milliseconds from the navigation to a frame with the selected thing in it. */
const shownAt = (selector) =>
  new Promise((resolve) => {
    const look = () => {
      const isThere = document.querySelector(selector) !== null;
      requestAnimationFrame(isThere ? () => resolve(performance.now()) : look);
    };
    look();
  });

async function measureViews(client, port) {
  const browser = await launchChromium();
  const session = await browser.newBrowserCDPSession();
  const rows = [];
  const watch = async () => {
    const before = await usage(client, port, session);
    await sleep(WATCHED_MS);
    const after = await usage(client, port, session);
    const perSecond = (name) => ((after[name] - before[name]) * 1000) / (after.atMs - before.atMs);
    return { bytes: perSecond("bytes"), broker: perSecond("broker"), page: perSecond("page") };
  };
  const alone = await watch();
  try {
    for (const [name, hash, selector] of views) {
      const times = [];
      const busy = [];
      for (let load = 1; load <= LOADS; load++) {
        const context = await browser.newContext({ viewport: { width: 1280, height: 800 } });
        const page = await context.newPage();
        const tab = await context.newCDPSession(page);
        await tab.send("Performance.enable");
        await page.goto(`http://127.0.0.1:${port}/${hash}`, { waitUntil: "commit" });
        times.push(await page.evaluate(shownAt, selector));
        const { metrics } = await tab.send("Performance.getMetrics");
        busy.push(metrics.find(({ name }) => name === "TaskDuration").value * 1000);
        if (load === LOADS) {
          const first = await usage(client, port, session);
          const { broker, bytes, page: cpu } = await watch();
          const percent = (share) => `${Math.round(share * 100)} %`;
          rows.push([
            name,
            Math.round(median(times)),
            Math.round(median(busy)),
            kib(first.bytes),
            `${kib(bytes)}/s`,
            percent(cpu),
            percent(Math.max(0, broker - alone.broker)),
          ]);
        }
        await context.close();
      }
    }
  } finally {
    await browser.close();
  }
  table(
    [
      "view",
      "shown after, ms",
      "busy until then, ms",
      "sent until then",
      "sent from then on",
      "CPU of the page",
      "CPU of the broker, more",
    ],
    rows,
  );
  console.log(`The broker alone: ${Math.round(alone.broker * 100)} % of a core for the records.`);
}

async function main() {
  const folder = await mkdtemp(join(tmpdir(), "millrace-busy-"));
  const broker = await BrokerProcess.start({ dataDirectory: folder });
  const client = new Millrace(broker.url);
  let load;
  try {
    await fill(client, broker.port);
    load = fork(fileURLToPath(import.meta.url), [broker.url]);
    await sleep(3_000);
    await measureViews(client, broker.port);
  } finally {
    load?.disconnect();
    await client.close();
    await broker.kill("SIGTERM");
    await rm(folder, { recursive: true, force: true });
  }
}

await (process.argv[2] === undefined ? main() : keepSending(process.argv[2]));

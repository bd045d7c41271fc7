// node scripts/setup.mjs && node scripts/dashboard-pictures.mjs [--seconds 310] [--all FOLDER]
//
// Makes the pictures of docs/operate/dashboard.md: three brokers of its own with real data (flights, films, earthquakes of vega-datasets), groups
// that are behind, a consumer that fails, and Chromium. The clock of the data is moved to now.

import { randomUUID } from "node:crypto";
import { mkdir, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { defineQueue, Millrace } from "millrace";
import { startServer } from "../apps/broker/dist/index.js";
import { Streams, tumbling } from "../packages/streams/dist/index.js";
import { launchChromium } from "../tests/dist/harnesses/browser/chromium.js";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const { values: flags } = parseArgs({
  options: { all: { type: "string" }, seconds: { type: "string", default: "310" } },
});
const pictures = flags.all ?? join(root, "docs", "operate", "dashboard");
const datasets = join(root, "node_modules", "vega-datasets", "data");
/** So long records keep coming before the first picture: the plots need a past without the filling. */
const PAST_MS = Number(flags.seconds) * 1000;

const dataset = async (name) => JSON.parse(await readFile(join(datasets, name), "utf8"));
const silent = { trace() {}, debug() {}, info() {}, warn() {}, error() {}, fatal() {} };
const logger = { ...silent, child: () => logger };

async function* inSteps(records, size) {
  for (let from = 0; from < records.length; from += size) {
    yield records.slice(from, from + size);
  }
}

const flightRecord = (flight, timestamp) => ({
  topic: "flights",
  key: `${flight.origin}-${flight.destination}`,
  value: JSON.stringify(flight),
  timestamp,
  headers: [{ key: "source", value: "airline-feed" }],
});

async function fill(client) {
  const admin = client.admin();
  const topics = { flights: 6, films: 3, earthquakes: 1, bookings: 12, "bookings-dead": 1 };
  for (const [name, partitions] of Object.entries(topics)) {
    const config = name === "films" ? { "cleanup.policy": "compact" } : {};
    await admin.createTopic(name, { partitions, config });
  }
  const producer = client.producer();
  const flights = await dataset("flights-20k.json");
  const startMs = Date.now() - flights.length * 150;
  let count = 0;
  for await (const step of inSteps(flights, 2_000)) {
    await producer.send(step.map((flight) => flightRecord(flight, startMs + 150 * count++)));
  }
  const films = await dataset("movies.json");
  await producer.send(
    films.map((film) => ({
      topic: "films",
      key: String(film.Title),
      value: JSON.stringify(film),
    })),
  );
  const { features } = await dataset("earthquakes.json");
  await producer.send(
    features.slice(0, 900).map(({ id, properties }) => ({
      topic: "earthquakes",
      key: id,
      value: JSON.stringify(properties),
    })),
  );
  return { producer, flights };
}

async function readSome(client, { topics, group, count }) {
  const consumer = client.consumer({ topics, group, from: "earliest" });
  let read = 0;
  for await (const _ of consumer) {
    read += 1;
    if (read === count) {
      break;
    }
  }
  await consumer.commit();
  await consumer.close();
}

/** A booking fails when its card does: those records end in bookings-dead. */
async function failSome(client, producer) {
  const bookings = Array.from({ length: 120 }, (_, index) => ({
    topic: "bookings",
    key: `customer-${index % 40}`,
    value: JSON.stringify({
      booking: 5000 + index,
      seats: (index % 4) + 1,
      card: index % 9 === 0 ? "expired" : "ok",
    }),
  }));
  await producer.send(bookings);
  const consumer = client.consumer({ topics: "bookings", group: "billing", from: "earliest" });
  const end = new AbortController();
  let seen = 0;
  await consumer.run(
    (record) => {
      const { booking, card } = record.json();
      seen += Number(booking < 6000);
      if (seen >= bookings.length) {
        setTimeout(() => end.abort(), 500);
      }
      if (card === "expired") {
        throw new Error(booking % 2 === 0 ? "card expired" : "payment gateway: HTTP 503");
      }
    },
    { deadLetter: "bookings-dead", signal: end.signal },
  );
  await consumer.close();
}

/** Users with what their programs need. This script does not log in, and may do everything. */
async function letIn(client) {
  const { acls, users } = client.admin();
  const rights = {
    ANONYMOUS: ["all everything"],
    alice: ["all everything"],
    billing: ["read topic:bookings", "read group:billing", "write topic:bookings-dead"],
    departures: ["read topic:flights", "read topic:bookings", "read group:departures"],
    prometheus: ["describe cluster"],
    "search-index": ["read topic:films", "read group:search-index"],
  };
  for (const [principal, texts] of Object.entries(rights)) {
    if (principal !== "ANONYMOUS") {
      await users.create(principal, randomUUID());
    }
    const rules = texts.map((text) => {
      const [operation, resource] = text.split(" ");
      const [resourceType, name = ""] = resource.split(":");
      return { principal, effect: "allow", operation, resourceType, patternType: "literal", name };
    });
    await acls.add(rules);
  }
  await acls.enforce();
}

/** Flights and bookings that keep coming, more of them now and then. */
function keepSending(producer, flights) {
  let tick = 0;
  const timer = setInterval(() => {
    tick += 1;
    const rate = Math.round(14 + 9 * Math.sin(tick / 45) + 4 * Math.sin(tick / 7));
    const step = Array.from(
      { length: rate },
      (_, index) => flights[(tick * 31 + index) % flights.length],
    );
    const bookings = Array.from({ length: Math.ceil(rate / 3) }, (_, index) => ({
      topic: "bookings",
      key: `customer-${(tick + index) % 40}`,
      value: JSON.stringify({
        booking: 6000 + tick * 8 + index,
        seats: (index % 4) + 1,
        card: "ok",
      }),
    }));
    void producer.send([...step.map((flight) => flightRecord(flight, Date.now())), ...bookings]);
  }, 100);
  return () => clearInterval(timer);
}

/** Sums the delays of each airport by the hour. */
async function punctuality(client) {
  await client
    .admin()
    .createTopic("airports", { partitions: 6, config: { "cleanup.policy": "compact" } });
  await client.admin().createTopic("hourly-delays");
  const app = new Streams({ client, name: "punctuality" });
  app
    .stream("flights")
    .keyBy("origin", ({ value }) => value.origin)
    .join(app.table("airports"), ({ value }, airport) => ({ ...value, airport }))
    .window(tumbling({ sizeMs: 3_600_000, graceMs: 60_000 }))
    .aggregate(
      "delay-per-hour",
      () => 0,
      (sum, { value }) => sum + value.delay,
    )
    .final()
    .to("hourly-delays");
  return app;
}

/** Resolves to a worker whose jobs wait for an approval or for a day. */
async function awaitRefunds(client) {
  const refunds = client.queue(defineQueue("refunds", { steps: true }));
  for (const [index, amount] of [420, 89, 1_250, 35, 610, 975].entries()) {
    await refunds.add({ booking: `B-${4_711 + index}`, amount }, { id: `refund-${index + 1}` });
  }
  const worker = refunds.worker();
  void worker.run((job) =>
    job.data.amount > 100
      ? job.waitFor("approval", { timeoutMs: "7d" })
      : job.sleep("cooling-off", "24h"),
  );
  return worker;
}

/** Adds a schema, and a queue with a delayed job. */
async function sendTickets(client, producer) {
  await client.admin().createTopic("tickets");
  const schema = JSON.stringify({ type: "object", properties: { seat: { type: "string" } } });
  await client.schemas.register("tickets-value", { schemaType: "JSON", schema });
  const ticket = { topic: "tickets", key: "customer-7", value: '{"seat":"12A"}' };
  await producer.send(ticket);
  await producer.send({ ...ticket, delayMs: 3_600_000 });
  const end = new AbortController();
  const queue = client.consumer({ mode: "queue", topics: "tickets", group: "mailers" });
  await queue.run(() => end.abort(), { signal: end.signal });
  await queue.close();
}

const wide = { width: 1280, height: 800 };
const overview = {
  name: "overview",
  hash: "#/",
  size: { width: 1280, height: 1200 },
  waitMs: PAST_MS,
};
const views = [
  {
    name: "records",
    hash: "#/topics/flights?q=delay%3E120",
    act: (page) => page.locator("tbody .cell").nth(2).click(),
  },
  { name: "live", hash: "#/topics/flights?from=live", theme: "dark", waitMs: 4_000 },
  { name: "topics", hash: "#/topics", size: { width: 1280, height: 540 }, waitMs: 4_000 },
  {
    name: "group",
    hash: "#/groups/delays",
    act: async (page) => {
      await page.getByRole("button", { name: "Reset offsets…" }).click();
      await page.getByRole("combobox").selectOption("time");
      await page.getByLabel("Time", { exact: true }).fill("45 min");
    },
  },
  { name: "suspended", hash: "#/queues/refunds", size: { width: 1280, height: 640 } },
  { name: "dead-letters", hash: "#/dead-letters", size: { width: 1280, height: 560 } },
  { name: "cluster", hash: "#/cluster", theme: "dark", size: { width: 1280, height: 560 } },
  { name: "streams", hash: "#/streams/punctuality", size: { width: 1280, height: 520 } },
  { name: "backups", hash: "#/cluster/backups", size: { width: 1280, height: 680 } },
  {
    name: "balance",
    hash: "#/cluster/balance",
    act: async (page) => {
      await page.getByRole("button", { name: "Rebalance…" }).click();
      await page.getByRole("button", { name: "Rebalance", exact: true }).click();
      await page.getByRole("heading", { name: "Running moves" }).waitFor();
      await sleep(4_000);
    },
  },
  {
    name: "access",
    hash: "#/access/users/billing",
    size: { width: 1280, height: 640 },
    act: (page) => page.getByLabel("Called").fill("bookings"),
  },
  { name: "narrow", hash: "#/topics/flights", size: { width: 360, height: 740 } },
];

const everyPath = `topics topics/flights topics/flights/0/5 topics/flights/partitions topics/flights/groups
  topics/flights/config groups groups/delays queues queues/mailers queues/mailers?state=delayed queues/mailers/tickets/0/0 dead-letters
  streams streams/punctuality schemas schemas/tickets-value mirrors cluster cluster/0 cluster/balance
  cluster/backups cluster/settings access access/users/billing access/tokens access/quotas access/audit`;
const everyView = ["", ...everyPath.split(/\s+/)].flatMap((path) =>
  [1360, 390].map((width) => ({
    name: `${width}-${path.replaceAll(/\W/g, "-")}`,
    hash: `#/${path}`,
    size: { width, height: 760 },
    waitMs: 1_500,
  })),
);

async function takePictures(base, list) {
  const browser = await launchChromium();
  try {
    for (const { act, hash, name, size = wide, theme = "light", waitMs = 2_500 } of list) {
      const context = await browser.newContext({ viewport: size, colorScheme: theme });
      const page = await context.newPage();
      await page.goto(`${base}/${hash}`);
      await sleep(waitMs);
      await page.locator(".waiting, .health.pending").first().waitFor({ state: "detached" });
      await act?.(page);
      await sleep(act === undefined ? 0 : 1_200);
      await page.screenshot({ path: join(pictures, `${name}.png`) });
      await context.close();
      console.log(join(pictures, `${name}.png`));
    }
  } finally {
    await browser.close();
  }
}

const folder = await mkdtemp(join(tmpdir(), "millrace-pictures-"));
const clusterSecret = randomUUID();
const servers = [];

async function addBroker() {
  const dataDirectory = join(folder, String(servers.length));
  const config = { "remote.storage.url": pathToFileURL(join(folder, "backups")).href };
  const others = servers.length === 0 ? {} : { join: [servers[0].url] };
  servers.push(
    await startServer({ port: 0, dataDirectory, logger, clusterSecret, config, ...others }),
  );
}

while (servers.length < 3) {
  await addBroker();
}
const [{ port, url }] = servers;
const base = `http://127.0.0.1:${port}`;
const client = new Millrace({ bootstrap: url, clientId: "airline", logger });
try {
  await mkdir(pictures, { recursive: true });
  const { flights, producer } = await fill(client);
  await letIn(client);
  const end = new AbortController();
  const follower = client.consumer({ topics: ["flights", "bookings"], group: "departures" });
  const following = follower.run(() => undefined, { signal: end.signal });
  const stop = keepSending(producer, flights);
  // The overview shows the cluster before anything goes wrong.
  await takePictures(base, flags.all === undefined ? [overview] : []);
  const streaming = (await punctuality(client)).run({ signal: end.signal });
  await readSome(client, { topics: "flights", group: "delays", count: 12_000 });
  await readSome(client, { topics: "films", group: "search-index", count: 3_000 });
  await failSome(client, producer);
  await sendTickets(client, producer);
  const refunding = await awaitRefunds(client);
  await client.admin().backups.create();
  // A new broker gives the balancer a plan.
  await client.admin().alterConfig("cluster", {
    set: {
      "balancer.enable": "false",
      "balancer.settle.ms": "1000",
      "replica.move.bytes.per.second": "65536",
    },
  });
  await addBroker();
  await takePictures(base, flags.all === undefined ? views : everyView);
  stop();
  end.abort();
  await Promise.all([following, streaming, refunding.close()]);
} finally {
  await client.close();
  for (const server of servers.reverse()) {
    await server.stop();
  }
  await rm(folder, { recursive: true, force: true });
}

// Jobs with steps, settings for keys, selections of dead letters, the new defaults and refusals, and
// the new commands and flags of the CLI.

import { spawnSync } from "node:child_process";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { defineQueue, json, Millrace } from "millrace";
import { Streams, testStreams, tumbling } from "millrace/streams";

const { BROKER, CLI } = process.env;
const print = (name, value) => console.log(name, JSON.stringify(value));
const codeOf = (call) => Promise.try(call).then(() => "no error", (error) => error.code);
const idsOf = ({ jobs }) => jobs.map(({ jobId }) => jobId).sort();
const countOf = async (queue, state) => (await queue.counts({ states: [state] }))[state];

function cli(line) {
  return spawnSync(process.execPath, [CLI, ...line.split(" "), "-b", BROKER], { encoding: "utf8" });
}

async function until(condition) {
  while (!(await condition())) await sleep(20);
}

const client = new Millrace(BROKER);
const admin = client.admin();
const producer = client.producer();

async function readAll(options, read = (record) => record.text()) {
  const consumer = client.consumer(options);
  const values = [];
  for await (const record of consumer.records({ until: "end" })) values.push(read(record));
  await consumer.close();
  return values;
}

/** Starts a worker, and returns the function that ends it. */
function startWorker(queue, handler) {
  const worker = queue.worker();
  const running = worker.run(handler);
  return () => Promise.all([worker.close(), running]);
}

// Steps, sleep, children and notifications
const pages = client.queue(defineQueue("pages", { data: json(), result: json() }));
const books = client.queue(defineQueue("books", { steps: true, result: json(), retry: { attempts: 2, backoffMs: 1 } }));
const ran = [];
const stopPages = startWorker(pages, (job) => `page ${job.data}`);
const stopBooks = startWorker(books, async (job) => {
  const numbers = await job.step("plan", ({ attempt }) => {
    ran.push(`plan ${attempt}`);
    if (attempt === 1) throw new Error("no idea");
    return [1, 2, 3];
  });
  await job.sleep("rest", "50ms");
  const texts = await job.children("write", pages, numbers, { key: "acme" });
  const title = await job.waitFor("title");
  const review = await job.waitFor("review", { timeoutMs: 50 });
  const approval = await job.waitFor("approval", { timeoutMs: "7d" });
  return { texts, title, review: review ?? "none", approval };
});
await books.add({}, { id: "novel" });
print("notify", [await books.notify("novel", "title", "Millraces"), await books.notify("missing", "title", "")]);
const novel = () => books.job("novel", { steps: true });
await until(async () => {
  const { state, steps = [] } = await novel();
  return state === "retrying" && steps.some((step) => step.name === "approval" && step.state === "waiting");
});
print("steps", (await novel()).steps.map(({ kind, name, state }) => `${name}: ${kind}, ${state}`).sort());
print("queues notify", cli("queues notify books novel approval true").status);
print("result", await books.result("novel"));
print("tries of the step", ran);
print("keys of the children's results", await readAll({ topics: "pages-results" }, (record) => record.header("__job.key")));
await Promise.all([stopBooks(), stopPages()]);

// Settings for keys, and the lock
const hooks = client.queue(defineQueue("hooks", { limitPerKey: "1/m", lockMs: "2m" }));
await hooks.ready();
const { limitPerKey, lockMs } = await admin.queues.settings("hooks");
print("settings", [limitPerKey.max, limitPerKey.perMs, lockMs]);
print("queues limit --per-key --lock", cli("queues limit hooks --per-key 100/s --lock 1m").status);
const changed = await admin.queues.settings("hooks");
print("changed settings", [changed.limitPerKey.max, changed.limitPerKey.perMs, changed.lockMs]);

const calls = client.queue(defineQueue("calls", { limitPerKey: "100/s", retry: { attempts: 1 } }));
await calls.ready();
await calls.pause({ key: "acme" });
print("queues pause --key", cli("queues pause calls --key initech").status);
for (const id of ["acme-1", "acme-2", "initech-1", "globex-1"]) await calls.add({}, { id, key: id.split("-")[0] });
await calls.add({}, { id: "initech-2", key: "initech", delayMs: "1d" });
const called = [];
const stopCalls = startWorker(calls, (job) => void called.push(job.jobId));
await until(async () => (await calls.job("globex-1")).state === "done");
print("beside paused keys", called);
const decoder = new TextDecoder();
print("limitedKeys", (await admin.queues.limitedKeys("calls")).map(({ key, reason, waiting }) => [decoder.decode(key), reason, waiting]));
print("jobs of a key", idsOf(await calls.jobs({ state: "waiting", key: "acme" })));
print("key of a delayed job", (await calls.jobs({ state: "delayed" })).jobs.map(({ key }) => decoder.decode(key)));
print("clear of a key", await calls.clear({ key: "initech" }));
await calls.resume({ key: "acme" });
await until(() => called.length === 3);
print("after resume", called);
print("queues resume --all-keys", [cli("queues resume calls --all-keys").status, await admin.queues.limitedKeys("calls")]);
await stopCalls();

// Selections of dead letters, and their replays
const mails = client.queue(defineQueue("mails", { retry: { attempts: 1 } }));
const sent = [];
let isMended = false;
const stopMails = startWorker(mails, (job) => {
  if (!isMended) throw new Error(job.data);
  sent.push([job.jobId, job.header("__dlq.replay.first") !== null]);
});
const causes = { ada: "the server is down", bob: "No Such Address", eve: "the server is down", joe: "the server is down" };
for (const [id, cause] of Object.entries(causes)) await mails.add(cause, { id, key: id });
await until(async () => (await countOf(mails, "failed")) === 4);
isMended = true;
const failedIds = async () => idsOf(await mails.jobs({ state: "failed" }));
print("an empty filter", [cli("dead drop mails-dead --cause= --yes").status, await failedIds()]);
print("undefined jobIds", await codeOf(() => mails.retryFailed({ jobIds: undefined })));
print("dead drop --search", [cli("dead drop mails-dead --search address --yes").status, await failedIds()]);
print("dead replay --id", [cli("dead replay mails-dead --id ada --yes").status, await failedIds()]);
print("retryFailed of a key", [await mails.retryFailed({ key: "eve" }), await failedIds()]);
print("dead replay --all-groups", cli("dead replay mails-dead --all-groups --yes").status);
await until(() => sent.length === 3);
print("replays", sent);
print("keys that another reader gets", await readAll({ topics: "mails" }, (record) => record.keyText()));
await stopMails();

// The group of a queue
print("deleteGroup of a queue", await codeOf(() => admin.deleteGroup("mails")));
print("with keepTopic", await codeOf(() => admin.deleteGroup("mails", { keepTopic: true })));

// A definition raises a retention
const retentionOf = async (topic) => (await admin.describeConfig({ topic }, { keys: ["retention.ms"] })).entries[0].value;
for (const retentionMs of ["10d", "20d"]) {
  await client.queue(defineQueue("reports", { retentionMs })).ready();
  print(`retentionMs ${retentionMs}`, await retentionOf("reports"));
}
await admin.createTopic("accounts", { config: { "key.index": "true" } });
print("retention with key.index", await retentionOf("accounts"));

// Where readers start and end
await admin.createTopic("orders");
await producer.send([
  { topic: "orders", key: "1", value: "old", timestamp: Date.now() - 7_200_000 },
  { topic: "orders", key: "2", value: "new" },
]);
print("a new group", await readAll({ group: "billing", topics: "orders" }));
print('from: "latest"', await readAll({ group: "live", topics: "orders", from: "latest" }));
print("consume --until-end", cli("consume orders --until-end").stdout);
print("consume --until", cli("consume orders --until 1h").stdout);
await admin.deleteGroupOffsets("billing", "orders");
print("after deleteGroupOffsets", await readAll({ group: "billing", topics: "orders" }));
print("groups delete --topic", cli("groups delete billing --topic orders --yes").status);

const exporter = client.consumer({ topics: "orders" });
await exporter.runBatches(() => {}, { until: "end" });
const saved = JSON.stringify(exporter.processedPositions());
await exporter.close();
await producer.send({ topic: "orders", key: "3", value: "newer" });
print("saved positions", JSON.parse(saved).map(({ leaderEpoch, offset, stamp }) => [offset, typeof leaderEpoch, typeof stamp]));
print("behind them", await readAll({ partitions: JSON.parse(saved) }));

// More partitions for a topic with keys
print("createPartitions", await codeOf(() => admin.createPartitions("orders", 2)));
print("with allowReordering", await codeOf(() => admin.createPartitions("orders", 2, { allowReordering: true })));

// Large integers, and the id of a delayed record
await admin.createTopic("events");
const events = client.topic("events", { value: json() });
await events.send({ value: { id: 9_007_199_254_740_993n, count: 7 } });
const [event] = await readAll({ topics: "events" }, (record) => record.json());
print("a large id", [typeof event.id, String(event.id), typeof event.count]);
await producer.send({ topic: "events", value: "{}", delayMs: 1 });
const sendIds = () => readAll({ topics: "events" }, (record) => record.header("__send.id") !== null);
await until(async () => (await sendIds()).length === 2);
print("__send.id", await sendIds());

// Refusals
await admin.createTopic("customers");
const piped = client.consumer({ group: "pipe", topics: "events" });
const refused = {
  "an Error as JSON": () => events.send({ value: { error: new Error("lost") } }),
  "a misspelt field": () => producer.send({ topic: "events", value: "{}", record_id: "1" }),
  "a misspelt option": () => client.consumer({ topics: "events", key: "1" }),
  "keys: undefined": () => client.consumer({ topics: "events", keys: undefined }),
  "replace without a delay": () => calls.add({}, { id: "1", replace: true }),
  "a table that would expire": () => client.table("customers").ready(),
  "Readable.from of a group": () => Readable.from(piped).toArray(),
  "a window without graceMs": () => tumbling({ sizeMs: "1m" }),
};
for (const [name, call] of Object.entries(refused)) print(name, await codeOf(call));
await piped.close();

// A day of 23 hours
const app = new Streams({ client, name: "daily" });
app
  .stream("sales")
  .window(tumbling({ sizeMs: "1d", graceMs: 0, timeZone: "Europe/Berlin" }))
  .aggregate("count", () => 0, (count) => count + 1)
  .final()
  .to("days");
const tester = testStreams(app);
for (const time of ["2026-03-29T12:00Z", "2026-03-29T21:59Z", "2026-03-29T22:00Z"]) {
  tester.write("sales", { key: "shop", value: 1, timestamp: Date.parse(time) });
}
print("days", tester.read("days").map(({ value }) => [new Date(value.start), new Date(value.end), value.result]));

// Tokens that end with a password
await admin.users.create("ada", "the-first-password");
const login = await admin.tokens.create({ owner: "ada", endsWithPassword: true });
const service = await admin.tokens.create({ owner: "ada" });
await admin.users.setPassword("ada", "the-second-password");
const tokenIds = (await admin.tokens.list()).map(({ tokenId }) => tokenId);
print("tokens after a new password", [login, service].map(({ tokenId }) => tokenIds.includes(tokenId)));
await client.close();

// Keys in the SDK, over HTTP and in the CLI, the credentials that read them, the light reader,
// the brokers' answers about jobs, and the rules for handlers.

import { AsyncLocalStorage } from "node:async_hooks";
import { spawnSync } from "node:child_process";
import { defineQueue, isDefinite, json, Millrace, originalOf, pipeRecords, text } from "millrace";
import { MillraceReader } from "millrace/reader";
import { WebSocket } from "ws";

// The light reader takes the WebSocket of its platform, and Node 20 has none.
globalThis.WebSocket ??= WebSocket;

const { BROKER, CLI } = process.env;
const print = (name, value) => console.log(name, JSON.stringify(value));
const codeOf = (promise) => promise.then(() => "no error", (error) => error.code);
const textsOf = ({ records }) => records.map((record) => record.text());

function cli(line, input = "") {
  const { status, stdout } = spawnSync(process.execPath, [CLI, ...line.split(" "), "-b", BROKER], { input, encoding: "utf8" });
  return { status, output: stdout.trim() };
}

async function http(path, options) {
  const response = await fetch(`${BROKER.replace(/^ws/, "http")}/v1/topics/${path}`, options);
  const body = await response.text();
  return { status: response.status, etag: response.headers.get("etag"), body: body && JSON.parse(body) };
}

async function readAll(reader, options) {
  const texts = [];
  const consumer = reader.consumer({ from: "earliest", ...options });
  for await (const record of consumer.records({ until: "end" })) texts.push(record.text());
  await consumer.close();
  return texts;
}

const client = new Millrace(BROKER);
const admin = client.admin();
const indexed = { "key.index": "true", "retention.ms": "-1" };

// Keys
await admin.createTopic("accounts", { partitions: 3, config: indexed });
const [ada, bob] = [client.key("accounts", "ada/cash"), client.key("accounts", "bob/cash")];
print("version of a new key", (await ada.latest()).version);
const opened = await ada.append([{ value: "opened" }, { value: "named" }], { expect: "none" });
print("conflict", await ada.append({ value: "again" }, { expect: "none" }).catch((error) => [error.code, isDefinite(error)]));
const pay = () => ada.append({ value: "paid" }, { expect: opened.version, appendId: "payment-7" });
const [paid, repeated] = [await pay(), await pay()];
print("repeated append", [paid.duplicate, repeated.duplicate, repeated.version === paid.version]);
const page = await ada.read({ limit: 2 });
print("first page", [textsOf(page), page.hasMore, page.mayBeIncomplete]);
print("next page", textsOf(await ada.read({ after: page.version })));

const transfer = () =>
  client.transaction((tx) => {
    tx.append(ada, { value: "sent" }, { expect: paid.version });
    tx.append(bob, { value: "received" }, { expect: "any" });
  });
print("transfers", [await codeOf(transfer()), await codeOf(transfer()), textsOf(await bob.read())]);
for await (const record of ada.watch({ after: paid.version })) {
  print("watched", record.text());
  if (record.text() === "plain") break;
  await client.producer().send({ topic: "accounts", key: "ada/cash", value: "plain" });
}
print("consumer of one key", await readAll(client, { topics: "accounts", keys: ["bob/cash"] }));
const typed = client.key(client.topic("accounts", { key: text(), value: json() }), "typed");
await typed.append({ value: { amount: 5 } }, { expect: "none" });
print("typed key", (await typed.latest()).record.value);
print("more partitions", await codeOf(admin.createPartitions("accounts", 4)));

await admin.createTopic("drafts", { config: indexed });
const draft = await client.key("drafts", "a").append({ value: "first life" }, { expect: "none" });
await admin.deleteTopic("drafts");
await admin.createTopic("drafts", { config: indexed });
print("version of a deleted topic", await codeOf(client.key("drafts", "a").read({ after: draft.version })));

await admin.createTopic("counters", { config: { "cleanup.policy": "compact", "key.index": "true" } });
const tables = [client.table("counters"), client.table("counters"), client.table("counters", { keys: ["visits"] })];
print("concurrent updates", (await Promise.all(tables.map((table) => table.update("visits", (count = 0) => count + 1)))).sort());

// Keys over HTTP
const post = (headers) => http("accounts/keys/web", { method: "POST", headers, body: "opened" });
const once = { "If-Match": '"none"', "Idempotency-Key": "opening" };
const posted = await post(once);
print("POST", [posted.status, (await post(once)).body.duplicate]);
print("POST with a stale or no condition", [(await post({ "If-Match": '"none"' })).status, (await post({})).status]);
const got = await http("accounts/keys/web");
print("GET", [got.body.records.map(({ value }) => value), got.body.hasMore, got.etag === `"${posted.body.version}"`]);
print("GET of a known version", (await http("accounts/keys/web", { headers: { "If-None-Match": got.etag } })).status);
print("GET of a lost version", (await http(`drafts/keys/a?after=${draft.version}`)).status);
const events = await fetch(`${BROKER.replace(/^ws/, "http")}/v1/topics/accounts/keys/web?live=sse`);
let received = "";
for await (const chunk of events.body.pipeThrough(new TextDecoderStream())) {
  received += chunk;
  if (/opened.*\n\n/s.test(received)) break;
}
print("an event's id is its version", received.includes(`id: ${posted.body.version}\n`));

// Keys in the CLI
const produce = () => cli("produce accounts --key shell --expect none", "opened\nnamed\n").status;
print("produce --expect", [produce(), produce()]);
print("keys version", cli("keys version accounts shell").output === (await client.key("accounts", "shell").latest()).version);
print("keys read", cli("keys read accounts shell"));
print("consume --key", cli("consume accounts --key bob/cash --until-end --accept-unconfirmed-end"));

// Jobs, and the context of their handlers
const reports = client.queue(defineQueue("reports", { result: json(), retry: { attempts: 1 } }));
const context = new AsyncLocalStorage();
const worker = reports.worker();
function handle(job) {
  if (job.data === "fails") throw new Error("the printer is on fire");
  return [job.data, context.getStore()];
}
const running = context.run("the context of run", () => worker.run(handle));
await reports.add("first", { id: "r-17" });
print("result", await reports.result("r-17"));
print("delayed duplicate", (await reports.add("first", { id: "r-17", delayMs: "10s" })).duplicate);
await reports.add("hurried", { id: "r-17", delayMs: "30d" });
print("retry now with a used id", [await reports.retryNow("r-17"), await reports.result("r-17")]);
await reports.add("first", { id: "r-18" });
await reports.result("r-18");
await reports.add("removed", { id: "r-18", delayMs: "30d" });
print("removal with a used id", [await reports.remove("r-18"), await codeOf(reports.result("r-18"))]);
await reports.add("fails", { id: "failing" });
print("failed job", [await codeOf(reports.result("failing")), await reports.remove("failing")]);
await worker.close();
await running;
await reports.add("later", { delayMs: "1h" });
const { delayed, waiting } = await reports.counts();
print("counts", { delayed, waiting });
print("queues job", cli("queues job reports failing").status);

// A replay for one group, and a sink
await admin.createTopic("events");
const [letter] = (await client.deadLetters("reports-dead")).open;
await client.producer().send([originalOf(letter, "events", { group: "billing" }), { topic: "events", value: "plain" }]);
print("the replay's group", await readAll(client, { topics: "events", group: "billing" }));
print("another reader", await readAll(client, { topics: "events" }));
print("a reader of replays", await readAll(client, { topics: "events", onReplay: "deliver" }));
const archive = client.consumer({ topics: "events", from: "earliest" });
await pipeRecords(archive.records({ until: "end" }), new WritableStream({ write: (record) => print("piped", record.text()) }));

// Tokens and links for keys
const login = { username: "shop", password: "the-password-of-this-program" };
await admin.users.create(login.username, login.password);
await client.close();
const owner = new Millrace({ bootstrap: BROKER, auth: login });
await owner.admin().acls.add([{ principal: "shop", effect: "allow", operation: "all", resourceType: "everything", patternType: "literal", name: "" }]);
await owner.admin().acls.enforce();
const right = { operation: "readKeys", resourceType: "topic", patternType: "literal", name: "accounts", keyPrefix: "bob/" };
const { token } = await owner.admin().tokens.create({ rights: [right] });
const signer = new Millrace({ bootstrap: BROKER, auth: { token: (await owner.admin().tokens.create()).token } });
const { link } = await signer.admin().tokens.createLink({ topic: "accounts", keys: ["bob/cash"], lifetimeMs: "15m" });
for (const [name, credential] of Object.entries({ token, link })) {
  const reader = new MillraceReader({ bootstrap: BROKER, auth: { token: credential } });
  print(`${name}: its key`, textsOf(await reader.key("accounts", "bob/cash").read()));
  print(`${name}: a consumer of its key`, await readAll(reader, { topics: "accounts", keys: ["bob/cash"] }));
  print(`${name}: a neighbour of its key`, await codeOf(reader.key("accounts", "bob/savings").read()));
  print(`${name}: another user's key`, await codeOf(reader.key("accounts", "ada/cash").read()));
  print(`${name}: the whole topic`, await codeOf(readAll(reader, { topics: "accounts" })));
  await reader.close();
}
for (const key of ["bob/cash", "ada/cash"]) {
  print(`link over HTTP: ${key}`, (await http(`accounts/keys/${key}?link=${link}`)).status);
}
await signer.close();
await owner.close();

// The commands around consumer groups and dead letters, against one broker.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { madeFor } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { Millrace, type RecordHandler, type RunOptions } from "millrace";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { BrokerProcess } from "../../support/process/broker-process.js";

let directory = "";
let broker: BrokerProcess;
let client: Millrace;

const run = (...parameters: readonly string[]) =>
  millrace(parameters, { env: { MILLRACE_BOOTSTRAP: broker.url } });
const json = async (...parameters: readonly string[]) =>
  JSON.parse((await run(...parameters, "--json")).stdout);

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "millrace-groups-"));
  broker = await BrokerProcess.start({ dataDirectory: join(directory, "data") });
  client = new Millrace({ bootstrap: broker.url, logger: silentLogger });
});

afterAll(async () => {
  await client.close();
  await broker.stop();
  await rm(directory, { recursive: true, force: true });
});

async function send(topic: string, ...values: readonly string[]): Promise<void> {
  await client.admin().createTopic(topic, { ifNotExists: true });
  await client.producer().send(values.map((value) => ({ topic, key: value, value })));
}

/** Lets a group handle `count` records of a topic. */
async function work(
  group: string,
  topic: string,
  task: { readonly count: number; readonly handler?: RecordHandler } & RunOptions,
): Promise<void> {
  const { count, handler = () => {}, ...options } = task;
  const consumer = client.consumer({ group, topics: topic, from: "earliest" });
  let seen = 0;
  const running = consumer.run((record, context) => {
    seen++;
    return handler(record, context);
  }, options);
  await expect.poll(() => seen, { timeout: 30_000 }).toBe(count);
  await consumer.close();
  await running;
}

describe("millrace groups", () => {
  it("reports a stalled group and open dead letters, and fails for them only with --strict", async () => {
    await send("tickets", "a");
    const handler = () => Promise.reject(new Error("printer is off"));
    await work("printing", "tickets", { count: 1, handler, deadLetter: "tickets-failed" });
    await send("tickets", "b", "c");
    const health = await run("cluster", "health", "--json");
    expect(health.code).toBe(0);
    expect(JSON.parse(health.stdout).work).toMatchObject([
      { kind: "stalled-group", name: "printing" },
      { kind: "dead-letters", name: "tickets-failed" },
    ]);
    expect((await run("cluster", "health", "--strict")).code).toBe(1);
    expect((await run("groups", "list")).stdout).toMatch(
      /printing +empty +0 +consumer +stalled +2 /,
    );
    expect((await run("top")).stdout).toContain("tickets-failed has 1 open dead letter");
  });

  it("shows how far a group is that consumes from the terminal, and deletes it without members", async () => {
    await send("parcels", "a", "b", "c");
    const consume = ["consume", "parcels", "--group", "post", "--from", "earliest", "--max", "2"];
    expect((await run(...consume)).stdout).toBe("a\nb\n");
    expect((await run("groups", "describe", "pst")).stderr).toContain("Did you mean post?");
    expect(await json("groups", "describe", "post")).toMatchObject({
      state: "empty",
      lag: 1,
      partitions: [{ topic: "parcels", partition: 0, lag: 1 }],
    });
    expect((await run(...consume.slice(0, -1), "1")).stdout).toBe("c\n");
    const member = client.consumer({ group: "post", topics: "parcels" });
    await member.ready();
    expect((await run("groups", "list")).stdout).toMatch(/post +\w+ +1/);
    expect((await run("groups", "delete", "post", "--yes")).stderr).toContain("NON_EMPTY_GROUP");
    const removed = await run("groups", "remove-members", "post", "--all");
    expect(removed.stdout).toContain("Removed 1 member of post.");
    await member.close();
    expect((await run("groups", "delete", "post", "--yes")).stdout).toBe("Deleted group post.\n");
  });
});

describe("millrace groups reset-offsets", () => {
  it("shows what it would do, says what is in its way, and does it", async () => {
    await send("orders", "a", "b", "c");
    await work("billing", "orders", { count: 3 });
    const reset = ["groups", "reset-offsets", "billing", "--to"];
    const member = client.consumer({ group: "billing", topics: "orders" });
    await member.ready();
    const dry = await run(...reset, "-2", "--dry-run");
    expect(dry.stdout).toMatch(/orders +0 +3 +1 +again 2/);
    expect(dry.stderr).toContain("billing has 1 member: stop them first.");
    const refused = await run(...reset, "-2", "--yes");
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining("NON_EMPTY_GROUP")]);
    await member.close();
    const beyond = await run(...reset, "offset:100000", "--yes");
    expect(beyond.stdout).toMatch(/orders +0 +3 +3/);
    expect(beyond.stderr).toContain("start or end");
    expect((await run(...reset, "earliest", "--yes")).code).toBe(0);
    const [offset] = await client.admin().listGroupOffsets("billing");
    expect(offset?.offset).toBe(0);
  });

  it("tells a mistyped group from a mistyped partition", async () => {
    await send("invoices", "a", "b");
    const skip = "groups reset-offsets biling --topic invoices --to +1 --dry-run".split(" ");
    expect((await run(...skip)).stderr).toContain("has no offset there");
    expect((await run(...skip, "--partition", "9")).stderr).toContain("there is no partition 9");
  });

  it("names the places that it takes", async () => {
    const { code, stderr } = await run("groups", "reset-offsets", "billing", "--to", "last:5");
    expect([code, stderr]).toEqual([64, expect.stringContaining("-N or +N records")]);
  });
});

describe("millrace dead", () => {
  const fail: RecordHandler = (record) => {
    throw new Error(`payment refused for order ${record.text()}`);
  };

  it("lists by cause without ids, and sends each record again once, as a new one", async () => {
    await send("payments", "200001", "200002", "200003");
    await work("shipping", "payments", { count: 3, handler: fail, deadLetter: "payments-dead" });
    // As after a crash: the same failure was written twice.
    const [twin] = await read("payments-dead", 1);
    const headers = twin?.headers.map((header) => madeFor("send", header));
    await client.producer().send({ topic: "payments-dead", value: "200001", headers });
    const list = await run("dead", "list", "payments-dead");
    expect(list.stdout).toMatch(/3 +payments .+Error: payment refused for order #/);
    const cause = ["--cause", "for order #"];
    expect(await json("dead", "list", "payments-dead", ...cause)).toHaveLength(3);
    const fromMs = Date.now();
    const replay = await run("dead", "replay", "payments-dead", "--all-groups", "--yes");
    expect(replay.stdout).toContain("Sent 3 records to payments.");
    expect(replay.stderr).toContain("reads payments");
    const again = (await read("payments", 6)).slice(3);
    expect(again.map((record) => record.text()).sort()).toEqual(["200001", "200002", "200003"]);
    expect(Math.min(...again.map(({ timestamp }) => timestamp))).toBeGreaterThanOrEqual(fromMs);
    expect(await json("dead", "list", "payments-dead")).toEqual([]);
  });

  it("drops those of a key, or since a time, and leaves the others", async () => {
    const topic = "refunds-dead";
    await send("refunds", "1", "2", "3");
    await work("refunds", "refunds", { count: 3, handler: fail, deadLetter: topic });
    const drop = async (...filter: readonly string[]) =>
      (await run("dead", "drop", topic, ...filter, "--yes")).stdout;
    const none = await run("dead", "drop", topic, "--since", "2999-01-01", "--yes");
    expect(none.stdout).toBe("Dropped 0 records.\n");
    expect(none.stderr).toContain("2999-01-01");
    expect(await drop("--key", "2")).toBe("Dropped 1 record.\n");
    const left = (await json("dead", "list", topic, "--records")) as { readonly key: string }[];
    expect(left.map(({ key }) => key)).toEqual(["1", "3"]);
    expect(await drop("--since", "1h")).toBe("Dropped 2 records.\n");
  });

  it("refuses a topic whose records tell no story", async () => {
    await send("plain", "a");
    const { code, stderr } = await run("dead", "replay", "plain", "--to", "orders", "--yes");
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining("plain is not a dead-letter topic"),
    ]);
  });
});

describe("millrace config describe", () => {
  it("knows what was meant", async () => {
    const { stderr } = await run("config", "describe", "group.consmer");
    expect(stderr).toContain("Did you mean group.consumer?");
    const ofTopics = await run("config", "describe", "log.flush", "--topics");
    expect(ofTopics.stderr).toContain("For one topic it is flush.");
  });
});

describe("millrace config show", () => {
  it("shows what the running broker has", async () => {
    const { stdout } = await run("config", "show", "flush", "connections.max");
    expect(stdout).toMatch(/^Broker: 0\n/);
    expect(stdout).toMatch(/^ +log\.flush +sync +default +cluster$/m);
    const asJson = await run("config", "show", "num.partitions", "--json");
    expect(JSON.parse(asJson.stdout)).toMatchObject({
      broker: 0,
      entries: [{ key: "num.partitions" }],
    });
  });
});

async function read(topic: string, count: number) {
  const records = [];
  for await (const record of client.consumer({ topics: topic, from: "earliest" })) {
    records.push(record.copy());
    if (records.length === count) {
      break;
    }
  }
  return records;
}

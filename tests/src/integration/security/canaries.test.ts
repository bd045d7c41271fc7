// Secrets that only their owners may have, and all places where a broker could show them to others.

import { execFile } from "node:child_process";
import { readdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { ClusterClient, scramKeys, toBase64 } from "@millrace/client-core";
import { silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { millraceProcess } from "../../support/cli/millrace.js";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { closings, directory, outcome, useScene } from "./scene.js";

useScene();

const PASSWORD = "canary-of-a-password-4711";
const MISTYPED = "canary-where-a-name-belongs";
const CLUSTER_SECRET = "canary-of-the-whole-cluster";
const orders = { topic: "orders" };
const runtime = createNodeRuntime({ logger: silentLogger });

/** What others on the machine see of a process. */
async function shownBySystem(pid: number): Promise<string> {
  if (process.platform === "win32") {
    return "";
  }
  const { stdout } = await promisify(execFile)("ps", ["-ww", "-o", "args=", "-p", String(pid)]);
  expect(stdout).toContain("main.cjs");
  if (process.platform === "linux") {
    const { mode } = await stat(`/proc/${pid}/environ`);
    expect(mode & 0o077).toBe(0);
  }
  return stdout;
}

/** Creates alice, whose keys the test knows: as `admin().users` does, with a salt of its own. */
async function createAlice(bootstrap: string): Promise<readonly Uint8Array[]> {
  const salting = { salt: new Uint8Array(16).fill(7), iterations: 10_000 };
  const keys = await scramKeys(runtime.compute, PASSWORD, salting);
  const verifier = { ...salting, serverKey: keys.serverKey, storedKey: keys.storedKey };
  const cluster = new ClusterClient({ runtime, bootstrap });
  const users = [{ name: "alice", change: "create", verifier }] as const;
  await cluster.request("any", "alterUsers", { users });
  await cluster.close();
  return [keys.clientKey, keys.storedKey, keys.serverKey];
}

/** All that the dashboard asks for: its files, and what brokers say of themselves. */
async function shownByDashboard(broker: BrokerProcess, client: Millrace): Promise<string> {
  const address = broker.url.replace("ws:", "http:");
  const page = await (await fetch(address, { headers: { accept: "text/html" } })).text();
  const files = [...page.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, path]) => path ?? "");
  expect(files.length).toBeGreaterThan(0);
  const texts = await Promise.all(
    [...files, "/health"].map(async (path) => (await fetch(new URL(path, address))).text()),
  );
  const admin = client.admin();
  const answers = await Promise.all([
    admin.describeCluster(),
    admin.describeStats(),
    admin.listTopics(),
    admin.describeConfig(orders),
    admin.users.list(),
    admin.acls.list(),
    admin.tokens.list(),
    admin.quotas.list(),
  ]);
  const events: string[] = [];
  const audit = client.consumer({ topics: "__audit", from: "earliest" });
  for await (const record of audit) {
    events.push(record.text() ?? "");
    if (events.some((event) => event.includes("createToken"))) {
      break;
    }
  }
  await audit.close();
  return [page, ...texts, JSON.stringify(answers), ...events].join("\n");
}

it("are nowhere: in no log, list of processes, metric, page, answer or file", async () => {
  const data = join(directory, "data");
  const secretFile = join(directory, "cluster-secret");
  await writeFile(secretFile, CLUSTER_SECRET, { mode: 0o600 });
  const options = ["--cluster-secret-file", secretFile, "--log-level", "trace"];
  const logFile = `${data}.log`;
  const open = await BrokerProcess.start({ dataDirectory: data, logFile, arguments: options });
  const keys = await createAlice(open.url);
  await open.stop();

  const broker = await BrokerProcess.start({
    dataDirectory: data,
    logFile,
    arguments: [...options, "--require-login"],
  });
  closings.push(() => broker.stop());
  const clientOf = (auth: { username: string; password: string } | { token: string }): Millrace => {
    const client = new Millrace({ bootstrap: broker.url, auth, logger: silentLogger });
    closings.push(() => client.close({ timeoutMs: 0 }));
    return client;
  };
  const alice = { username: "alice", password: PASSWORD };
  const client = clientOf(alice);
  await client.admin().createTopic("orders");
  const { token } = await client.admin().tokens.create();
  expect(await outcome(clientOf({ token }).admin().listTopics())).toBe("served");
  const swapped = clientOf({ username: MISTYPED, password: "alice" }).admin();
  expect(await outcome(swapped.listTopics())).toBe("SASL_AUTHENTICATION_FAILED");
  const setting = client.admin().alterConfig(orders, { "ssl.key.password": PASSWORD } as never);
  expect(await outcome(setting)).toBe("INVALID_ARGUMENT");

  let command: Promise<string> | undefined;
  const listed = await millraceProcess(["topics", "list"], {
    env: { MILLRACE_BOOTSTRAP: broker.url, MILLRACE_USER: "alice", MILLRACE_PASSWORD: PASSWORD },
    onStart: ({ pid = -1 }) => {
      command = shownBySystem(pid);
    },
  });
  expect(listed.stdout).toContain("orders");
  const metrics = await fetch(`${broker.url.replace("ws:", "http:")}/metrics?detail=partitions`, {
    headers: { authorization: `Basic ${Buffer.from(`alice:${PASSWORD}`).toString("base64")}` },
  });
  const shown = {
    metrics: await metrics.text(),
    dashboard: await shownByDashboard(broker, client),
    "the broker's process": await shownBySystem(broker.pid),
    "the command's process": (await command) ?? "",
    "the command's output": listed.stdout + listed.stderr,
  };
  await broker.stop();
  const logs = open.stdout + broker.stdout + (await readFile(logFile, "utf8"));
  expect(shown.metrics).toContain("millrace_failed_logins_total 1");
  expect(logs).toContain("a login failed");

  const secrets = [PASSWORD, MISTYPED, CLUSTER_SECRET, token.split("_")[2] ?? ""];
  const texts = keys.flatMap((key) => [toBase64(key), Buffer.from(key).toString("hex")]);
  for (const [where, text] of Object.entries({ ...shown, logs })) {
    for (const secret of [...secrets, ...texts]) {
      expect(text.includes(secret), `${secret} in ${where}`).toBe(false);
    }
  }
  // On its disk the broker has what it checks a password by, and nothing that logs in.
  const [clientKey = ""] = keys.map((key) => Buffer.from(key));
  const entries = await readdir(data, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile());
  expect(files.length).toBeGreaterThan(0);
  for (const { name, parentPath } of files) {
    const bytes = await readFile(join(parentPath, name));
    for (const secret of [...secrets, texts[0] ?? "", clientKey]) {
      expect(bytes.includes(secret), `${secret} in ${name}`).toBe(false);
    }
  }
}, 120_000);

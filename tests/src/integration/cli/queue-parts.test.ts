// `millrace acls add USER PARTS queue:NAME`: each program of a service works with its parts alone.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { defineQueue, json, Millrace } from "millrace";
import { expect, it, onTestFinished } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

const books = defineQueue("books", { steps: true, result: json(), retry: { attempts: 1 } });
const pages = defineQueue("pages", { result: json(), retry: { attempts: 1 } });
const patient = { timeoutMs: "30s" };

async function secured() {
  const dataDirectory = mkdtempSync(join(tmpdir(), "millrace-queue-parts-"));
  const server = await startServer({ port: 0, dataDirectory, logger: silentLogger, secure: true });
  const clients = [];
  onTestFinished(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await server.stop();
    rmSync(dataDirectory, { recursive: true });
  });
  const { fingerprint, firstUser, url } = server;
  const logIn = ({ password, username }) => {
    const auth = { username, password };
    clients.push(
      new Millrace({ bootstrap: url, logger: silentLogger, auth, tls: { fingerprint } }),
    );
    return clients.at(-1);
  };
  const env = {
    MILLRACE_BOOTSTRAP: url,
    MILLRACE_FINGERPRINT: fingerprint,
    MILLRACE_USER: firstUser.username,
    MILLRACE_PASSWORD: firstUser.password,
  };
  const acls = (line) => millrace(["acls", ...line.split(" ")], { env });
  const admin = logIn(firstUser).admin();
  const user = async (username, ...rights) => {
    const password = "a password of the test";
    await admin.users.create(username, password);
    for (const right of rights) {
      expect(await acls(`add ${username} ${right}`)).toMatchObject({ code: 0 });
    }
    return logIn({ username, password });
  };
  return { acls, admin, user };
}

it("runs a service whose programs have only their parts", async () => {
  const { user } = await secured();
  const shop = (await user("shop", "sender,notifier queue:books")).queue(books);
  const binder = await user("binder", "worker queue:books", "parent queue:pages");
  const printer = await user("printer", "worker queue:pages", "child queue:books");
  const ops = await user("ops", "operator queue:books", "viewer queue:pages");
  let isMended = false;
  const { jobId } = await shop.add({});
  expect(await shop.notify(jobId, "go", "yes")).toBe(true);
  void printer
    .queue(pages)
    .work(({ data }) => (isMended ? data * 2 : Promise.reject(new Error("no ink"))));
  void binder
    .queue(books)
    .work(async (job) => [await job.children("parts", pages, [1, 2]), await job.waitFor("go")]);
  await expect(shop.result(jobId, patient)).rejects.toMatchObject({ code: "JOB_FAILED" });

  isMended = true;
  expect((await ops.queue(pages).jobs({ state: "failed" })).jobs).toHaveLength(2);
  expect(await ops.queue(books).retry(jobId)).toBe(true);
  expect(await shop.result(jobId, patient)).toEqual([[2, 4], "yes"]);
  expect((await shop.job(jobId, { steps: true })).steps).toHaveLength(2);

  await ops.queue(books).pause();
  await shop.add({}, { delayMs: "1h" });
  await shop.add({});
  await expect(shop.clear()).rejects.toMatchObject({ code: "GROUP_AUTHORIZATION_FAILED" });
  await expect(shop.resume()).rejects.toMatchObject({ code: "GROUP_AUTHORIZATION_FAILED" });
  await expect(ops.queue(pages).add(1)).rejects.toMatchObject({
    code: "TOPIC_AUTHORIZATION_FAILED",
  });
  expect(await ops.queue(books).clear()).toBe(2);
}, 60_000);

it("prints the plain ACLs that it stores, and refuses what it cannot mean", async () => {
  const { acls, admin } = await secured();
  const before = (await admin.acls.list()).rules.length;
  const { stdout } = await acls("add shop sender queue:mails --json");
  expect(JSON.parse(stdout)).toMatchObject(
    ["create", "write"].map((operation) => ({ operation, resourceType: "topic", name: "mails" })),
  );
  for (const [line, message] of [
    ["add shop queue:mails", "The parts are sender, worker"],
    ["add shop write queue:mails", "The parts are sender, worker"],
    ["add shop constructor queue:mails", "The parts are sender, worker"],
    ["add shop sender queue:mails-*", "the whole name of one queue"],
    ["add shop sender queue:", "the whole name of one queue"],
    ["add shop worker queue:mails --deny", "--deny takes a topic or a group"],
    ["remove shop sender queue:mails", "millrace acls list shop"],
  ]) {
    expect(await acls(line), line).toMatchObject({
      code: 64,
      stderr: expect.stringContaining(message),
    });
  }
  expect((await admin.acls.list()).rules).toHaveLength(before + 2);
});

it("leaves out a topic that has a queue's name, but no role in it", async () => {
  const { acls, admin, user } = await secured();
  await admin.createTopic("pages-steps");
  await admin.createTopic("pages-wakes");
  await (await user("printer", "worker queue:pages")).queue(pages).ready();
  const names = async (principal) => {
    const { rules } = await admin.acls.list();
    return new Set(rules.filter((it) => it.principal === principal).map(({ name }) => name));
  };
  const { stderr } = await acls("add second worker queue:pages");
  expect(stderr).toContain("millrace topics role pages-steps --set steps --owner pages");
  for (const principal of ["printer", "second"]) {
    expect(await names(principal)).toEqual(new Set(["pages", "pages-dead", "pages-results"]));
  }
});

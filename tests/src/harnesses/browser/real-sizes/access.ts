// Logins, rights, tokens and the audit log.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { defineQueue } from "millrace";
import { until } from "../../../support/process/until.js";
import { allow, type Cases, PASSWORD, times } from "./scene.js";

export const accessCases: Cases = {
  async "the audit follows its log, has every event, and shows a setting's value"(scene) {
    const admin = (await scene.startSecured()).admin();
    await scene.open("access/audit");
    await scene.logIn("root");
    await scene.page.getByRole("table", { name: "Audit" }).waitFor();
    for (const user of times(80, (at) => `user-${at}`)) {
      await admin.quotas.alter({ user }, { max_connections: 5 });
    }
    await admin.alterConfig("cluster", { set: { "log.retention.ms": "999000000" } });
    await scene.sees("log.retention.ms=999000000");
    await scene.look("audit");
    const events = await scene.column("Audit", "What");
    assert.equal(events.filter((event) => event.includes("quota user:")).length, 80);
    await scene.page.getByLabel("Filter the audit").fill("user-79");
    await until("the filter", async () => (await scene.column("Audit", "What")).length === 1);
  },

  async "a rule with a stray space applies without it, and a lost right hides the nodes"(scene) {
    const admin = (await scene.startSecured()).admin();
    await admin.users.create("ada", PASSWORD);
    const rule = allow("ada", "all cluster");
    await admin.acls.add([rule]);
    await scene.open("access/users/ada");
    await scene.logIn("ada");
    await scene.page.getByLabel("Called").fill("secret ");
    await scene.press("deny");
    await scene.press("Add this ACL");
    await scene.page.getByRole("table", { name: "Rules" }).getByText("denied").waitFor();
    assert.deepEqual(
      (await admin.acls.list()).rules.flatMap(({ effect, name }) =>
        effect === "deny" ? name : [],
      ),
      ["secret"],
    );
    await scene.follow("Cluster");
    await scene.page.getByRole("table", { name: "Nodes" }).waitFor();
    await admin.acls.remove([rule]);
    await scene.sees("You may not see the nodes");
  },

  async "tokens name the page's own, a right that the owner lacks, and a revocation"(scene) {
    const admin = (await scene.startSecured()).admin();
    await admin.users.create("ada", PASSWORD);
    await scene.open("access/tokens");
    await scene.logIn("root", { stays: true });
    await scene.sees("this login");
    await scene.press("Create a token…");
    await scene.dialog.getByLabel("Acts for").fill("ada");
    await scene.dialog.getByLabel("Called").fill("orders");
    await scene.sees("The owner lacks the right read topic:orders");
    await scene.look("token");
    await scene.press("Create");
    await scene.sees("Copy this token now");
    await scene.sees("2 tokens");
    const created = (await admin.tokens.list()).find(({ owner }) => owner === "ada");
    await admin.tokens.revoke(created?.tokenId ?? "");
    await scene.loses("Copy this token now");
  },

  async "the next user does not see the failures of the last one"(scene) {
    const root = await scene.startSecured();
    const { acls, users } = root.admin();
    await root.queue(defineQueue("salaries")).add(1);
    await Promise.all(["ada", "eve"].map((name) => users.create(name, PASSWORD)));
    await acls.add(
      ["read topic:salaries", "describe group:salaries"].map((it) => allow("ada", it)),
    );
    await scene.open("queues/salaries");
    await scene.logIn("ada");
    await scene.press("Pause");
    await scene.sees("Could not pause salaries");
    await users.delete("ada");
    await scene.page.getByRole("heading", { name: "Log in" }).waitFor();
    await scene.sees("Your login has ended");
    await scene.look("login-ended");
    await scene.open("topics");
    await scene.logIn("eve");
    await scene.sees("No topics found");
    assert.doesNotMatch(await scene.page.locator("body").innerText(), /salaries/);
  },

  async "the login form drops the news of an outage when the broker is back"(scene) {
    const open = await scene.broker();
    await scene.client(open.url).admin().users.create("root", PASSWORD);
    await scene.open("topics");
    await scene.sees("No topics yet");
    await open.stop();
    await scene.sees("does not answer");
    await scene.broker({ port: open.port, requireLogin: true });
    await scene.page.getByRole("heading", { name: "Log in" }).waitFor();
    await scene.loses("does not answer");
  },

  async "a user of an identity provider logs in with its token"(scene) {
    const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const oidcKeys = join(scene.directory, "keys.json");
    await writeFile(
      oidcKeys,
      JSON.stringify({ keys: [{ ...publicKey.export({ format: "jwk" }), kid: "one" }] }),
    );
    const iss = "http://127.0.0.1";
    const claims = {
      iss,
      aud: "millrace",
      sub: "grace",
      exp: Math.floor(Date.now() / 1_000) + 600,
    };
    const signed = [{ alg: "RS256", kid: "one" }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    const token = `${signed}.${sign("sha256", Buffer.from(signed), privateKey).toString("base64url")}`;
    const admin = (
      await scene.startSecured({ oidcIssuer: iss, oidcAudience: "millrace", oidcKeys })
    ).admin();
    await admin.createTopic("orders");
    await admin.acls.add([allow("grace", "read topic:orders")]);
    await scene.open("topics");
    await scene.press("Use a token instead");
    await scene.page.getByLabel("Token").fill("no token");
    await scene.press("Log in");
    await scene.sees("This token was refused");
    await scene.page.getByLabel("Token").fill(token);
    await scene.look("login-token");
    await scene.press("Log in");
    assert.deepEqual(await scene.column("Your topics", "Name"), ["orders"]);
    await scene.sees("grace");
    assert.doesNotMatch(
      await scene.page.evaluate<string>("JSON.stringify([localStorage, sessionStorage])"),
      /eyJ/,
    );
  },
};

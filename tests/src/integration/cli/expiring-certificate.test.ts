// A certificate that is still valid must not stop a script that waits for a healthy cluster.

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { createCertificate } from "@millrace/runtime/node";
import { startServer } from "@millrace/server";
import { expect, it, onTestFinished } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

it("is a notice of health, which fails only with --strict", async () => {
  const directory = await mkdtemp(join(tmpdir(), "millrace-expiring-"));
  const [tlsCa, tlsCert, tlsKey, dataDirectory] = ["ca", "cert", "key", "data"].map((name) =>
    join(directory, name),
  );
  const issuer = createCertificate({ name: "ca", days: 30, nowMs: Date.now() });
  const own = createCertificate({
    name: "one",
    hosts: ["127.0.0.1"],
    issuer,
    days: 1,
    nowMs: Date.now() - 60_000,
  });
  await writeFile(tlsCa, issuer.certificate);
  await writeFile(tlsCert, own.certificate);
  await writeFile(tlsKey, own.key);
  const server = await startServer({
    port: 0,
    dataDirectory,
    logger: silentLogger,
    tlsCert,
    tlsKey,
  });
  onTestFinished(async () => {
    await server.stop();
    await rm(directory, { recursive: true });
  });

  const health = (...flags) =>
    millrace(["cluster", "health", "-b", server.url, "--ca", tlsCa, ...flags]);
  const stdout = expect.stringMatching(/notice: .*TLS certificate/);
  expect(await health()).toMatchObject({ code: 0, stdout, stderr: "" });
  expect(await health("--strict")).toMatchObject({ code: 1, stdout });
});

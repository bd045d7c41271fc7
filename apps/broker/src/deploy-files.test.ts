import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { serverOptions } from "./settings/server-options.js";

const read = (path: string): string =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");

test("the unit lets the group of a store read its backups", () => {
  const [, umask] = /^UMask=(\d+)$/m.exec(read("deploy/millrace.service"));
  expect(Number.parseInt(umask, 8) & 0o050).toBe(0);
});

test.each([
  "deploy/compose.yaml",
  "deploy/compose.secure.yaml",
  "deploy/millrace-cluster.conf",
  "deploy/kubernetes.yaml",
])("%s sets what a server reads", (path) => {
  // The secret itself stands in no table: it is no flag.
  const known = new Set([
    ...serverOptions.map((option) => option.environment),
    "MILLRACE_CLUSTER_SECRET",
    // The command line in the same container reads these.
    "MILLRACE_BOOTSTRAP",
    "MILLRACE_CA",
  ]);
  const named = [...read(path).matchAll(/\bMILLRACE_[A-Z_]+\b/g)].map(([name]) => name);
  expect(named.length).toBeGreaterThan(4);
  expect(named.filter((name) => !known.has(name))).toEqual([]);
});

test.each([
  [200, 0],
  [503, 1],
])(
  "the image's health check asks the port that its broker was given: %i ends with %i",
  async (status, expected) => {
    const server = createServer((_, response) => response.writeHead(status).end());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const [, command = ""] = /^HEALTHCHECK .*?CMD (.+)$/m.exec(read("deploy/Dockerfile")) ?? [];
    const [, ...rest] = JSON.parse(command) as string[];
    const env = { ...process.env, MILLRACE_PORT: String(port) };
    const [code] = await once(spawn(process.execPath, rest, { env }), "exit");
    server.close();
    expect(code).toBe(expected);
  },
);

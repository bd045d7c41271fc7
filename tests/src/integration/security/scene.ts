// A server with the user alice, who logs in, and clients that end with the test.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { type RunningServer, type ServerOptions, startServer } from "@millrace/server";
import { Millrace, type MillraceOptions } from "millrace";
import { afterEach, beforeEach } from "vitest";

export const PASSWORD = "correct-horse-battery-staple";
export const alice = { username: "alice", password: PASSWORD };

/** Of the running test. */
export let directory = "";
export const closings: (() => Promise<unknown>)[] = [];

/** Gives each test of the calling file a directory, and runs `closings` after it. */
export function useScene(): void {
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "millrace-logins-"));
  });
  afterEach(async () => {
    for (const close of closings.splice(0).reverse()) {
      await close();
    }
    await rm(directory, { recursive: true, force: true });
  });
}

export async function start(options: ServerOptions = {}): Promise<RunningServer> {
  const dataDirectory = join(directory, "data");
  // The level is for the further processes of `nodes`, which cannot use the logger.
  const quiet = { logger: silentLogger, logLevel: "silent" } as const;
  const server = await startServer({ port: 0, dataDirectory, ...quiet, ...options });
  closings.push(() => server.stop());
  return server;
}

export function clientOf({ url }: RunningServer, options: Partial<MillraceOptions> = {}): Millrace {
  const client = new Millrace({ bootstrap: url, logger: silentLogger, ...options });
  closings.push(() => client.close({ timeoutMs: 0 }));
  return client;
}

/** Has the user alice, and lets nobody else in. */
export async function startWithAlice(options: ServerOptions = {}): Promise<RunningServer> {
  const open = await start({
    topics: [{ name: "orders", partitions: 1, replicationFactor: 1, config: {} }],
  });
  await clientOf(open).admin().users.create("alice", PASSWORD);
  await open.stop();
  return start({ requireLogin: true, ...options });
}

export const outcome = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => "served",
    (error: { code?: string }) => error.code ?? String(error),
  );

/** Enforces the ACLs, under which alice may do everything. */
export async function enforceAcls(client: Millrace): Promise<void> {
  const { acls } = client.admin();
  const everything = { resourceType: "everything", patternType: "literal", name: "" } as const;
  await acls.add([{ ...everything, principal: "alice", effect: "allow", operation: "all" }]);
  await acls.enforce();
}

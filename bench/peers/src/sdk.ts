// Millrace's SDK for a load.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type * as Sdk from "millrace";
import type { RunningServer } from "./servers/server.js";

/** Loads the SDK of a built checkout. */
export const sdkOf = (root: string): typeof Sdk =>
  createRequire(join(root, "package.json"))("millrace") as typeof Sdk;

export async function awaitBrokers(admin: Sdk.Admin, count: number): Promise<void> {
  // A broker that is still joining would get replicas, but lead none of them.
  const running = async (): Promise<number> =>
    (await admin.describeCluster()).brokers.filter(({ state }) => state === "running").length;
  while ((await running()) < count) {
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

/** Resolves to the process that leads the topic's first partition. */
export async function leaderPid(
  client: Sdk.Millrace,
  topic: string,
  { pids }: RunningServer,
): Promise<number> {
  const [partition] = (await client.admin().describeTopic(topic)).partitions;
  const { brokers } = await client.admin().describeCluster();
  const { port } = new URL(brokers.find(({ nodeId }) => nodeId === partition?.leaderId)?.url ?? "");
  const pid = pids.find((it) =>
    readFileSync(`/proc/${it}/cmdline`, "utf8").includes(`--port\0${port}\0`),
  );
  if (pid === undefined) {
    throw new Error(`no broker of this run listens on port ${port}`);
  }
  return pid;
}

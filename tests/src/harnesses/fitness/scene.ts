// A healthy cluster with the users of the harness `pauses`, and a client for the case's own steps.

import { setTimeout as sleep } from "node:timers/promises";
import type { Millrace } from "millrace";
import { type RunningCluster, type Site, startMillrace } from "../pauses/clusters.js";

const RECOVERY_TIMEOUT_MS = 180_000;

export interface Scene {
  readonly cluster: RunningCluster;
  readonly client: Millrace;
}

export async function withScene(
  site: Site,
  play: (scene: Scene) => Promise<string>,
): Promise<string> {
  const cluster = await startMillrace(site);
  const { client } = cluster;
  try {
    await untilAllWorks(site, client);
    return await play({ client, cluster });
  } finally {
    await cluster.stop();
  }
}

/** Returns the lines of `cluster health`, without its notices. */
export async function problemsOf(client: Millrace): Promise<string[]> {
  const { problems } = await client.admin().describeCluster();
  return problems.filter(({ severity }) => severity !== "notice").map(({ message }) => message);
}

/** @throws Error unless the cluster becomes healthy, and all users progress */
export async function untilAllWorks({ progress }: Site, client: Millrace): Promise<void> {
  const startMs = performance.now();
  for (;;) {
    const problems = await problemsOf(client);
    if (problems.length === 0 && progress.hasAllSince(startMs)) {
      return;
    }
    if (performance.now() - startMs > RECOVERY_TIMEOUT_MS) {
      throw new Error(problems.join(" ") || `${progress.longestPause().user} makes no progress`);
    }
    await sleep(500);
  }
}

export const seconds = (durationMs: number): string => `${(durationMs / 1_000).toFixed(1)} s`;

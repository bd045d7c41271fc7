// Millrace's SDK for a load.

import { createRequire } from "node:module";
import { join } from "node:path";
import type * as Sdk from "millrace";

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

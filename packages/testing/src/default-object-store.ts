// The object store of test brokers that have a tiered topic and no `remote.storage.url`.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { TestBrokerOptions, TestTopic } from "./test-broker-options.js";

export interface DefaultObjectStore {
  /** The broker configuration, with the store's URL if one was made. */
  readonly config: Readonly<Record<string, string>>;
  remove(): Promise<void>;
}

const isTiered = (topic: string | TestTopic<unknown>): boolean =>
  typeof topic === "object" && String(topic?.config?.["remote.storage.enable"]) === "true";

/** Makes a temporary directory the store, if the options need a store and name none. */
export async function defaultObjectStore({
  config = {},
  topics,
}: Pick<TestBrokerOptions<unknown>, "config" | "topics">): Promise<DefaultObjectStore> {
  if ("remote.storage.url" in config || !(Array.isArray(topics) && topics.some(isTiered))) {
    return { config, remove: async () => {} };
  }
  const path = await mkdtemp(join(tmpdir(), "millrace-objects-"));
  return {
    config: { ...config, "remote.storage.url": pathToFileURL(path).href },
    remove: () => rm(path, { recursive: true, force: true }),
  };
}

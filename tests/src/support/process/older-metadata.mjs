// Loaded into a broker before anything else, it holds the broker at the `metadata.version` of the release before: for tests of
// clusters of two releases. `node --import FILE`.

import { register } from "node:module";
import { isMainThread } from "node:worker_threads";

const newest = /(const NEWEST_KNOWN = )\d+;/;

if (isMainThread) {
  // The hooks live in a thread of their own, which loads this file again.
  register(import.meta.url);
}

export async function load(url, context, next) {
  const loaded = await next(url, context);
  if (!url.includes("/controller/dist/")) {
    return loaded;
  }
  const source = loaded.source.toString();
  if (!newest.test(source) && source.includes("function assertKnownVersion")) {
    throw new Error(`${url} has no constant NEWEST_KNOWN: correct ${import.meta.url}`);
  }
  return { ...loaded, source: source.replace(newest, "$1BASE_VERSION;") };
}

// Finds the SDK of a built checkout.

import { createRequire } from "node:module";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";

/** Returns the entry that the package gives to Node, which differs between releases. */
export const sdkUrlOf = (checkout: string): string =>
  pathToFileURL(createRequire(resolve(checkout, "bench/package.json")).resolve("millrace")).href;

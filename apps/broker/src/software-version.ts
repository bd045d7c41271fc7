// The version of this software, from its package.

import { createRequire } from "node:module";

/**
 * Returns the version that brokers and `--version` report. Returns "unknown" in a bundle, which has
 * no such package.
 */
export function softwareVersion(): string {
  try {
    const manifest: { name?: string; version: string } = createRequire(import.meta.url)(
      "../package.json",
    );
    return manifest.name === "@millrace/server" ? manifest.version : "unknown";
  } catch {
    return "unknown";
  }
}

// Backups and tiered storage in a directory, with times that fit a run of minutes.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { millraceProcess } from "../../support/cli/millrace.js";

/** The settings of a topic whose records leave the disk within seconds. */
export const tiered = {
  "remote.storage.enable": true,
  "local.retention.bytes": 1,
  "segment.bytes": 4_096,
};

/** Creates the store's directory, and returns the arguments for its brokers. */
export function createStore(directory: string): string[] {
  mkdirSync(directory, { recursive: true });
  return [
    `remote.storage.url=${pathToFileURL(directory).href}`,
    "remote.storage.backup.interval.ms=15000",
    "remote.storage.backup.retention.ms=45000",
    "log.retention.check.interval.ms=5000",
  ].flatMap((setting) => ["--set", setting]);
}

/** Throws unless the newest backup is complete and intact. */
export async function verifyBackup(directory: string): Promise<void> {
  const { code, stderr, stdout } = await millraceProcess(["backup", "verify", directory]);
  assert.equal(code, 0, stdout + stderr);
}

/** Returns the bytes that a broker has downloaded for readers of tiered records. */
export async function tieredReadBytes(brokerUrl: string): Promise<number> {
  const url = new URL("/metrics", brokerUrl.replace(/^ws/, "http"));
  const text = await (await fetch(url, { headers: { connection: "close" } })).text();
  return Number(/^millrace_tiered_read_bytes_total (.*)$/m.exec(text)?.[1] ?? 0);
}

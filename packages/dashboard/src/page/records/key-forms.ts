// The stored keys that a typed key can stand for.

import { latestVersion, loadPartEncoder } from "@millrace/client-schemas";
import type { SchemaVersion } from "millrace";
import { callOptions, registry } from "../schemas/registry.js";
import { bytesOfHex } from "./key-link.js";

/** A stored key has its schema's id, so each version gives other bytes. */
const VERSIONS_MAX = 20;

async function encodedKey(version: SchemaVersion, text: string): Promise<Uint8Array[]> {
  const { fromJson, stamp } = await loadPartEncoder(registry(), version, { part: "key" });
  return [text, JSON.stringify(text)].flatMap((json) => {
    try {
      const record = { key: fromJson(json), value: null, headers: [] };
      stamp.apply(record);
      return [record.key];
    } catch {
      // The text is no key of this version.
      return [];
    }
  });
}

/** Returns the forms of a key with the topic's schemas, as text, and in hexadecimal. */
export async function formsOfKey(topic: string, text: string): Promise<(string | Uint8Array)[]> {
  const subject = `${topic}-key`;
  const latest = await latestVersion(registry(), subject, callOptions);
  const numbers = latest ? await registry().versions(subject, callOptions) : [];
  const encoded = await Promise.all(
    numbers
      .slice(-VERSIONS_MAX)
      .map(async (number) => encodedKey(await registry().get(subject, number, callOptions), text)),
  );
  const bytes = bytesOfHex(text);
  return [...encoded.reverse().flat(), text, ...(bytes ? [bytes] : [])];
}

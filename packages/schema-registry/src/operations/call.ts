// One request as the operations see it, and what they return.

import { abridged, refusal } from "../registry-error.js";
import { isFields, isPositive } from "../state/fields.js";
import type { Hashing } from "../state/fingerprint.js";
import type { Fields, RegistryRecord, Version } from "../state/records.js";
import type { RegistryState } from "../state/registry-state.js";

export interface Call {
  readonly state: RegistryState;
  readonly hashing: Hashing;
  /** The subject in the path; empty if the path has none. */
  readonly subject: string;
  /** The other parameters of the path, and those of the query. */
  readonly parameters: ReadonlyMap<string, string>;
  readonly body: string;
  /** See `RegistryRequest`. */
  readonly idRange?: string | undefined;
  /** Returns whether the caller may see a subject's name, or read its schemas. */
  may(operation: "describe" | "read", subject: string): boolean;
  /** Lets other work run, if this request has held the event loop for a while. */
  readonly pause: () => Promise<void> | undefined;
}

export interface Plan {
  /** The response as a JSON value, or as `PlainText`. */
  readonly answer: unknown;
  readonly records?: readonly RegistryRecord[];
}

/** A response that is sent without JSON encoding. */
export class PlainText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export const flag = ({ parameters }: Call, name: string): boolean =>
  parameters.get(name)?.toLowerCase() === "true";

export function bodyOf({ body }: Call): Fields {
  let value: unknown;
  try {
    value = JSON.parse(body);
  } catch (error) {
    throw refusal("badRequest", `The request body is not JSON: ${(error as Error).message}`);
  }
  if (!isFields(value)) {
    throw refusal("badRequest", "The request body must be a JSON object");
  }
  return value;
}

/** Applies `offset` and `limit`. A negative limit means none. */
export function page<T>({ parameters }: Call, items: readonly T[]): readonly T[] {
  const [offset = 0, limit = -1] = ["offset", "limit"].map((name) => {
    const text = parameters.get(name);
    if (text !== undefined && !/^-?\d+$/.test(text)) {
      throw refusal("badRequest", `The parameter "${name}" must be a whole number`);
    }
    return text === undefined ? undefined : Number(text);
  });
  const start = Math.max(0, offset);
  return items.slice(start, limit < 0 ? undefined : start + limit);
}

/** @throws RegistryError `subjectNotFound` if there are none */
export function existingVersions({ state, subject }: Call, includesDeleted: boolean): Version[] {
  const versions = state.versionsOf(subject, includesDeleted);
  if (versions.length === 0) {
    throw refusal("subjectNotFound", `Subject '${subject}' not found.`);
  }
  return versions;
}

/** Returns the version number in the path, or "latest". */
export function versionParameter({ parameters }: Call): number | "latest" {
  const text = parameters.get("version") ?? "";
  if (text === "-1" || text.toLowerCase() === "latest") {
    return "latest";
  }
  if (!/^\d+$/.test(text) || !isPositive(Number(text))) {
    throw refusal(
      "invalidVersion",
      `The specified version '${abridged(text)}' is not a valid version id. Allowed values are between [1, 2^31-1] and the string "latest"`,
    );
  }
  return Number(text);
}

/** @throws RegistryError `invalidVersion`, `subjectNotFound`, `versionNotFound` */
export function requestedVersion(call: Call, includesDeleted: boolean): Version {
  const wanted = versionParameter(call);
  const versions = existingVersions(call, includesDeleted);
  const found = versions.findLast(({ version }) => wanted === "latest" || version === wanted);
  if (found === undefined) {
    throw refusal("versionNotFound", `Version ${wanted} not found.`);
  }
  return found;
}

/** @throws RegistryError `notPermitted` */
export function assertWritable({ state, subject }: Call): void {
  if (state.modeOf(subject).startsWith("READONLY")) {
    const what = subject === "" ? "The registry" : `Subject ${subject}`;
    throw refusal("notPermitted", `${what} is in read-only mode; set the mode to READWRITE first`);
  }
}

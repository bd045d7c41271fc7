// Reads the records of a Confluent registry's `_schemas` topic, and keeps their final state.

import { isMillraceError, reasonOf } from "@millrace/protocol";
import { refusal } from "./registry-error.js";
import { fingerprintOf, type Hashing } from "./state/fingerprint.js";
import { parseFields, recordFields, recordOf } from "./state/record-codec.js";
import { type Fields, type RegistryRecord, type Version, versionRecord } from "./state/records.js";

/** A part holds records up to this length, or one longer record. */
const PART_LENGTH = 256 * 1024;

/** Collects another registry's records for the operation `importRecords`. */
export class SchemaImport {
  readonly #hashing: Hashing;
  readonly #subjects = new Map<string, Map<number, Version>>();
  /** The newest record of each config and mode. Only that one must be valid here. */
  readonly #settings = new Map<string, readonly [Fields, Fields | null]>();
  #maxId = 0;

  constructor(hashing: Hashing) {
    this.#hashing = hashing;
  }

  /**
   * Takes the topic's next record.
   * @throws RegistryError naming the offset of a record that is not a registry's
   */
  add(offset: number, key: Uint8Array | null, value: Uint8Array | null): void {
    explained(`the record at offset ${offset}`, () =>
      this.#add(parseFields(key), value && parseFields(value)),
    );
  }

  /**
   * Returns the request bodies, in order. The highest id comes first, so that concurrent
   * registrations take none of the imported ids. Modes come last, because they can forbid writes.
   * @throws RegistryError if two schemas share an id, or a setting is not supported
   */
  parts(): string[] {
    const versions = [...this.#subjects.values()].flatMap((each) => [...each.values()]);
    this.#assertDistinctIds(versions);
    const settings = [...this.#settings].flatMap(([name, [key, value]]) =>
      value === null ? [] : (explained(name, () => recordOf(key, value, this.#hashing)) ?? []),
    );
    const records: RegistryRecord[] = [
      ...(this.#maxId > 0 ? [{ kind: "maxId", value: this.#maxId } as const] : []),
      ...versions.sort((one, other) => one.id - other.id).map(versionRecord),
      ...settings,
    ];
    const parts: string[][] = [];
    let length = Number.POSITIVE_INFINITY;
    for (const text of records.map((record) => JSON.stringify(recordFields(record)))) {
      if (length + text.length > PART_LENGTH) {
        parts.push([]);
        length = 0;
      }
      parts.at(-1)?.push(text);
      length += text.length;
    }
    return parts.map((part) => `{"records":[${part.join(",")}]}`);
  }

  #add(key: Fields, value: Fields | null): void {
    const { keytype } = key;
    const subject = typeof key["subject"] === "string" ? key["subject"] : "";
    if (keytype === "CONFIG" || keytype === "MODE") {
      this.#settings.set(`the ${keytype} of ${subject || "the registry"}`, [key, value]);
    } else if (keytype === "DELETE_SUBJECT" || keytype === "CLEAR_SUBJECT") {
      if (value !== null) {
        this.#deleteSubject(
          subject,
          keytype === "CLEAR_SUBJECT" ? "clear" : Number(value["version"]),
        );
      }
    } else if (keytype !== "CONTEXT") {
      this.#addRecord(recordOf(key, value, this.#hashing));
    }
  }

  #addRecord(record: RegistryRecord | undefined): void {
    if (record === undefined) {
      throw refusal("invalidSchema", 'its "keytype" is unknown');
    }
    if (record.kind === "maxId") {
      this.#maxId = Math.max(this.#maxId, record.value);
    } else if (record.kind === "schema") {
      const versions = this.#subjects.get(record.subject) ?? new Map<number, Version>();
      this.#subjects.set(record.subject, versions);
      if (record.value === null) {
        versions.delete(record.version);
      } else {
        versions.set(record.version, record.value);
        this.#maxId = Math.max(this.#maxId, record.value.id);
      }
    }
  }

  /** Soft-deletes the versions up to a number, or removes the soft-deleted ones. */
  #deleteSubject(subject: string, upTo: number | "clear"): void {
    const affected = subject === "" ? this.#subjects.values() : [this.#subjects.get(subject)];
    for (const versions of affected) {
      for (const [number, version] of versions ?? []) {
        if (upTo === "clear" && version.deleted) {
          versions?.delete(number);
        } else if (upTo !== "clear" && number <= upTo) {
          versions?.set(number, { ...version, deleted: true });
        }
      }
    }
  }

  #assertDistinctIds(versions: readonly Version[]): void {
    const owners = new Map<number, Version>();
    const keyOf = (each: Version): string => fingerprintOf(each, each.subject, this.#hashing);
    for (const version of versions) {
      const owner = owners.getOrInsert(version.id, version);
      if (owner !== version && keyOf(owner) !== keyOf(version)) {
        throw refusal(
          "notPermitted",
          `Cannot import: ${owner.subject} and ${version.subject} have different schemas with id ${version.id}, and all contexts share one range of ids here`,
        );
      }
    }
  }
}

function explained<T>(what: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw isMillraceError(error)
      ? refusal("invalidSchema", `Cannot import ${what}: ${reasonOf(error)}`)
      : error;
  }
}

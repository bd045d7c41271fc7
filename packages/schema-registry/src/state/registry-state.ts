// The registry's state, with an index for each way of finding a version.

import type { Store, StoreMap } from "@millrace/coordinator";
import { fingerprintOf, type Hashing } from "./fingerprint.js";
import type {
  CompatibilityLevel,
  Config,
  IdRange,
  Mode,
  RegistryRecord,
  Version,
} from "./records.js";
import { contextPrefixOf, referencedSubject } from "./subject-names.js";

/** Sets of versions by key. A key without versions is absent. */
class Index<Key> {
  // Most keys have one version, and a Set for each would double the registry's memory.
  readonly #entries = new Map<Key, Version | Set<Version>>();

  get(key: Key): Iterable<Version> {
    const entry = this.#entries.get(key);
    return entry instanceof Set ? entry : [entry ?? []].flat();
  }

  add(key: Key, version: Version): void {
    const entry = this.#entries.get(key);
    if (entry instanceof Set) {
      entry.add(version);
    } else {
      this.#entries.set(key, entry === undefined ? version : new Set([entry, version]));
    }
  }

  delete(key: Key, version: Version): void {
    const entry = this.#entries.get(key);
    if (entry === version || (entry instanceof Set && entry.delete(version) && entry.size === 0)) {
      this.#entries.delete(key);
    }
  }
}

const placeOf = (subject: string, version: number): string => `${version}:${subject}`;

export type EffectiveConfig = Config & { readonly compatibilityLevel: CompatibilityLevel };

export class RegistryState {
  /** The settings by subject; the global ones are under the empty name. */
  readonly configs: StoreMap<string, Config>;
  readonly modes: StoreMap<string, Mode>;
  /** The highest id that was ever given. */
  maxId = 0;
  idRange: IdRange | undefined;
  /** Counts undone records. Work that spans an undo may have read what never happened. */
  rollbacks = 0;
  readonly #store: Store;
  readonly #hashing: Hashing;
  readonly #subjects = new Map<string, Map<number, Version>>();
  readonly #byId = new Index<number>();
  /** By guid and by fingerprint, which differ for an imported schema. */
  readonly #byGuid = new Index<string>();
  readonly #byReference = new Index<string>();

  constructor(store: Store, hashing: Hashing) {
    this.#store = store;
    this.#hashing = hashing;
    this.configs = store.map("configs");
    this.modes = store.map("modes");
  }

  /** Returns all subjects, also soft-deleted ones, in no order. */
  subjects(): string[] {
    return [...this.#subjects.keys()];
  }

  /** Returns a subject's versions, oldest first. */
  versionsOf(subject: string, includesDeleted = false): Version[] {
    return [...(this.#subjects.get(subject)?.values() ?? [])]
      .filter(({ deleted }) => includesDeleted || !deleted)
      .sort((one, other) => one.version - other.version);
  }

  version(subject: string, version: number): Version | undefined {
    return this.#subjects.get(subject)?.get(version);
  }

  withId(id: number): Iterable<Version> {
    return this.#byId.get(id);
  }

  withGuid(guid: string): Iterable<Version> {
    return this.#byGuid.get(guid);
  }

  referrersOf({ subject, version }: Version): Version[] {
    return [...this.#byReference.get(placeOf(subject, version))];
  }

  /** Each setting comes from the subject, else from its context, else from the global config. */
  configOf(subject: string): EffectiveConfig {
    return {
      compatibilityLevel: "BACKWARD",
      ...this.configs.get(""),
      ...this.configs.get(contextPrefixOf(subject)),
      ...this.configs.get(subject),
    };
  }

  modeOf(subject: string): Mode {
    const global = this.modes.get("") ?? "READWRITE";
    return global === "READONLY_OVERRIDE"
      ? global
      : (this.modes.get(subject) ?? this.modes.get(contextPrefixOf(subject)) ?? global);
  }

  apply(record: RegistryRecord): void {
    const { idRange, maxId } = this;
    this.#store.onUndo(() => {
      this.maxId = maxId;
      this.idRange = idRange;
      this.rollbacks++;
    });
    switch (record.kind) {
      case "schema": {
        const before = this.version(record.subject, record.version);
        const after = record.value ?? undefined;
        this.#replace(before, after);
        this.#store.onUndo(() => this.#replace(after, before));
        this.maxId = Math.max(maxId, after?.id ?? 0);
        break;
      }
      case "config":
        put(this.configs, record.subject, record.value);
        break;
      case "mode":
        put(this.modes, record.subject, record.value);
        break;
      case "maxId":
        this.maxId = Math.max(maxId, record.value);
        this.idRange = record.range ?? idRange;
        break;
    }
  }

  #replace(before: Version | undefined, after: Version | undefined): void {
    if (before !== undefined) {
      const versions = this.#subjects.get(before.subject);
      if (versions?.delete(before.version) && versions.size === 0) {
        this.#subjects.delete(before.subject);
      }
      this.#index("delete", before);
    }
    if (after !== undefined) {
      const versions = this.#subjects.get(after.subject) ?? new Map<number, Version>();
      this.#subjects.set(after.subject, versions.set(after.version, after));
      this.#index("add", after);
    }
  }

  #index(change: "add" | "delete", version: Version): void {
    const { guid, id, references, subject } = version;
    this.#byId[change](id, version);
    for (const key of new Set([guid, fingerprintOf(version, subject, this.#hashing)])) {
      this.#byGuid[change](key, version);
    }
    for (const each of references) {
      const place = placeOf(referencedSubject(each.subject, subject), each.version);
      this.#byReference[change](place, version);
    }
  }
}

function put<Value>(map: StoreMap<string, Value>, key: string, value: Value | null): void {
  if (value === null) {
    map.delete(key);
  } else {
    map.set(key, value);
  }
}

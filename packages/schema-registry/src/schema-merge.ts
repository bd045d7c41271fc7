// Plans how versions of another registry join this one. An id keeps its meaning, so a version whose
// id stands for another schema here cannot come. A version number is local: a taken one is replaced
// by the subject's next, and the references to it follow.

import { stableJson } from "./state/fingerprint.js";
import type { Reference, Version } from "./state/records.js";
import { referencedSubject } from "./state/subject-names.js";

/** The versions of one registry. */
class Catalog {
  readonly #bySubject = new Map<string, Map<number, Version>>();
  readonly #byId = new Map<number, Version[]>();

  constructor(versions: readonly Version[]) {
    for (const version of versions) {
      this.add(version);
    }
  }

  add(version: Version): void {
    const { id, subject } = version;
    const versions = this.#bySubject.get(subject) ?? new Map<number, Version>();
    this.#bySubject.set(subject, versions.set(version.version, version));
    const holders = this.#byId.get(id) ?? [];
    holders.push(version);
    this.#byId.set(id, holders);
  }

  withId(id: number): readonly Version[] {
    return this.#byId.get(id) ?? [];
  }

  versionsOf(subject: string): Version[] {
    return [...(this.#bySubject.get(subject)?.values() ?? [])];
  }

  referenced({ subject, version }: Reference, holder: Version): Version | undefined {
    return this.#bySubject.get(referencedSubject(subject, holder.subject))?.get(version);
  }

  /** Returns the version that has the other's id in the other's subject. */
  counterpart({ id, subject }: Version): Version | undefined {
    return this.withId(id).findLast((each) => each.subject === subject);
  }
}

export class SchemaMerge {
  /** The versions to import, with their numbers and references in this registry. */
  readonly added: Version[] = [];
  readonly #source: Catalog;
  readonly #own: Catalog;
  readonly #keepsLatest: boolean;
  /** Each version of the source that was tried, as it is here, or the reason why it is not. */
  readonly #placed = new Map<Version, Version | string>();
  readonly #compared = new Map<string, boolean>();

  /** @param keepsLatest a renumbered version arrives soft-deleted, so that it is not the latest */
  constructor(source: readonly Version[], own: readonly Version[], keepsLatest: boolean) {
    this.#source = new Catalog(source);
    this.#own = new Catalog(own);
    this.#keepsLatest = keepsLatest;
  }

  /** Returns whether the id of the source's version has the same meaning here, after the import. */
  has(version: Version): boolean {
    const [owner] = this.#own.withId(version.id);
    return owner !== undefined && this.#isSame(version, owner);
  }

  /** Returns whether this registry has a subject of that name that has no id of the source's. */
  isUnrelated(subject: string): boolean {
    const versions = this.#own.versionsOf(subject);
    return versions.length > 0 && !versions.some((each) => this.#source.counterpart(each));
  }

  /** Adds a version of the source with its references. Returns the conflict that prevents it. */
  add(version: Version): string | undefined {
    const placed = this.#place(version);
    return typeof placed === "string" ? placed : undefined;
  }

  #place(version: Version): Version | string {
    if (!this.#placed.has(version)) {
      this.#placed.set(version, `subject ${version.subject} refers to itself`);
      this.#placed.set(version, this.#tryToPlace(version));
    }
    return this.#placed.get(version) as Version | string;
  }

  #tryToPlace(version: Version): Version | string {
    const { id, subject } = version;
    const [owner] = this.#own.withId(id);
    if (owner !== undefined && !this.#isSame(version, owner)) {
      return `schema id ${id} belongs to subject ${subject} at the source, and to another schema of subject ${owner.subject} here`;
    }
    const present = this.#own.counterpart(version);
    if (present !== undefined) {
      return present;
    }
    const references = owner?.references ?? this.#placeReferences(version);
    if (typeof references === "string") {
      return references;
    }
    const placed = { ...version, ...this.#numberFor(version), references };
    this.#own.add(placed);
    this.added.push(placed);
    return placed;
  }

  #placeReferences(version: Version): Reference[] | string {
    const references: Reference[] = [];
    for (const reference of version.references) {
      // The login at the source may be unable to read the referenced subject.
      const referenced = this.#source.referenced(reference, version);
      const placed = referenced === undefined ? reference : this.#place(referenced);
      if (typeof placed === "string") {
        return placed;
      }
      references.push({ ...reference, version: placed.version });
    }
    return references;
  }

  /** The source's latest version must also be the latest here. */
  #numberFor(wanted: Version): Pick<Version, "deleted" | "version"> {
    const { deleted, subject, version } = wanted;
    const own = this.#own.versionsOf(subject);
    const numberThere = (each: Version): number => this.#source.counterpart(each)?.version ?? -1;
    const isTaken = own.some(
      (each) =>
        each.version === version ||
        (each.version > version && numberThere(each) > 0 && numberThere(each) < version),
    );
    if (!isTaken) {
      return { version, deleted };
    }
    const isOutdated = own.some((each) => !each.deleted && numberThere(each) > version);
    const last = own.reduce((highest, each) => Math.max(highest, each.version), 0);
    return { version: last + 1, deleted: deleted || isOutdated || this.#keepsLatest };
  }

  #isSame(theirs: Version, ours: Version): boolean {
    const key = `${theirs.id} ${ours.id}`;
    if (!this.#compared.has(key)) {
      this.#compared.set(key, false);
      const isSame =
        theirs.schema === ours.schema &&
        outlineOf(theirs) === outlineOf(ours) &&
        theirs.references.every((_, index) => this.#refersToSame(theirs, ours, index));
      this.#compared.set(key, isSame);
    }
    return this.#compared.get(key) === true;
  }

  #refersToSame(theirs: Version, ours: Version, index: number): boolean {
    const [one, other] = [theirs.references[index], ours.references[index]];
    const there = one && this.#source.referenced(one, theirs);
    const here = other && this.#own.referenced(other, ours);
    return there && here ? this.#isSame(there, here) : stableJson(one) === stableJson(other);
  }
}

const outlineOf = ({ metadata, references, ruleSet, schemaType }: Version): string =>
  stableJson([schemaType, references.map(({ name }) => name), metadata, ruleSet]);

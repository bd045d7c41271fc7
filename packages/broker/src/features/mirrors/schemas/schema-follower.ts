// Keeps the schemas that a mirror's topics use in this cluster's registry, with their ids. The
// planner calls it at intervals, and the copier before it appends records.

import { batchHeaders, pasteable } from "@millrace/protocol";
import { Mutex } from "@millrace/runtime";
import type { Version } from "@millrace/schema-registry";
import { fault } from "../problems.js";
import type { FetchedPartition, SourceRegistry, SourceView } from "../sources/source.js";
import { topicsOf } from "../topics.js";
import type { Pass } from "../workers/pass.js";
import type { WorkerContext } from "../workers/worker.js";
import { type SchemaId, schemaIdsOf } from "./record-ids.js";
import {
  type Entry,
  importEntries,
  ownVersions,
  sourceVersions,
  versionEntry,
} from "./registries.js";
import { idsOf, type Selection, selectSchemas } from "./select-schemas.js";

/** A new right on a subject does not change the source's log, so the import is also repeated. */
const REFRESH_MS = 600_000;
/** An operator ends a conflict in this cluster's registry, which is read again after this time. */
const RETRY_MS = 1_000;
/** For a response of this size, a question to the source costs less than reading its records. */
const BACKLOG_BYTES = 256 * 1024;

interface Catalog {
  readonly endOffset: number;
  readonly atMs: number;
  readonly versions: readonly Version[];
  readonly ids: ReadonlySet<SchemaId>;
}

interface State extends Selection {
  readonly catalog: Catalog;
  /** The needs that the selection was made for. */
  readonly basis: string;
  readonly atMs: number;
  /** The ids here that the catalog lacks. The source may hide them from the mirror's login. */
  readonly doubtful: Set<number>;
}

export class SchemaFollower {
  readonly #context: WorkerContext;
  readonly #source: SourceRegistry;
  /** The source's ids that records have carried. */
  readonly #carried = new Set<SchemaId>();
  /** For each route, the offset before which every schema is known to be here. */
  readonly #clearedTo = new WeakMap<object, number>();
  #state: State | undefined;
  #configured: State | undefined;
  readonly #mutex = new Mutex();

  constructor(context: WorkerContext, source: SourceRegistry) {
    this.#context = context;
    this.#source = source;
  }

  /**
   * Imports the schemas and their subjects' settings.
   * @throws MillraceError the first conflict that stops a topic
   */
  async follow(pass: Pass, view: SourceView): Promise<void> {
    const state = await this.#update(view.schemasEndOffset);
    if (this.#configured !== state) {
      await this.#copyConfigs(state.subjects);
      this.#configured = state;
    }
    pass.notes.push(...state.omissions.map((reason) => `schemas: left out, because ${reason}`));
    const [first] = state.topicConflicts;
    if (first !== undefined) {
      throw this.#stop(...first);
    }
  }

  /**
   * Resolves when this cluster has every schema that the fetched records use.
   * @param route identifies the source's log
   * @throws MillraceError a conflict, or the failure of either registry
   */
  async admit(topic: string, route: object, fetched: FetchedPartition): Promise<void> {
    const { highWatermark, records } = fetched;
    if (records.length === 0 || endOf(records) <= (this.#clearedTo.get(route) ?? 0)) {
      return;
    }
    const before = this.#state;
    const isDue =
      before === undefined ||
      before.topicConflicts.has(topic) ||
      (records.length >= BACKLOG_BYTES && hasEverything(before));
    // Records without ids do not wait for a registry that is down.
    const fresh = isDue ? await this.#updateNow().catch(() => undefined) : undefined;
    if (fresh !== undefined && hasEverything(fresh)) {
      // The source had the schemas of all these records before it responded.
      this.#clearedTo.set(route, highWatermark);
      return;
    }
    await this.admitIds(topic, await schemaIdsOf(records, this.#context.broker.runtime.compute));
  }

  /**
   * Resolves when these ids of a topic's records mean the same here as at the source.
   * @throws MillraceError a conflict, or the failure of either registry
   */
  async admitIds(topic: string, carried: ReadonlySet<SchemaId>): Promise<void> {
    const unknown = [...carried].filter((id) => this.#state?.shared.has(id) !== true);
    const state = unknown.length === 0 ? this.#state : await this.#updateNow(unknown);
    const conflict = unknown.reduce(
      (found, id) => found ?? (state?.shared.has(id) ? undefined : state?.idConflicts.get(id)),
      state?.topicConflicts.get(topic),
    );
    if (conflict !== undefined) {
      throw this.#stop(topic, conflict);
    }
    for (const id of unknown) {
      if (typeof id === "number" && state?.doubtful.has(id) === true) {
        if ((await this.#source.get(`/schemas/ids/${id}`)) !== undefined) {
          throw new Error(`the source has just registered schema ${id}`);
        }
        state.doubtful.delete(id);
      }
    }
  }

  #stop(topic: string, conflict: string): Error {
    return fault(
      "conflict",
      `topic ${topic} is stopped: ${conflict}. Delete that subject here permanently if no record uses it, or copy the records without their schemas, so that they cannot be decoded here: ${pasteable`millrace mirrors alter ${this.#context.settings.name} --no-schemas`}`,
    );
  }

  async #updateNow(carried: readonly SchemaId[] = []): Promise<State> {
    return await this.#update(await this.#source.endOffset(), carried);
  }

  /** Runs one update at a time. Each sees at least the source's state at `endOffset`. */
  #update(endOffset: number, carried: readonly SchemaId[] = []): Promise<State> {
    return this.#mutex.run(async () => {
      const catalog = await this.#catalogAt(endOffset);
      for (const id of carried.filter((each) => catalog.ids.has(each))) {
        this.#carried.add(id);
      }
      this.#state = await this.#import(catalog);
      return this.#state;
    });
  }

  async #catalogAt(endOffset: number): Promise<Catalog> {
    const atMs = this.#context.broker.runtime.clock.monotonicMs();
    const known = this.#state?.catalog;
    const isRecent = known !== undefined && atMs - known.atMs < REFRESH_MS;
    // Without an offset the source has no schemas, or its registry has no leader.
    if (isRecent && endOffset >= 0 && endOffset === known.endOffset) {
      return known;
    }
    const versions = await sourceVersions(this.#source);
    return isRecent && endOffset < 0 && versions.length + known.versions.length === 0
      ? known
      : { endOffset, atMs, versions, ids: new Set(versions.flatMap(idsOf)) };
  }

  async #import(catalog: Catalog): Promise<State> {
    const { broker, settings } = this.#context;
    const atMs = broker.runtime.clock.monotonicMs();
    const mirrored = topicsOf(broker.controller.image, settings, "copying");
    const topics = new Set(mirrored.map(({ topic }) => topic.name));
    const basis = JSON.stringify([this.#carried.size, ...topics]);
    const known = this.#state;
    if (known?.catalog === catalog && known.basis === basis) {
      const isStopped = known.topicConflicts.size + known.idConflicts.size > 0;
      if (!isStopped || atMs - known.atMs < RETRY_MS) {
        return known;
      }
    }
    const own = await ownVersions(this.#context);
    const selection = selectSchemas(catalog.versions, own, {
      pattern: settings.copiesAllSchemas ? undefined : settings.pattern,
      topics,
      ids: this.#carried,
      keepsLatest: settings.isOnce,
    });
    // The ids of the subjects that stay behind are not issued here either.
    const maxId = catalog.versions.reduce((highest, { id }) => Math.max(highest, id), 0);
    await this.#write([[{ keytype: "NOOP" }, { maxId }], ...selection.added.map(versionEntry)]);
    const doubtful = new Set(own.map(({ id }) => id).filter((id) => !catalog.ids.has(id)));
    return { ...selection, catalog, basis, atMs, doubtful };
  }

  async #copyConfigs(subjects: Iterable<string>): Promise<void> {
    const entries: Entry[] = [];
    for (const subject of subjects) {
      const config = await this.#source.get(`/config/${encodeURIComponent(subject)}`);
      if (config !== undefined) {
        entries.push([{ keytype: "CONFIG", subject }, config as object]);
      }
    }
    await this.#write(entries);
  }

  async #write(entries: readonly Entry[]): Promise<void> {
    const refusal = await importEntries(this.#context, entries);
    if (refusal !== undefined) {
      const remedy = pasteable`millrace mirrors alter ${this.#context.settings.name} --no-schemas`;
      throw fault(
        "conflict",
        `the registry here refuses a schema: ${refusal}. Change that, or run: ${remedy}`,
      );
    }
  }
}

/** Returns whether every id of either registry means the same in both. */
const hasEverything = ({ catalog, doubtful, shared }: State): boolean =>
  doubtful.size === 0 && catalog.versions.every(({ id }) => shared.has(id));

const endOf = (records: Uint8Array): number =>
  ([...batchHeaders(records)].at(-1)?.header.lastOffset ?? -1) + 1;

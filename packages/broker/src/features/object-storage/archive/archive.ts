// One cluster's objects in a store: their keys, and reads that never return damaged bytes.

import {
  isMillraceError,
  MillraceError,
  type Offset,
  reasonOf,
  type TopicId,
} from "@millrace/protocol";
import {
  type ByteRange,
  type ObjectStore,
  ObjectStoreError,
  randomUuid,
  type ServerRuntime,
  type StoredObject,
  yieldToEventLoop,
} from "@millrace/runtime";
import {
  archived,
  damaged,
  decodeDocument,
  encodeDocument,
  type Format,
  markerFormat,
  type ObjectRef,
  type Snapshot,
  snapshotFormat,
} from "./formats.js";

export type ArchiveRuntime = Pick<ServerRuntime, "clock" | "compute" | "random">;

/** A snapshot's key holds its cluster, its number and the start of its round. */
export interface SnapshotName {
  readonly key: string;
  readonly cluster: string;
  readonly number: number;
  readonly timeMs: number;
}

/** The folder of one partition's objects. */
export interface PartitionFolder {
  readonly generation: string;
  readonly topicId: TopicId;
  readonly partition: number;
}

/** A chunk or a manifest in a listing. */
export interface ListedObject extends PartitionFolder {
  readonly key: string;
  readonly name: string;
  readonly commit: number;
  readonly sizeBytes: number;
}

const CHECKED_BYTES_PER_TURN = 1024 * 1024;

const padded = (number: number): string => String(number).padStart(12, "0");

/** Returns a cluster id as a segment of a key. */
export const clusterSegment = (clusterId: string): string =>
  clusterId.replace(/[^\w-]/g, (character) => `_${character.charCodeAt(0).toString(16)}`);

/** Whether an object is missing, archived or damaged, as opposed to a store that is unavailable. */
export const isDamage = (error: unknown): boolean =>
  isMillraceError(error) && error.code === "CORRUPT_MESSAGE";

/** Returns the error; if it is damage, with the end of the offsets that the object covers. */
export const withDamageEnd = (error: unknown, damageEndOffset: Offset): unknown =>
  isDamage(error)
    ? new MillraceError("CORRUPT_MESSAGE", reasonOf(error), {
        cause: error,
        details: { damageEndOffset },
      })
    : error;

/** Lists the snapshots of one cluster or of all, each cluster's oldest first. */
export async function listSnapshots(store: ObjectStore, cluster?: string): Promise<SnapshotName[]> {
  const names: SnapshotName[] = [];
  for await (const { key } of store.list(`snapshots/${cluster ? `${cluster}/` : ""}`)) {
    const [, owner, number, timeMs] = /^snapshots\/([\w-]+)\/(\d{12})-(\d{1,15})$/.exec(key) ?? [];
    if (owner !== undefined) {
      names.push({ key, cluster: owner, number: Number(number), timeMs: Number(timeMs) });
    }
  }
  return names.sort((one, other) => (one.key < other.key ? -1 : 1));
}

/** Returns the error for a directory that is not the one with the cluster's backups. */
export const vanishedDirectory = (): MillraceError =>
  new MillraceError(
    "INVALID_CONFIG",
    "the directory of remote.storage.url lacks this cluster's earlier backups: mount its disk, or start over with millrace backup now --full",
  );

export class Archive {
  readonly store: ObjectStore;
  readonly runtime: ArchiveRuntime;
  /** After an unmount, a directory looks like an empty store and accepts writes. */
  readonly isDirectory: boolean;
  readonly #cluster: string;

  constructor(
    store: ObjectStore,
    clusterId: string,
    runtime: ArchiveRuntime,
    { isDirectory = false } = {},
  ) {
    this.isDirectory = isDirectory;
    this.store = store;
    this.runtime = runtime;
    this.#cluster = clusterSegment(clusterId);
  }

  /** Returns the generation in the cluster's marker; undefined without a readable marker. */
  async generation(): Promise<string | undefined> {
    try {
      return (await this.#readDocument(`clusters/${this.#cluster}`, markerFormat)).generation;
    } catch (error) {
      if (isDamage(error)) {
        return undefined;
      }
      throw error;
    }
  }

  /** Writes a new marker. Copies of other generations do not count, and are uploaded again. */
  async beginGeneration(generation = this.#randomName()): Promise<string> {
    await this.#writeDocument(`clusters/${this.#cluster}`, markerFormat, { generation });
    return generation;
  }

  snapshots(): Promise<SnapshotName[]> {
    return listSnapshots(this.store, this.#cluster);
  }

  readSnapshot({ key }: SnapshotName): Promise<Snapshot> {
    return this.#readDocument(key, snapshotFormat);
  }

  async writeSnapshot(
    { number, timeMs }: Pick<SnapshotName, "number" | "timeMs">,
    snapshot: Snapshot,
  ): Promise<void> {
    const key = `snapshots/${this.#cluster}/${padded(number)}-${timeMs}`;
    await this.#writeDocument(key, snapshotFormat, snapshot);
    await this.#assertMounted(snapshot.generation);
  }

  /** Stores an object of a partition under a new name, which no other writer can choose. */
  async write(
    place: PartitionFolder & { readonly commit: number },
    extension: "log" | "manifest",
    bytes: Uint8Array,
  ): Promise<ObjectRef> {
    const name = `${padded(place.commit)}-${this.#randomName()}.${extension}`;
    const crc = await this.crc(bytes);
    await this.store.put(this.keyOf(place, name), bytes);
    await this.#assertMounted(place.generation);
    return { name, sizeBytes: bytes.length, crc };
  }

  /**
   * Reads an object; with `position`, the part of it that the size and the CRC describe.
   * @throws MillraceError `CORRUPT_MESSAGE` if the object is missing or damaged
   */
  async read(
    place: PartitionFolder,
    { crc, name, sizeBytes }: ObjectRef,
    part?: Omit<ByteRange, "length">,
  ): Promise<Uint8Array> {
    const key = this.keyOf(place, name);
    const bytes = await this.#get(key, part && { ...part, length: sizeBytes });
    if (bytes.length !== sizeBytes || (await this.crc(bytes)) !== crc) {
      throw damaged(key, "is damaged");
    }
    return bytes;
  }

  /** Reads an object that no manifest describes. A missing one has no bytes. */
  async readUnverified(
    place: PartitionFolder,
    name: string,
    range?: ByteRange,
  ): Promise<Uint8Array> {
    try {
      return await this.#get(this.keyOf(place, name), range);
    } catch (error) {
      if (isDamage(error)) {
        return new Uint8Array(0);
      }
      throw error;
    }
  }

  /** Lists the objects of all partitions. Files that Millrace did not write are left out. */
  async *objects(): AsyncIterable<ListedObject> {
    const pattern = /^logs\/[\w-]+\/(\w+)\/([\w-]+)\/(\d+)\/((\d{12})-\w+\.(?:log|manifest))$/;
    for await (const { key, sizeBytes } of this.store.list(`logs/${this.#cluster}/`)) {
      const [, generation = "", topicId = "", partition, name, commit] = pattern.exec(key) ?? [];
      if (name !== undefined) {
        const numbers = { partition: Number(partition), commit: Number(commit) };
        yield { key, generation, topicId, name, sizeBytes, ...numbers };
      }
    }
  }

  /** Returns the objects in a partition's folder, by name. */
  async objectsIn(place: PartitionFolder): Promise<Map<string, StoredObject>> {
    const prefix = this.keyOf(place, "");
    const objects = new Map<string, StoredObject>();
    for await (const object of this.store.list(prefix)) {
      objects.set(object.key.slice(prefix.length), object);
    }
    return objects;
  }

  keyOf({ generation, partition, topicId }: PartitionFolder, name: string): string {
    return `logs/${this.#cluster}/${generation}/${topicId}/${partition}/${name}`;
  }

  /** Follows a write, so that no commit names an object that lies below the mount point. */
  async #assertMounted(generation: string): Promise<void> {
    if (this.isDirectory && (await this.generation()) !== generation) {
      throw vanishedDirectory();
    }
  }

  async #get(key: string, range?: ByteRange): Promise<Uint8Array> {
    try {
      return await this.store.get(key, range);
    } catch (error) {
      if (error instanceof ObjectStoreError && error.isArchived === true) {
        throw archived(key);
      }
      const isMissing = error instanceof ObjectStoreError && error.code === "NOT_FOUND";
      throw isMissing ? damaged(key, "is missing") : error;
    }
  }

  async #readDocument<T>(key: string, format: Format<T>): Promise<T> {
    return decodeDocument(format, { key, document: await this.#get(key) }, this.runtime.compute);
  }

  #writeDocument<T>(key: string, format: Format<T>, value: T): Promise<void> {
    return this.store.put(key, encodeDocument(format, value, this.runtime.compute));
  }

  /** Works in slices, so that a large chunk does not delay the broker's clients. */
  async crc(bytes: Uint8Array, crcBefore = 0): Promise<number> {
    const { clock, compute } = this.runtime;
    let crc = compute.crc32c(bytes.subarray(0, CHECKED_BYTES_PER_TURN), crcBefore);
    for (let at = CHECKED_BYTES_PER_TURN; at < bytes.length; at += CHECKED_BYTES_PER_TURN) {
      await yieldToEventLoop(clock);
      crc = compute.crc32c(bytes.subarray(at, at + CHECKED_BYTES_PER_TURN), crc);
    }
    return crc;
  }

  #randomName(): string {
    return randomUuid(this.runtime.random).replaceAll("-", "").slice(-16);
  }
}

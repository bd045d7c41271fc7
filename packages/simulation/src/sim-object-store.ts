// An object store in memory, whose delays and faults come from a simulation's seed.

import type { ClientRuntime } from "@millrace/runtime";
import {
  type ByteRange,
  type ObjectStore,
  ObjectStoreError,
  type StoredObject,
} from "@millrace/runtime";
import { checkKey, checkPrefix, type ObjectStoreErrorCode } from "@millrace/runtime/internal";

/** The faults of a simulated object store. Rates are probabilities for each request. */
export interface ObjectStoreFaults {
  /** Every request fails with this code; `STORAGE_FULL` affects only `put`. */
  readonly outage?: ObjectStoreErrorCode;
  /** The longest duration of a request. Default 20. */
  readonly delayMaxMs?: number;
  /** The request takes effect, and its response is lost. */
  readonly lostResponseRate?: number;
  /** The request fails, and takes effect up to ten seconds later. */
  readonly lateRate?: number;
}

const LATE_MS_MAX = 10_000;

/** A simulated object store. Give it the runtime of a machine that does not crash. */
export class SimObjectStore implements ObjectStore {
  /** The contents, for tests that inspect or damage them. */
  readonly objects = new Map<string, Uint8Array>();
  /** @internal The keys of the objects that a lifecycle rule has moved to an archive. */
  readonly archived = new Set<string>();
  /** Every request so far, as `VERB KEY`. */
  readonly requests: string[] = [];
  faults: ObjectStoreFaults = {};
  readonly #runtime: Pick<ClientRuntime, "clock" | "random">;

  constructor(runtime: Pick<ClientRuntime, "clock" | "random">) {
    this.#runtime = runtime;
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const copy = new Uint8Array(bytes);
    await this.#request("put", checkKey(key), () => this.objects.set(key, copy));
  }

  async get(key: string, range?: ByteRange): Promise<Uint8Array> {
    const bytes = await this.#request("get", checkKey(key), () => this.objects.get(key));
    if (bytes === undefined) {
      throw new ObjectStoreError("NOT_FOUND", `cannot get ${key}: no such object`);
    }
    if (this.archived.has(key)) {
      throw new ObjectStoreError("ACCESS_DENIED", `cannot get ${key}: archived`, {
        isArchived: true,
      });
    }
    const part = bytes.subarray(range?.position, range && range.position + range.length);
    const result = range?.into?.subarray(0, part.length) ?? new Uint8Array(part.length);
    result.set(part);
    return result;
  }

  async *list(prefix: string): AsyncIterable<StoredObject> {
    yield* await this.#request("list", checkPrefix(prefix), () =>
      [...this.objects]
        .filter(([key]) => key.startsWith(prefix))
        .map(([key, { length }]) => ({
          key,
          sizeBytes: length,
          ...(this.archived.has(key) && { isArchived: true }),
        })),
    );
  }

  async delete(key: string): Promise<void> {
    await this.#request("delete", checkKey(key), () => this.objects.delete(key));
  }

  async #request<T>(verb: string, key: string, effect: () => T): Promise<T> {
    const { clock, random } = this.#runtime;
    const { delayMaxMs = 20, lateRate = 0, lostResponseRate = 0, outage } = this.faults;
    const failure = (code: ObjectStoreErrorCode): ObjectStoreError =>
      new ObjectStoreError(code, `cannot ${verb} ${key}: simulated ${code}`);
    this.requests.push(`${verb} ${key}`);
    await clock.sleep(random.float() * delayMaxMs);
    if (outage !== undefined && (outage !== "STORAGE_FULL" || verb === "put")) {
      throw failure(outage);
    }
    if (random.float() < lateRate) {
      clock.setTimer(random.float() * LATE_MS_MAX, effect);
      throw failure("UNAVAILABLE");
    }
    const result = effect();
    if (random.float() < lostResponseRate) {
      throw failure("UNAVAILABLE");
    }
    return result;
  }
}

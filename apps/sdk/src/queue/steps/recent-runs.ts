// The histories that a client has read last. A job that polls is delivered in each round, and each child or
// notification causes a wake job, so without them the bytes read would grow with the square of a run's length.

import { Mutex } from "@millrace/runtime";
import type { KeyLog } from "../../keys/key-log.js";
import { hasCode } from "../error-codes.js";
import type { RunHistory } from "./history.js";
import { RunReader } from "./run-log.js";

const CACHED_BYTES_MAX = 32 * 2 ** 20;
/** A shorter history is read again, so that short runs displace no long one. */
const CACHED_BYTES_MIN = 4_096;
const RECORD_BYTES = 256;

const sizeOf = ({ bytes, records }: RunHistory): number => bytes + records.length * RECORD_BYTES;

interface Cached {
  reader: RunReader;
  readonly turns: Mutex;
  bytes: number;
}

export class RecentRuns {
  /** The one that was read longest ago is first. */
  readonly #cache = new Map<string, Cached>();
  #bytes = 0;

  /** Reads the run's new records. Other callers share the reader, so only this class may change it. */
  async read(runId: string, key: KeyLog): Promise<RunReader> {
    const name = `${key.topic} ${runId}`;
    const cached = this.#cache.get(name) ?? {
      reader: new RunReader(key),
      turns: new Mutex(),
      bytes: 0,
    };
    this.#cache.set(name, cached);
    const readAfresh = (error: unknown): Promise<RunReader> => {
      cached.reader = new RunReader(key);
      // A restore, a trim or a new topic has taken records away.
      return hasCode(error, "VERSION_LOST") ? cached.reader.read() : Promise.reject(error);
    };
    try {
      return await cached.turns.run(() => cached.reader.read().catch(readAfresh));
    } finally {
      this.#keep(name, cached);
    }
  }

  #keep(name: string, cached: Cached): void {
    this.#forget(name);
    cached.bytes = sizeOf(cached.reader.history);
    if (cached.bytes >= CACHED_BYTES_MIN) {
      this.#cache.set(name, cached);
      this.#bytes += cached.bytes;
    }
    for (const oldest of this.#cache.keys()) {
      if (this.#bytes <= CACHED_BYTES_MAX) {
        break;
      }
      this.#forget(oldest);
    }
  }

  #forget(name: string): void {
    this.#bytes -= this.#cache.get(name)?.bytes ?? 0;
    this.#cache.delete(name);
  }
}

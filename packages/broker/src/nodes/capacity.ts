// The room that this broker has left, by the limits of its process: open files and the heap. It refuses
// more while it still has enough of both to serve what it has, and to start again with it.

import type { BrokerRoom } from "@millrace/protocol";

export interface HeapReading {
  /** The heap's size after the last full garbage collection. */
  readonly liveBytes: number;
  /** The process ends at this size. */
  readonly limitBytes: number;
  /** Names the limit from which that size follows. */
  readonly bound?: string;
}

export interface ProcessLimits {
  /** Returns the most files and sockets; undefined if the platform does not say. */
  openFilesMax(): number | undefined;
  /** Returns the same object until the next collection; undefined if the heap is not the broker's own. */
  heap(): HeapReading | undefined;
}

/** `stored` outlasts a restart. `held` lasts while a client is there, and moves in a failover. */
export type Growth = "stored" | "held";

/** The shares of the heap's limit from which a broker refuses. The rest is for requests and for a start. */
const HEAP_SHARES: Readonly<Record<Growth, number>> = { stored: 0.7, held: 0.85 };
/** The heap of one replica that has records. */
const REPLICA_BYTES = 16 * 1024;

const within = (min: number, value: number, max: number): number =>
  Math.min(max, Math.max(min, Math.floor(value)));

/** The files that neither partitions nor clients get: for caches, other nodes, and work in progress. */
const reservedFiles = (openFilesMax: number): number => within(96, openFilesMax / 8, 1_024);

/** Returns how many files the caches of the storage may keep open. */
export const cachedFilesMax = (openFilesMax: number): number =>
  Math.floor(0.6 * reservedFiles(openFilesMax)) - 32;

/** So many clients can always connect. */
const seatsMin = (openFilesMax: number): number => within(16, openFilesMax / 16, 256);

export interface CapacityOptions {
  /** Default: none are known, so nothing is refused. */
  readonly limits: ProcessLimits | undefined;
  readonly replicaCount: () => number;
  /** The accepted connections: of clients, of nodes, and HTTP streams. */
  readonly connectionCount: () => number;
  /** The connections that this broker has opened to other nodes and to mirrors' sources. Default: none. */
  readonly dialedCount?: () => number;
  /** The memory outside the heap that grows with what is stored. Default: none. */
  readonly indexBytes?: () => number;
}

export class Capacity {
  readonly #options: CapacityOptions;
  #heap: { readonly reading: HeapReading; readonly replicaCount: number } | undefined;
  /** The number of connections when the memory became full. */
  #connectionsWhenFull: number | undefined;

  constructor(options: CapacityOptions) {
    this.#options = options;
  }

  /** Infinity if it is unknown. */
  get openFilesMax(): number {
    return this.#options.limits?.openFilesMax() ?? Number.POSITIVE_INFINITY;
  }

  /** The used part of the room for stored things, for each resource. At 1 the broker refuses them. */
  get shares(): Readonly<Record<BrokerRoom["bound"], number>> {
    const { liveBytes = 0, limitBytes = 1 } = this.#memory ?? {};
    return {
      files: (this.#options.replicaCount() + this.#seatsKept) / Math.max(1, this.#sharedFiles),
      memory: liveBytes / (HEAP_SHARES.stored * limitBytes),
    };
  }

  /** The report for the controller, which places the replicas; undefined if no limit is known. */
  get room(): BrokerRoom | undefined {
    const byFiles = this.#sharedFiles - this.#seatsKept;
    const byMemory = this.#replicasByMemory();
    const replicasMax = Math.max(0, Math.min(byFiles, byMemory));
    return Number.isFinite(replicasMax)
      ? {
          replicasMax,
          bound: byFiles < byMemory ? "files" : "memory",
          isMemoryFull: this.memoryProblem("stored") !== undefined,
        }
      : undefined;
  }

  /** The most connections of clients, for now. A full memory admits those that it had, and some more. */
  get connectionsMax(): number {
    if (this.memoryProblem("held") === undefined) {
      this.#connectionsWhenFull = undefined;
      return this.#seatsByFiles;
    }
    this.#connectionsWhenFull ??= this.#options.connectionCount();
    return Math.min(this.#seatsByFiles, this.#connectionsWhenFull + seatsMin(this.openFilesMax));
  }

  /**
   * Returns why no further client may connect, with the limit and the remedy; undefined if one may.
   * @param nodeCount the connections of other nodes, which cannot take the clients' last seats
   */
  seatProblem(count: number, nodeCount: () => number): string | undefined {
    const { openFilesMax } = this;
    if (count < this.connectionsMax || count - nodeCount() < seatsMin(openFilesMax)) {
      return undefined;
    }
    return (
      (count < this.#seatsByFiles ? this.memoryProblem("held") : undefined) ??
      `the broker's limit of ${openFilesMax} open files is reached with ${this.#options.replicaCount()} partitions and ${count} connections: raise that limit, or add brokers`
    );
  }

  /**
   * The most accepted sockets, also idle ones. Those beyond the clients' seats are for nodes, operators and
   * probes. The memory does not bound them, because other nodes must get in.
   */
  get socketsMax(): number {
    return this.#seatsByFiles + within(32, reservedFiles(this.openFilesMax) / 6, 1_024);
  }

  /** Returns why the broker takes nothing more of this kind; undefined if it does. */
  memoryProblem(growth: Growth): string | undefined {
    const heap = this.#memory;
    if (heap === undefined || heap.liveBytes < HEAP_SHARES[growth] * heap.limitBytes) {
      return undefined;
    }
    const [live, limit] = [heap.liveBytes, heap.limitBytes].map((bytes) =>
      Math.round(bytes / 2 ** 20),
    );
    const bound = heap.bound === undefined ? "" : ` (set by ${heap.bound})`;
    return `the broker's memory is nearly full, with ${live} of the ${limit} MiB of its heap${bound}: give it more memory, add brokers, or delete unused topics, queues and groups, or delayed records`;
  }

  /** The heap may take half of a container, so memory outside it counts half. */
  get #memory(): HeapReading | undefined {
    const heap = this.#options.limits?.heap();
    return heap && { ...heap, liveBytes: heap.liveBytes + (this.#options.indexBytes?.() ?? 0) / 2 };
  }

  /** Each replica and each connection takes one of these files. */
  get #sharedFiles(): number {
    return this.openFilesMax - reservedFiles(this.openFilesMax);
  }

  get #seatsByFiles(): number {
    const taken = this.#options.replicaCount() + this.#dialedCount;
    return Math.max(seatsMin(this.openFilesMax), this.#sharedFiles - taken);
  }

  get #seatsKept(): number {
    return Math.max(
      seatsMin(this.openFilesMax),
      this.#options.connectionCount() + this.#dialedCount,
    );
  }

  get #dialedCount(): number {
    return this.#options.dialedCount?.() ?? 0;
  }

  /** Replicas that came after the last collection are not in its reading, so they count against the room. */
  #replicasByMemory(): number {
    const reading = this.#options.limits?.heap();
    if (reading === undefined) {
      return Number.POSITIVE_INFINITY;
    }
    if (this.#heap?.reading !== reading) {
      this.#heap = { reading, replicaCount: this.#options.replicaCount() };
    }
    const freeBytes = HEAP_SHARES.stored * reading.limitBytes - (this.#memory ?? reading).liveBytes;
    return this.#heap.replicaCount + Math.floor(freeBytes / REPLICA_BYTES);
  }
}

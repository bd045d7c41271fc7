// Measures the heap that is alive. Only a full garbage collection shows that, so near the limit this
// asks for collections. They are incremental, and do not hold up the event loop for long.

import { constants, PerformanceObserver, performance } from "node:perf_hooks";
import { getHeapSpaceStatistics } from "node:v8";
import { measureMemory } from "node:vm";
import type { HeapReading } from "@millrace/broker";
import type { MemoryBudget } from "./memory-budget.js";

/** Below this share of the limit, V8's own collections are frequent enough. */
const WATCHED_SHARE = 0.55;
/** Above it, a collection is due after this much growth, or after the time in which something may have been deleted. */
const STEP_SHARE = 0.05;
const READING_AGE_MS_MAX = 30_000;
const LOOK_INTERVAL_MS = 50;

interface Collection {
  readonly detail?: { readonly kind: number };
}

const oldBytes = (): number =>
  getHeapSpaceStatistics()
    .filter(({ space_name: name }) => !name.startsWith("new_"))
    .reduce((sum, { space_used_size: bytes }) => sum + bytes, 0);

/** This is Node's only call that starts an incremental collection. Its warning would break the log's format. */
function collect(): Promise<unknown> {
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return measureMemory({ execution: "eager" });
  } finally {
    process.emitWarning = emitWarning;
  }
}

export class HeapWatch {
  readonly #collections: PerformanceObserver;
  #reading: HeapReading;
  #readAtMs = performance.now();
  #lookedAtMs = 0;
  #isCollecting = false;

  constructor({ heapBound, heapBytes }: MemoryBudget) {
    this.#reading = { liveBytes: oldBytes(), limitBytes: heapBytes, bound: heapBound };
    this.#collections = new PerformanceObserver((list) => {
      const kinds = list.getEntries().map((entry) => (entry as Collection).detail?.kind);
      if (kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) {
        this.#reading = { ...this.#reading, liveBytes: oldBytes() };
        this.#readAtMs = performance.now();
      }
    });
    this.#collections.observe({ entryTypes: ["gc"] });
  }

  read(): HeapReading {
    const nowMs = performance.now();
    if (!this.#isCollecting && nowMs - this.#lookedAtMs >= LOOK_INTERVAL_MS) {
      this.#lookedAtMs = nowMs;
      if (this.#isCollectionDue(nowMs)) {
        this.#isCollecting = true;
        const end = (): void => {
          this.#isCollecting = false;
        };
        collect().then(end, end);
      }
    }
    return this.#reading;
  }

  stop(): void {
    this.#collections.disconnect();
  }

  #isCollectionDue(nowMs: number): boolean {
    const { limitBytes, liveBytes } = this.#reading;
    const usedBytes = oldBytes();
    const hasGrown = usedBytes - liveBytes >= STEP_SHARE * limitBytes;
    const isOld = nowMs - this.#readAtMs >= READING_AGE_MS_MAX;
    return usedBytes >= WATCHED_SHARE * limitBytes && (hasGrown || isOld);
  }
}

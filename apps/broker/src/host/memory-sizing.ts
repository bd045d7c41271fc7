// Fits a node's buffers and caches into its memory budget. The defaults
// suit 1 GiB. Below that, each shrinks in proportion to what the process itself leaves free.

import { parseBrokerConfig } from "@millrace/broker";
import { type StorageConfig, storageConfigDefaults } from "@millrace/storage";

const MIB = 1024 * 1024;
/** From this limit on, a node keeps its defaults. */
export const AMPLE_BYTES = 1024 * MIB;
/** The code, the heap, and freed buffers that wait for a garbage collection. */
const PROCESS_BYTES = 192 * MIB;
/** Smaller buffers would slow the node down, and save little. */
const SHARE_MIN = 1 / 16;
/** A follower's response has up to 10 MiB, and a producer 5 MiB in flight. More than this saves little. */
const FREE_MESSAGE_BYTES_MAX = 32 * MIB;
const FREE_MESSAGE_SHARE = 1 / 64;

const SCALED_KEYS = [
  "queued.max.response.bytes",
  "fetch.max.bytes",
  "log.cleaner.dedupe.buffer.size",
] as const;
const SCALED_CACHES = ["tailCacheBytes", "indexCacheBytes", "readBufferBytes"] as const;

export interface MemorySizing {
  /** This node's part of the memory limit. */
  readonly limitBytes: number;
  /** Values for the broker keys that the operator has not set. */
  readonly config: Readonly<Record<string, string>>;
  readonly storage: Partial<StorageConfig>;
}

/**
 * Returns smaller sizes for a node with `limitBytes` of memory, or undefined if the defaults fit.
 * @param given the operator's broker configuration, which always takes precedence
 * @throws MillraceError `INVALID_CONFIG_VALUE` if that configuration is invalid
 */
export function sizeForMemory(
  limitBytes: number,
  given: Readonly<Record<string, string>>,
): MemorySizing | undefined {
  if (limitBytes >= AMPLE_BYTES) {
    return undefined;
  }
  const share = Math.max(SHARE_MIN, (limitBytes - PROCESS_BYTES) / (AMPLE_BYTES - PROCESS_BYTES));
  const scaled = (bytes: number): number => Math.floor(bytes * share);
  const usual = parseBrokerConfig(given);
  // One connection with the largest request must leave room for the others.
  const requestBytesMin = 2 * usual["connection.max.in.flight.bytes"];
  const requestBytes = usual["queued.max.request.bytes"];
  const sizes: (readonly [string, number])[] = [
    [
      "queued.max.request.bytes",
      Math.min(requestBytes, Math.max(requestBytesMin, scaled(requestBytes))),
    ],
    ...SCALED_KEYS.map((key) => [key, scaled(usual[key])] as const),
  ];
  return {
    limitBytes,
    config: Object.fromEntries(
      sizes.filter(([key]) => !(key in given)).map(([key, bytes]) => [key, String(bytes)]),
    ),
    storage: Object.fromEntries(
      SCALED_CACHES.map((name) => [name, scaled(storageConfigDefaults[name])]),
    ),
  };
}

/** Returns the memory of messages that a node with `limitBytes` of memory keeps for the next ones. */
export const freeMessageBytesFor = (limitBytes: number): number =>
  Math.min(FREE_MESSAGE_BYTES_MAX, Math.floor(limitBytes * FREE_MESSAGE_SHARE));

// How many syncs the broker runs at once. A disk serves many almost as quickly as one, but each
// occupies a thread of libuv's pool until it ends.

import { storageConfigDefaults } from "@millrace/storage";

/** More gain nothing on the disks that were measured. */
const SYNCS_AT_ONCE_MAX = 16;
/** Threads that no sync of records may take, so that reads never wait for a slow disk. */
const READING_THREADS = 2;

/**
 * Returns the limit for a value of `UV_THREADPOOL_SIZE`. The commit journal runs as many syncs
 * again while it empties a file.
 */
export function syncsAtOnceFor(poolSize: string | undefined): number {
  const threads = Number.parseInt(poolSize ?? "", 10) || 0;
  const share = Math.floor((threads - READING_THREADS) / 2);
  return Math.min(SYNCS_AT_ONCE_MAX, Math.max(storageConfigDefaults.syncsAtOnceMax, share));
}

/**
 * The disk store, for state beyond memory. It uses the SQLite that is built into Node.js.
 * @packageDocumentation
 */
export { type DiskStoreOptions, diskStore } from "./disk-store.js";

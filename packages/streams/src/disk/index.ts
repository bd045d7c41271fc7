/**
 * The disk store, for state beyond memory. It needs the package `libsql`, an embedded SQLite.
 * @packageDocumentation
 */
export { type DiskStoreOptions, diskStore } from "./disk-store.js";

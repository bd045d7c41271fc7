/**
 * Files in memory, in real time, for tests that want a broker without a disk. The simulated disk of
 * `@millrace/simulation` lives in virtual time instead, and draws its faults from a seed.
 * @packageDocumentation
 */
export { MemoryFileSystem, type MemoryFileSystemOptions } from "./memory-file-system.js";

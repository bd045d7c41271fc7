// Keeps each task's state in one SQLite file. The changelog is the durable copy, so writes are not
// synced: a crash loses whole transactions at most, and the next restore repeats them.

import { accessSync, constants, existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync, type StatementSync } from "node:sqlite";
import { readOptions, textOf } from "@millrace/client-core";
import { MillraceError, reasonOf } from "@millrace/protocol";
import {
  type DueEntries,
  dueAtOf,
  type StateChanges,
  type StateStore,
  type StorePosition,
  type StoreProvider,
} from "../state/store.js";

/** Options of `diskStore`. */
export interface DiskStoreOptions {
  /** The directory for the state, on a local disk. It is created if it does not exist. */
  readonly directory: string;
}

/** A reset application has a new changelog id, which makes the files with other ids useless. */
const FILE_NAME = /^task-\d+\.([\w-]+)\.v1\.sqlite(-wal|-shm)?$/;

const SETUP = `
  pragma locking_mode = exclusive;
  pragma journal_mode = wal;
  pragma synchronous = normal;
  pragma cache_size = -8192;
  begin immediate;
  create table if not exists entries (
    name text, key text, entry text not null, due_at real, primary key (name, key)
  ) without rowid;
  create index if not exists due on entries (name, due_at) where due_at is not null;
  create table if not exists position (id integer primary key, offset real, at_ms real);
  commit;
`;

/**
 * Keeps state in files below `directory`. A restart reads only the changelog records that the
 * files lack. The files can be deleted while the application is stopped.
 */
export function diskStore(options: DiskStoreOptions): StoreProvider {
  const { directory } = readOptions(options, { directory: textOf("a directory's path") });
  return {
    open({ application, changelogId, partition }) {
      const folder = join(directory, application);
      const path = join(folder, `task-${partition}.${changelogId}.v1.sqlite`);
      return naming(path, () => {
        mkdirSync(folder, { recursive: true });
        for (const file of readdirSync(folder)) {
          if ((FILE_NAME.exec(file)?.[1] ?? changelogId) !== changelogId) {
            rmSync(join(folder, file), { force: true });
          }
        }
        // SQLite calls a read-only file an I/O error.
        accessSync(existsSync(path) ? path : folder, constants.W_OK);
        const database = new DatabaseSync(path, { returnArrays: true });
        try {
          return new DiskStore(path, database);
        } catch (error) {
          database.close();
          throw error;
        }
      });
    },
  };
}

/** Adds the file and the remedy to the errors of SQLite. */
function naming<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    const remedy = /locked/.test(reasonOf(cause))
      ? "give each process its own directory"
      : "check the disk, or delete the file to restore it from the changelog";
    const message = `the disk store ${path} failed: ${reasonOf(cause)}; ${remedy}`;
    throw new MillraceError("KAFKA_STORAGE_ERROR", message, {
      cause,
      retriable: false,
      details: { store: path },
    });
  }
}

class DiskStore implements StateStore {
  position: StorePosition | undefined;
  readonly #path: string;
  readonly #database: DatabaseSync;
  readonly #statements: Record<"get" | "set" | "delete" | "earliest" | "move", StatementSync>;

  constructor(path: string, database: DatabaseSync) {
    database.exec(SETUP);
    this.#path = path;
    this.#database = database;
    this.#statements = {
      get: database.prepare("select entry from entries where name = ? and key = ?"),
      set: database.prepare("insert or replace into entries values (?, ?, ?, ?)"),
      delete: database.prepare("delete from entries where name = ? and key = ?"),
      earliest: database.prepare(
        "select key, due_at from entries where name = ? and due_at is not null order by due_at, key limit ?",
      ),
      move: database.prepare("insert or replace into position values (1, ?, ?)"),
    };
    const row: unknown = database.prepare("select offset, at_ms from position").get();
    const position = row as [offset: number, atMs: number] | undefined;
    this.position = position && { offset: position[0], atMs: position[1] };
  }

  get(name: string, key: string): string | undefined {
    const row: unknown = naming(this.#path, () => this.#statements.get.get(name, key));
    return (row as [entry: string] | undefined)?.[0];
  }

  write(changes: StateChanges, position: StorePosition): void {
    this.#transaction(() => {
      for (const [name, entries] of changes) {
        for (const [key, entry] of entries) {
          if (entry === null) {
            this.#statements.delete.run(name, key);
          } else {
            this.#statements.set.run(name, key, entry, dueAtOf(entry) ?? null);
          }
        }
      }
      this.#statements.move.run(position.offset, position.atMs);
    });
    this.position = position;
  }

  earliest(name: string, count: number): DueEntries {
    const rows: unknown[] = naming(this.#path, () => this.#statements.earliest.all(name, count));
    const entries = (rows as [string, number][]).map(([key, dueAt]) => ({ key, dueAt }));
    return { entries, isComplete: rows.length < count };
  }

  clear(): void {
    this.#transaction(() => this.#database.exec("delete from entries; delete from position"));
    this.position = undefined;
  }

  close(): void {
    naming(this.#path, () => this.#database.close());
  }

  #transaction(work: () => void): void {
    naming(this.#path, () => {
      this.#database.exec("begin");
      try {
        work();
        this.#database.exec("commit");
      } finally {
        if (this.#database.isTransaction) {
          this.#database.exec("rollback");
        }
      }
    });
  }
}

// A PostgreSQL server of our own, in a temporary directory. It listens on a socket in there.

import { execFileSync } from "node:child_process";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Debian keeps the server's programs off the PATH. */
const DEBIAN_VERSIONS = "/usr/lib/postgresql";
/** PostgreSQL refuses to run as root. */
const UNPRIVILEGED = { uid: 65_534, gid: 65_534 };

export interface Postgres extends Disposable {
  /** Returns the rows as lines. */
  query(sql: string): string[];
}

function pathOf(program: string): string {
  const versions = existsSync(DEBIAN_VERSIONS) ? readdirSync(DEBIAN_VERSIONS) : [];
  const folders = versions.map((version) => join(DEBIAN_VERSIONS, version, "bin"));
  return join(folders.find((folder) => existsSync(join(folder, "initdb"))) ?? "", program);
}

/**
 * Starts the server, and points the `PG*` variables of this process and its children to it.
 * With `replicationPort` it also serves logical replication on that port of loopback.
 */
export function startPostgres({
  replicationPort,
  settings = {},
}: {
  replicationPort?: number;
  settings?: Readonly<Record<string, string>>;
} = {}): Postgres {
  const directory = mkdtempSync(join(tmpdir(), "millrace-postgres-"));
  const user = process.getuid?.() === 0 ? UNPRIVILEGED : undefined;
  if (user !== undefined) {
    chownSync(directory, user.uid, user.gid);
  }
  for (const name of Object.keys(process.env).filter((each) => each.startsWith("PG"))) {
    delete process.env[name];
  }
  Object.assign(process.env, { PGDATA: directory, PGHOST: directory, PGUSER: "postgres" });
  const run = (program: string, ...args: readonly string[]): string =>
    execFileSync(pathOf(program), args, { ...user, cwd: directory, encoding: "utf8" });
  run("initdb", "--username=postgres", "--auth=trust", "--no-sync", "--no-locale");
  if (replicationPort !== undefined) {
    process.env["PGPORT"] = String(replicationPort);
  }
  const network = replicationPort === undefined ? "-h ''" : "-h 127.0.0.1 -c wal_level=logical";
  const flags = Object.entries(settings).map(([name, value]) => `-c ${name}=${value}`);
  run(
    "pg_ctl",
    "start",
    "--log=server.log",
    "-o",
    `${network} ${flags.join(" ")} -k '${directory}'`,
  );
  return {
    query: (sql) => run("psql", "-XAt", "-c", sql).split("\n").slice(0, -1),
    [Symbol.dispose]() {
      run("pg_ctl", "stop", "--mode=immediate");
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

// A PostgreSQL server of our own, in a temporary directory. It listens on a socket in there.

import { execFileSync, spawn } from "node:child_process";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { lacksTool } from "../../support/process/tools.js";

/** Debian keeps the server's programs off the PATH. */
const DEBIAN_VERSIONS = "/usr/lib/postgresql";
/** PostgreSQL refuses to run as root. */
const UNPRIVILEGED = { uid: 65_534, gid: 65_534 };

export interface Postgres extends Disposable {
  /** The directory of its socket, for the option `host` of `pg`. */
  readonly host: string;
  /** Returns the rows as lines. */
  query(sql: string): string[];
  /** Ends the server at once, which loses the commits that it has not written. */
  crash(): void;
  start(): void;
}

function pathOf(program: string): string {
  const versions = existsSync(DEBIAN_VERSIONS) ? readdirSync(DEBIAN_VERSIONS) : [];
  const folders = versions.map((version) => join(DEBIAN_VERSIONS, version, "bin"));
  return join(folders.find((folder) => existsSync(join(folder, "initdb"))) ?? "", program);
}

const PGBOUNCER = existsSync("/usr/sbin/pgbouncer") ? "/usr/sbin/pgbouncer" : "pgbouncer";
const BOUNCER_PORT = 6432;

/** Returns whether PostgreSQL or PgBouncer is missing, and says so. */
export function lacksPostgres(): boolean {
  const isMissing = lacksTool(pathOf("initdb"), "--version") || lacksTool(PGBOUNCER, "--version");
  if (isMissing) {
    process.stderr.write(
      "Left out the tests of millrace/postgres: install postgresql and pgbouncer.\n",
    );
  }
  return isMissing;
}

/** Starts PgBouncer in transaction mode before the server. It listens only on a socket beside the server's. */
export async function startPgBouncer({
  host,
}: Postgres): Promise<AsyncDisposable & { readonly port: number }> {
  const settings = [
    "[databases]",
    `* = host=${host} port=5432 user=postgres`,
    "[pgbouncer]",
    "listen_addr =",
    `listen_port = ${BOUNCER_PORT}`,
    `unix_socket_dir = ${host}`,
    "auth_type = any",
    "pool_mode = transaction",
    "default_pool_size = 8",
    // Each transaction then gets another connection, which shows any reliance on a session.
    "server_round_robin = 1",
  ];
  const file = join(host, "pgbouncer.ini");
  writeFileSync(file, `${settings.join("\n")}\n`);
  const user = process.getuid?.() === 0 ? UNPRIVILEGED : undefined;
  const child = spawn(PGBOUNCER, [file], { ...user, cwd: host, stdio: "ignore" });
  const ended = new Promise((resolve) => child.once("close", resolve));
  while (!existsSync(join(host, `.s.PGSQL.${BOUNCER_PORT}`))) {
    if (child.exitCode !== null) {
      throw new Error(
        `PgBouncer has ended with ${child.exitCode}; run pgbouncer ${file} for the cause`,
      );
    }
    await sleep(10);
  }
  return {
    port: BOUNCER_PORT,
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await ended;
    },
  };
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
  const options = `${network} ${flags.join(" ")} -k '${directory}'`;
  const start = (): void => void run("pg_ctl", "start", "--log=server.log", "-o", options);
  const crash = (): void => void run("pg_ctl", "stop", "--mode=immediate");
  start();
  return {
    start,
    crash,
    host: directory,
    query: (sql) => run("psql", "-XAt", "-c", sql).split("\n").slice(0, -1),
    [Symbol.dispose]() {
      crash();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

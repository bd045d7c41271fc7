// The CPU time of a PostgreSQL server, which has a process for each connection.

import { readFileSync } from "node:fs";
import type { Postgres } from "@millrace/tests/postgres";
import { cpuSeconds } from "@millrace/tests/proc";

/** Returns the CPU time of PostgreSQL's living processes, and of the others. */
export function postgresCpuMs({ host }: Postgres, others: readonly number[]): number {
  const pid = Number.parseInt(readFileSync(`${host}/postmaster.pid`, "utf8"), 10);
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ");
  return 1_000 * cpuSeconds([pid, ...others, ...children.map(Number)]);
}

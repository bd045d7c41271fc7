// Keeps a broker out of a directory whose restore is unfinished: it would serve a part of the backup.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { RESTORE_PLAN_FILE } from "@millrace/broker";
import { MillraceError } from "@millrace/protocol";

/** @throws MillraceError `INVALID_ARGUMENT` */
export function assertRestoreFinished(dataDirectory: string): void {
  if (existsSync(join(dataDirectory, RESTORE_PLAN_FILE))) {
    const message = `the restore into ${dataDirectory} is unfinished: repeat the millrace restore command, which continues it`;
    throw new MillraceError("INVALID_ARGUMENT", message);
  }
}

// A stamp tells which log a position was read from, and which history that log had. Pure.
//
//   stamp := log-id *("-" branch-id "." start-offset)        numbers in base 36, oldest branch first

import { MillraceError } from "@millrace/protocol";

/** A stamp names only the newest branches, because a cursor must fit into a URL. */
export const BRANCHES_MAX = 3;

/** The part of one partition that was written after a restore or a promotion. */
export interface Branch {
  readonly id: string;
  readonly start: number;
}

export interface Stamp {
  /** Identifies a topic in one cluster, and so the meaning of leader epochs. */
  readonly logId: string;
  readonly branches: readonly Branch[];
}

const STAMP = /^[0-9a-z]{1,7}(?:-[0-9a-z]{1,7}\.[0-9a-z]{1,10})*$/;

export const stampText = ({ branches, logId }: Stamp): string =>
  logId + branches.map(({ id, start }) => `-${id}.${start.toString(36)}`).join("");

/** @throws MillraceError `INVALID_REQUEST` */
export function parseStamp(text: string): Stamp {
  if (!STAMP.test(text)) {
    throw new MillraceError("INVALID_REQUEST", "a stamp must come from an earlier response");
  }
  const [logId = "", ...parts] = text.split("-");
  const branches = parts.map((part) => {
    const [id = "", start = ""] = part.split(".");
    return { id, start: Number.parseInt(start, 36) };
  });
  return { logId, branches };
}

/** Returns a short id for the parts (FNV-1a). Stored positions hold it, so it must never change. */
export function shortId(...parts: readonly (string | number)[]): string {
  let hash = 0x811c9dc5;
  for (const character of parts.join(" ")) {
    hash = Math.imul(hash ^ character.charCodeAt(0), 0x01000193);
  }
  return (hash >>> 0).toString(36);
}

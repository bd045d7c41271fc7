// Bugs in the steps of jobs, which the suite must catch.

import { QueueRecord } from "@millrace/client-consumer";
import { GroupCoordinator } from "@millrace/groups";
import { KeyLog } from "millrace/internal";
import { type Bug, changing, wrapping } from "../positions/planted-bugs.js";

export const bugs: Readonly<Record<string, Bug>> = {
  "wakes-only-once": wrapping(QueueRecord.prototype, "postpone", (args, call, self) =>
    (self as QueueRecord).topic.endsWith("-wakes") ? Promise.resolve() : call(args),
  ),
  "appends-without-a-version": changing(KeyLog.prototype, "append", (args) =>
    args.with(1, { ...(args[1] as object), expect: "any" }),
  ),
  "trims-unfinished-runs": wrapping(
    GroupCoordinator.prototype,
    "fetchOffsets",
    async (args, call) => {
      const answer = (await call(args)) as { partitions: readonly { offset: number }[] };
      const partitions = answer.partitions.map((it) => ({ ...it, offset: it.offset + 5 }));
      const request = args[0] as { partitions: unknown; withProgress: boolean };
      return request.withProgress && request.partitions === null
        ? { ...answer, partitions }
        : answer;
    },
  ),
};

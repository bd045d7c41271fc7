// The audit log: its last entries are written before the partitions close.

import type { Part, PartContext } from "./part.js";

export const auditPart = ({ audit }: PartContext): Part => ({
  close: (waitFor) => waitFor(audit.close(), "timed out flushing the audit log"),
});

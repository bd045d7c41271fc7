// The audit log: its last entries are written before the partitions close.

import type { Feature, FeatureContext } from "./feature.js";

export const auditFeature = ({ audit }: FeatureContext): Feature => ({
  close: (waitFor) => waitFor(audit.close(), "timed out flushing the audit log"),
});

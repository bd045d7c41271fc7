// The nodes' statistics. All views share one watch, so that rates show immediately after a change
// of view.

import { ClusterWatch } from "millrace";
import { admin } from "./cluster.js";

export const clusterWatch = new ClusterWatch(admin);

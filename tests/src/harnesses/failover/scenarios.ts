// What happens to the leader of a partition, or to one of its followers, and how the cluster gets whole again.

import { freeze, kill, type ProcessFault, shutDown } from "../rig/faults.js";

/** Long enough for everybody to have gone on without the frozen broker. */
const FROZEN_MS = 5_000;

export interface Scenario {
  /** Who is struck. */
  readonly role: "leader" | "follower" | "controller";
  readonly fault: ProcessFault;
  /** How long the fault stays after the measurement. */
  readonly holdMs?: number;
}

export const scenarios: Readonly<Record<string, Scenario>> = {
  "kill-leader": { role: "leader", fault: kill },
  "freeze-leader": { role: "leader", fault: freeze, holdMs: FROZEN_MS },
  "kill-follower": { role: "follower", fault: kill },
  "freeze-follower": { role: "follower", fault: freeze, holdMs: FROZEN_MS },
  "kill-controller": { role: "controller", fault: kill },
  "freeze-controller": { role: "controller", fault: freeze, holdMs: FROZEN_MS },
  "stop-controller": { role: "controller", fault: shutDown },
  "stop-leader": { role: "leader", fault: shutDown },
};

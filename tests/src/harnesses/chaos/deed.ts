import type { Admin } from "@millrace/client-admin";
import type { MachineNetwork } from "../rig/network.js";
import type { Fault } from "../sim/cluster/faults.js";
import type { Machines } from "./machines.js";

/** One fault on its way. Machines count from 1. */
export interface Deed extends Fault<string> {
  readonly machines: Machines;
  readonly network: MachineNetwork;
  readonly admin: Admin;
  readonly say: (line: string) => void;
}

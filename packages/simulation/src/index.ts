/**
 * The simulated world: machines with disks, clocks and a network, in virtual time, from one seed.
 * @packageDocumentation
 */

export type { PowerLossModel } from "@millrace/runtime/internal";
export { Prng } from "@millrace/runtime/internal";
export {
  calmWeather,
  type DiskFaults,
  type FaultModel,
  type FaultOptions,
  type NetworkFaults,
  type NodeFaults,
  swarmFaults,
} from "./core/fault-options.js";
export { RealHandleError } from "./core/real-handles.js";
export { type MachineClock, SIMULATION_EPOCH_MS } from "./core/sim-clock.js";
export type {
  DiskOperation,
  DiskSnapshot,
  MutationKind,
  OperationKind,
  SimDisk,
} from "./disk/sim-disk.js";
export type { SimHttpOptions } from "./network/sim-http.js";
export type { MachineName, SimNetwork } from "./network/sim-network.js";
export type { LinkOptions } from "./network/topology.js";
export type { CrashOptions, SimNode, SimRuntimeOptions } from "./sim-node.js";
export { type ObjectStoreFaults, SimObjectStore } from "./sim-object-store.js";
export {
  createSimRuntime,
  Simulation,
  SimulationDeadlock,
  type SimulationOptions,
  SimulationTimeout,
} from "./simulation.js";

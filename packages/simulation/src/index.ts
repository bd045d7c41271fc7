/**
 * The simulated world: machines with disks, clocks and a network, in virtual time, from one seed.
 * @packageDocumentation
 */
export { MemoryFileSystem, type MemoryFileSystemOptions } from "@millrace/runtime/memory";
export {
  type CrashOptions,
  calmWeather,
  createSimRuntime,
  type DiskFaults,
  type DiskOperation,
  type DiskSnapshot,
  type FaultModel,
  type FaultOptions,
  type LinkOptions,
  type MachineClock,
  type MachineName,
  type MutationKind,
  type NetworkFaults,
  type NodeFaults,
  type OperationKind,
  type PowerLossModel,
  Prng,
  RealHandleError,
  SIMULATION_EPOCH_MS,
  type SimDisk,
  type SimNetwork,
  type SimNode,
  type SimRuntimeOptions,
  Simulation,
  SimulationDeadlock,
  type SimulationOptions,
  SimulationTimeout,
  swarmFaults,
} from "@millrace/runtime/sim";

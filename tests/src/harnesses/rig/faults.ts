// Faults of a broker's process. Those of its connections are in network.ts.

import type { ClusterProcesses } from "../../support/process/cluster-processes.js";

/** Begins at once, and returns the function that brings the broker back. */
export type ProcessFault = (cluster: ClusterProcesses, index: number) => () => Promise<void> | void;

const endWith =
  (signal: NodeJS.Signals): ProcessFault =>
  (cluster, index) => {
    const exited = cluster.broker(index).kill(signal);
    return () => exited.then(() => cluster.start(index));
  };

export const kill: ProcessFault = endWith("SIGKILL");
export const shutDown: ProcessFault = endWith("SIGTERM");

export const freeze: ProcessFault = (cluster, index) => {
  const { pid } = cluster.broker(index);
  process.kill(pid, "SIGSTOP");
  return () => void process.kill(pid, "SIGCONT");
};

// The seam itself: everything non-deterministic that Millrace uses, as one object that is passed
// in.

import type { AsyncContexts } from "./async-context.js";
import type { Clock } from "./clock.js";
import type { Compute, ServerCompute } from "./compute.js";
import type { Diagnostics } from "./diagnostics.js";
import type { FileSystem } from "./file-system.js";
import type { Logger } from "./logger.js";
import type { ListeningNetwork, Network } from "./network.js";
import type { OpenObjectStore } from "./object-store.js";
import type { Random } from "./random.js";
import type { StallMonitor } from "./timing/stall-monitor.js";

/** The runtime of a client. Node, browsers and the simulation all provide it. */
export interface ClientRuntime {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly compute: Compute;
  readonly logger: Logger;
  readonly diagnostics: Diagnostics;
  /** @internal Absent on a platform without `AsyncLocalStorage`. */
  readonly contexts?: AsyncContexts | undefined;
}

/**
 * The runtime of a broker: a client's, plus files and listening. Node and the simulation provide
 * it.
 */
export interface ServerRuntime extends ClientRuntime {
  readonly network: ListeningNetwork;
  readonly compute: ServerCompute;
  readonly fileSystem: FileSystem;
  /** Opens the object store of a URL. A runtime without it cannot make backups. */
  readonly openObjectStore?: OpenObjectStore | undefined;
  /** @internal Collects background work that keeps failing. A node adds it when it starts. */
  readonly stalls?: StallMonitor | undefined;
}

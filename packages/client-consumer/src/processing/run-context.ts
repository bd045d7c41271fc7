// The parts of a consumer that its run uses.

import type { ClientRuntime } from "@millrace/runtime";
import type { Supervisor } from "../attempts/supervisor.js";
import type { ConsumerConfig } from "../consumer-config.js";
import type { RecordFailure } from "../consumer-events.js";
import type { Expiry } from "../expiry.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { Delivery } from "../reading/delivery.js";
import type { GroupJournal } from "./group-journal.js";

export interface RunContext {
  readonly runtime: Pick<ClientRuntime, "clock" | "logger" | "random">;
  readonly supervisor: Supervisor;
  readonly delivery: Delivery;
  readonly journal: GroupJournal | undefined;
  readonly config: ConsumerConfig;
  readonly expiry?: Expiry | undefined;
  /** A handler threw, or took too long. */
  onFailed(failure: RecordFailure): void;
  /** The run rejects. */
  onRejected(): void;
  /** Goes back to what is not processed: the next loop or run begins there. */
  rewind(state: PartitionState): void;
}

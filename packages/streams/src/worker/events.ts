// The events of one process of an application.

import type { ConsumerEvents } from "@millrace/client-consumer";
import type { OperatorFailure } from "../task/failures.js";
import type { StreamsHealth } from "./health.js";

/** The events of an application by name, with what their listeners get. */
export interface StreamsEvents extends Pick<ConsumerEvents, "gap" | "topicDeleted"> {
  /** An operator threw. */
  readonly failed: OperatorFailure;
  /** The process could not read or commit for two seconds. */
  readonly stalled: StreamsHealth;
  /** The process reads and commits again, or has stopped. */
  readonly recovered: StreamsHealth;
}

// The entry that each commit writes beside the state. It ties the state to the input positions.

import type { StateStore } from "../state/store.js";
import { valueIn } from "../state/store.js";
import type { Watermark } from "./event-time.js";
import type { InputCheckpoint } from "./task-input.js";

/** No operator can have this name. */
export const CHECKPOINT_STORE = "#task";
export const CHECKPOINT_KEY = "checkpoint";

export interface Checkpoint {
  /** The number of the task's commits. */
  readonly sequence: number;
  readonly inputs: readonly (readonly [topic: string, input: InputCheckpoint])[];
  readonly times: readonly (readonly [store: string, eventTime: number])[];
  /** The last watermark that the task wrote to each `keyBy` topic. An earlier release keeps none. */
  readonly watermarks?: readonly (readonly [topic: string, watermark: Watermark])[];
}

export function readCheckpoint(store: StateStore): Checkpoint | undefined {
  const entry = store.get(CHECKPOINT_STORE, CHECKPOINT_KEY);
  return entry === undefined ? undefined : JSON.parse(valueIn(entry));
}

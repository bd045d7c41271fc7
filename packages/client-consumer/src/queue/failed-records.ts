// The record behind each `failed` event of a queue. The event lacks it, because programs log events whole.

import type { RecordFailure } from "../consumer-events.js";
import type { QueueRecord } from "./queue-record.js";

export const failedRecords: WeakMap<RecordFailure, QueueRecord> = new WeakMap();

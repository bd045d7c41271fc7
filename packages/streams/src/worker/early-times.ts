// Keeps a sender whose clock is ahead from making the records of all others late.
//
// A record's own timestamp that is ahead of the brokers' clock does not move the event time. The
// task reads that clock, processes every record that was stored by then, and moves the time there.

import { brokersNowMs, type ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import type { Task } from "../task/task.js";
import type { TaskInput } from "../task/task-input.js";
import type { EndWaits } from "./end-waits.js";

/** Returns the test for a timestamp ahead of the brokers' clock. It reads the clock only in doubt. */
export function earlyTest(client: ClusterClient): (timestamp: number) => boolean {
  let passedMs = 0;
  return (timestamp) => {
    // After a jump of this machine's clock, the brokers' time is unknown.
    if (timestamp > passedMs && client.brokerClock?.isStale !== true) {
      passedMs = brokersNowMs(client);
    }
    return timestamp > passedMs;
  };
}

export interface CatchUpOptions {
  readonly client: ClusterClient;
  readonly task: Task;
  readonly input: TaskInput;
  readonly waits: EndWaits;
  /** Bounds the rate of requests while every record is early. */
  readonly delayMs: number;
  readonly signal: AbortSignalLike;
}

/** Moves the event time of an input with an early record to the clock, behind the task's backlog. */
export async function catchUpWithClock(options: CatchUpOptions): Promise<void> {
  const { client, delayMs, input, signal, task, waits } = options;
  await client.runtime.clock.sleep(delayMs, signal);
  await client.brokerClock?.whenFresh(signal);
  const { earlyTime = 0 } = input;
  const time = Math.min(earlyTime, brokersNowMs(client));
  await waits.untilRead(task.inputs.filter(({ definition }) => definition.role !== "keyBy"));
  if (input.earlyTime === earlyTime) {
    input.earlyTime = undefined;
  }
  task.moveTime(input, time);
}

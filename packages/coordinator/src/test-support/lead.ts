// A shard with the leases of `leases.ts` on a model log, ready to serve.

import { createModelRuntime, ModelLog } from "@millrace/models/coordinator";
import type { MillraceError } from "@millrace/protocol";
import { type Coordinator, Shard } from "../index.js";
import { type LeaseCommand, type LeaseResponse, leaseMachine } from "./leases.js";

/** What became of a command so far. */
export interface Outcome {
  answer?: LeaseResponse;
  error?: string;
}

export const acquire = (holder: string, name = "a", waitMs = 0): LeaseCommand => ({
  kind: "acquire",
  name,
  holder,
  waitMs,
});

export const look = (name = "a"): LeaseCommand => ({ kind: "look", name });

export async function lead(log: ModelLog = new ModelLog(), maxWaiting = 100) {
  const runtime = createModelRuntime();
  const { clock } = runtime;
  const shard = new Shard({ runtime, log, maxBatchBytes: 1_000, maxWaiting });
  const leases = shard.host(leaseMachine);
  await shard.load();
  const settled = async (): Promise<void> => {
    clock.settle();
    for (let step = 0; step < 5; step++) {
      await Promise.resolve();
    }
  };
  const submit = (command: LeaseCommand): Outcome => outcomeOf(leases, command);
  return { clock, log, shard, leases, submit, settled };
}

export function outcomeOf(
  coordinator: Coordinator<unknown, LeaseCommand, LeaseResponse>,
  command: LeaseCommand,
): Outcome {
  const outcome: Outcome = {};
  coordinator.submit(command).then(
    (answer) => {
      outcome.answer = answer;
    },
    (error: MillraceError) => {
      outcome.error = error.code;
    },
  );
  return outcome;
}

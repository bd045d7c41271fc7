// A coordinator on a model log, ready to serve; its markers are kept, and arrive when the test says
// so.

import { Shard } from "@millrace/coordinator";
import { createModelRuntime, ModelLog, type ModelRuntime } from "@millrace/models/coordinator";
import type { MillraceError } from "@millrace/protocol";
import {
  type AnswerOf,
  type CommandKind,
  type CommandOf,
  type Marker,
  TransactionCoordinator,
  type TransactionsConfig,
} from "../index.js";

export const TOPIC_ID = "3f0a7c52-9d1e-4b68-8a35-c2e4f6071b9d";

export interface Outcome<T> {
  answer?: T;
  error?: string;
}

export interface LeadOptions {
  readonly log?: ModelLog;
  readonly runtime?: ModelRuntime;
  readonly config?: Partial<TransactionsConfig>;
}

export async function lead({
  config,
  log = new ModelLog(),
  runtime = createModelRuntime(),
}: LeadOptions = {}) {
  const shard = new Shard({ runtime, log, maxBatchBytes: 10_000 });
  const markers: (Marker & { readonly partition: number; readonly arrives: () => void })[] = [];
  const coordinator = new TransactionCoordinator({
    shard,
    ...runtime,
    config,
    writeMarker: ({ partition }, marker) =>
      new Promise((arrives) => void markers.push({ ...marker, partition, arrives })),
  });
  await shard.load();
  void coordinator.run();
  const settled = async (): Promise<void> => {
    for (let round = 0; round < 3; round++) {
      runtime.clock.settle();
      log.commit();
      for (let step = 0; step < 12; step++) {
        await Promise.resolve();
      }
    }
  };
  const ask = async <K extends CommandKind>(
    command: CommandOf<K>,
  ): Promise<Outcome<AnswerOf<K>>> => {
    const outcome: Outcome<AnswerOf<K>> = {};
    coordinator.submit(command).then(
      (answer) => {
        outcome.answer = answer;
      },
      (error: MillraceError) => {
        outcome.error = error.code;
      },
    );
    await settled();
    return outcome;
  };
  const advance = async (ms: number): Promise<void> => {
    runtime.clock.advance(ms);
    await settled();
  };
  return { advance, ask, coordinator, log, markers, runtime, settled };
}

export const partitions = (...numbers: readonly number[]) => [
  { topicId: TOPIC_ID, partitions: numbers },
];

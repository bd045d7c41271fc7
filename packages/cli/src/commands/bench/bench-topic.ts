// The topic a measurement uses: made for it and removed after it, or one that the user named and
// keeps.

import { randomUUID } from "node:crypto";
import type { Admin } from "@millrace/client-admin";
import type { CommandContext } from "../../context.js";
import { withAdmin } from "../../with-admin.js";
import type { BenchOptions } from "./bench-options.js";
import { type BenchTarget, withBenchTarget } from "./bench-target.js";

export interface BenchTopic {
  readonly name: string;
  readonly partitionCount: number;
  /** Bytes of all partitions' logs, batch headers included. */
  storedBytes(): Promise<number>;
  /** One past the last readable record, by partition. */
  endOffsets(): Promise<readonly number[]>;
  /** The first readable record, by partition. */
  startOffsets(): Promise<readonly number[]>;
}

/** The setting of one measurement: its options, broker and topic. */
export interface Stage<Options extends BenchOptions> {
  readonly context: CommandContext;
  readonly options: Options;
  readonly target: BenchTarget;
  readonly topic: BenchTopic;
}

function benchTopic(admin: Admin, name: string, partitionCount: number): BenchTopic {
  const describe = () => admin.describeTopic(name);
  return {
    name,
    partitionCount,
    storedBytes: async () =>
      (await describe()).partitions.reduce((sum, { sizeBytes }) => sum + Math.max(0, sizeBytes), 0),
    endOffsets: async () => (await describe()).partitions.map(({ highWatermark }) => highWatermark),
    startOffsets: async () => (await describe()).partitions.map((row) => row.logStartOffset),
  };
}

/** Runs `measure` on its broker and topic. A topic that was made here is removed, whatever happens. */
export function withStage<Options extends BenchOptions, Result>(
  context: CommandContext,
  options: Options,
  measure: (stage: Stage<Options>) => Promise<Result>,
): Promise<Result> {
  return withBenchTarget(context, options, (target) =>
    withAdmin(context, target, async (admin, client) => {
      const measureOn = (name: string, partitionCount: number): Promise<Result> =>
        measure({ context, options, target, topic: benchTopic(admin, name, partitionCount) });
      if (options.topic !== undefined) {
        const { partitions } = await client.metadata.topic(options.topic);
        return measureOn(options.topic, partitions.length);
      }
      const name = `bench-${randomUUID()}`;
      await admin.createTopic(name, { partitions: options.partitions });
      try {
        return await measureOn(name, options.partitions);
      } finally {
        await admin.deleteTopic(name);
      }
    }),
  );
}

// The definition with which a feature gets replicated state machines on an internal topic. Types
// only.

import type { Shard } from "@millrace/coordinator";
import type { LeaderEpoch, Schema } from "@millrace/protocol";

/** Picks a partition of the topic, given the number of its partitions. */
export type PartitionChoice = (count: number) => number;

/** A state machine on one partition, with its optional background work. */
export type HostedMachine = object & {
  /** Runs from the end of loading until `stop`. */
  run?(): Promise<void>;
  /** Called when the leadership ends, loading fails or the broker stops; possibly twice. */
  stop?(): void;
};

/** The machines that share a partition's log, by name. One batch can hold records of several. */
export type HostedMachines = Readonly<Record<string, HostedMachine>>;

/** The commands that any node can submit. Both schemas are a contract between releases. */
export interface ShardCommands<Machines, Request, Response> {
  readonly request: Schema<Request>;
  response(request: Request): Schema<Response>;
  partitionOf(request: Request, count: number): number;
  /** Runs on the partition's leader. */
  execute(machines: Machines, request: Request): Promise<Response>;
}

export interface ShardDefinition<Machines extends HostedMachines, Request, Response> {
  /** The topic's content, as a plural noun for logs and health reports. */
  readonly subject: string;
  /** The name of the compacted internal topic. It begins with two underscores. */
  readonly topic: string;
  /** The number of partitions. It can never change, because it determines where a key lives. */
  readonly partitions: number;
  /** Topic settings that replace the defaults of the host. */
  readonly config?: Readonly<Record<string, string>>;
  /** A new leader also applies superseded records. Default: only the newest record of each key. */
  readonly replaysAll?: boolean;
  /** Adds the machines to the shard of a partition that this node has begun to lead. */
  machines(shard: Shard, leaderEpoch: LeaderEpoch): Machines;
  /** The last step of loading. A rejection stops the machines. */
  onLoaded?(machines: Machines): Promise<void>;
  readonly commands: ShardCommands<Machines, Request, Response>;
}

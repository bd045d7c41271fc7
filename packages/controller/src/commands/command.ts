// The types that all command handlers share. A handler is pure: it looks at the image and a
// request, and returns the records that make it so together with the response, which is released
// when the records commit. Inputs outside the image come in the context: time, random ids, the
// node's defaults.

import type { TimerChange } from "@millrace/coordinator";
import type { BrokerRoom, NodeId, Offset, WireErrorName } from "@millrace/protocol";
import type { LogFields } from "@millrace/runtime";
import type { MetadataImage, PartitionImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import type { StartUpValues } from "../image/start-up-values.js";

/** The defaults and limits for values that a request leaves open. */
export interface TopicPolicy {
  /** `num.partitions` */
  readonly defaultPartitions: number;
  /** `default.replication.factor` */
  readonly defaultReplicationFactor: number;
  /** A replication factor above the number of brokers is lowered to it instead of refused. */
  readonly clampReplication: boolean;
  /** Bound of partitions in one topic. */
  readonly maxPartitionsPerTopic: number;
  /** Bound of partitions in all. */
  readonly maxPartitions: number;
  /**
   * Configuration of a topic where it sets nothing itself: the node's own defaults, by Kafka's
   * topic keys.
   */
  readonly topicDefaults: Readonly<Record<string, string>>;
  /** The node's report of its configuration. With it, the effective values replace the node's own. */
  readonly configuration?: StartUpValues | undefined;
  /** The node has `remote.storage.url`, so topics may be tiered. Default false. */
  readonly hasRemoteStorage?: boolean | undefined;
  /**
   * A broker that is silent for this long is fenced. `broker.session.timeout.ms`; default 2
   * seconds.
   */
  readonly brokerSessionTimeoutMs?: number | undefined;
  /**
   * Leaders move back to their preferred replicas by themselves. `auto.leader.rebalance.enable`;
   * default true.
   */
  readonly isLeaderRebalanceEnabled?: boolean | undefined;
}

/** A command by its name in the table, with its request. */
export interface MetadataCommand {
  readonly name: string;
  readonly request: unknown;
}

export interface CommandContext {
  readonly nowMs: number;
  /** The monotonic clock, in milliseconds: for timers. */
  readonly monotonicMs: number;
  /** Where the first record of this command will stand in the metadata log. */
  readonly offset: Offset;
  /** The node that decides. */
  readonly controllerId: NodeId;
  /** The id of its data directory. */
  readonly controllerDirectoryId: string;
  /** The offset of the newest metadata record that is not about a broker's state. */
  readonly lastChangeOffset: Offset;
  /** A fresh version 4 UUID with every call. */
  readonly randomUuid: () => string;
  readonly policy: TopicPolicy;
  /** @internal Default: nothing is in doubt. */
  readonly doubts?: Doubts | undefined;
}

/** The controller's knowledge of the network and the brokers, beyond the metadata. */
export interface Doubts {
  /** Whether one broker may fail to reach another, by its reports. */
  isLinkInDoubt(from: NodeId, to: NodeId): boolean;
  /** Whether the broker's disk has been slow or has failed, and has not passed its test yet. */
  isDiskInDoubt(nodeId: NodeId): boolean;
  /** Whether most voters have stopped responding, so that the controller itself may be cut off. */
  isControllerInDoubt(): boolean;
  /** Returns what the broker can hold; undefined if it has not said. */
  readonly roomOf?: (nodeId: NodeId) => BrokerRoom | undefined;
}

/** A line for the controller's log. */
export interface CommandWarning {
  readonly fields: LogFields;
  readonly message: string;
}

export type CommandOutcome<Response> =
  | {
      readonly ok: true;
      readonly records: readonly MetadataRecord[];
      readonly response: Response;
      /**
       * The records need not take effect together, and may be more than one batch can hold. Default
       * false.
       */
      readonly isDivisible?: boolean;
      readonly timers?: readonly TimerChange<MetadataCommand>[];
      readonly warnings?: readonly CommandWarning[];
      /** @internal The partitions whose last complete replica is back from a former data directory. */
      readonly regained?: ReadonlySet<PartitionImage>;
    }
  | { readonly ok: false; readonly error: WireErrorName; readonly message: string };

export type CommandHandler<Request, Response> = (
  image: MetadataImage,
  request: Request,
  context: CommandContext,
) => CommandOutcome<Response>;

export function refusal(
  error: WireErrorName,
  message: string,
): Extract<CommandOutcome<never>, { ok: false }> {
  return { ok: false, error, message };
}

/** One item of a request that holds many: its own success or failure. */
export interface ItemResult {
  readonly error: WireErrorName;
  /** null on success. */
  readonly message: string | null;
}

export const success: ItemResult = { error: "NONE", message: null };

export function failure(error: WireErrorName, message: string): ItemResult {
  return { error, message };
}

export const unknownBroker = (nodeId: NodeId): ReturnType<typeof refusal> =>
  refusal(
    "BROKER_ID_NOT_REGISTERED",
    `the cluster has no broker ${nodeId}; \`millrace brokers list\` shows their numbers`,
  );

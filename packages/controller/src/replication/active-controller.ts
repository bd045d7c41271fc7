// The state machine that decides the commands, on the node that leads the metadata log, for as long
// as it leads. It begins with the committed image, once that holds everything that earlier leaders
// left.

import { type Coordinator, Shard, type ShardRuntime } from "@millrace/coordinator";
import type { Voter } from "@millrace/raft";
import type { Doubts, MetadataCommand, TopicPolicy } from "../commands/command.js";
import { type FormerController, metadataMachine } from "../commands/metadata-machine.js";
import { METADATA_BATCH_BYTES_MAX } from "../log/metadata-log.js";
import type { MetadataStore } from "../log/metadata-store.js";
import type { LeaderMetadataLog } from "../quorum/leader-metadata-log.js";

/** Commands without a response; further ones are refused. */
const COMMANDS_MAX = 1000;

export interface ActiveControllerOptions {
  readonly runtime: ShardRuntime;
  readonly store: MetadataStore;
  readonly log: LeaderMetadataLog;
  readonly self: Voter;
  readonly policy: TopicPolicy;
  /** The controller before this one, and how long it has been silent. */
  readonly formerController: FormerController;
  readonly doubts: Doubts | undefined;
}

export class ActiveController {
  readonly #shard: Shard;
  readonly #machine: Coordinator<unknown, MetadataCommand, unknown>;

  private constructor(shard: Shard, machine: Coordinator<unknown, MetadataCommand, unknown>) {
    this.#shard = shard;
    this.#machine = machine;
  }

  /** To be called when all that the log holds is committed, and in the image. */
  static async begin(options: ActiveControllerOptions): Promise<ActiveController> {
    const { runtime, store, log, self, policy, formerController, doubts } = options;
    const { nodeId: controllerId, directoryId } = self;
    const shard = new Shard({
      runtime,
      log,
      maxBatchBytes: METADATA_BATCH_BYTES_MAX,
      maxWaiting: COMMANDS_MAX,
    });
    const machine = shard.host(
      metadataMachine({
        committed: store.view.image,
        policy,
        controllerId,
        controllerDirectoryId: directoryId,
        formerController,
        doubts,
        logger: runtime.logger,
      }),
    );
    await shard.load(log.endOffset);
    return new ActiveController(shard, machine);
  }

  /** Decides a command, and resolves with its response once its records are committed. */
  submit(name: string, request: unknown): Promise<unknown> {
    return this.#machine.submit({ name, request });
  }

  /** Resolves when the commands already submitted have their responses. */
  close(): Promise<void> {
    return this.#shard.close();
  }
}

// Decides whether this broker still leads a partition, before it names that partition's end. Its own
// metadata cannot tell, because a broker with a bad disk or a bad link learns late of its successor.
//
// The leader first asks the other replicas for their leader epochs. A successor commits a record only
// with `min.insync.replicas` replicas that know its epoch. So the leader is confirmed if no replica
// knows a newer epoch, and too few are silent to have committed anything. That takes one round, and
// with all replicas it needs no controller. Otherwise the controller decides.

import type { ClusterMetadata, MetadataImage, PartitionImage } from "@millrace/controller";
import { minInsyncReplicas } from "@millrace/controller";
import type { LeaderEpoch, NodeId, TopicId } from "@millrace/protocol";
import type { FreshMetadata } from "../nodes/fresh-metadata.js";
import { partitionKey } from "../util/partition-map.js";
import type { OwnFitness } from "./own-fitness.js";
import type { EpochReport, PeerEpochs } from "./peer-epochs.js";

/**
 * - `confirmed`: no other broker had committed a record when the check began.
 * - `replaced`: the cluster is known to go on without this leader.
 * - `unconfirmed`: the other brokers are dead, or cut off from this one.
 */
export type LeaderStanding = "confirmed" | "replaced" | "unconfirmed";

interface PartitionName {
  readonly topicId: TopicId;
  readonly partition: number;
}

/** Returns the standing of a leadership. One that began during the check is not confirmed. */
export type LeaderStandings = (
  led: PartitionName & { readonly leaderEpoch: LeaderEpoch },
) => LeaderStanding;

export interface LeaderCheckOptions {
  readonly controller: Pick<ClusterMetadata, "image" | "nodeId">;
  readonly fitness: Pick<OwnFitness, "isLeftBehind" | "links">;
  readonly freshMetadata: FreshMetadata;
  readonly peers: PeerEpochs;
  readonly registration: { readonly isControllerSilent: boolean };
}

type Reports = ReadonlyMap<NodeId, EpochReport>;

const stateIn = (image: MetadataImage, name: PartitionName): PartitionImage | undefined =>
  image.topicsById.get(name.topicId)?.partitions[name.partition];

export class LeaderCheck {
  readonly #options: LeaderCheckOptions;

  constructor(options: LeaderCheckOptions) {
    this.#options = options;
  }

  /** Checks those of the partitions that this broker leads. Read their ends afterwards. Never rejects. */
  async confirm(names: readonly PartitionName[]): Promise<LeaderStandings> {
    const { controller, freshMetadata, registration } = this.#options;
    const shared = [...new Set(names.map((name) => stateIn(controller.image, name)))].flatMap(
      (state) => (state?.leader === controller.nodeId && state.replicas.length > 1 ? [state] : []),
    );
    const reports = await this.#askReplicas(shared);
    const isMetadataCurrent =
      !this.#areConfirmed(shared, reports) &&
      !registration.isControllerSilent &&
      (await freshMetadata.confirm());
    const checked = new Map(shared.map((state) => [partitionKey(state), state]));
    return (led) => {
      const state = stateIn(controller.image, led);
      if (state?.leaderEpoch !== led.leaderEpoch) {
        return "replaced";
      }
      if (isMetadataCurrent || state.replicas.length === 1) {
        return "confirmed";
      }
      const before = checked.get(partitionKey(led));
      const standing =
        before?.leaderEpoch === led.leaderEpoch ? this.#judge(before, reports) : "unconfirmed";
      const hasHeir = state.isr.length + state.eligibleLeaderReplicas.length > 1;
      return standing === "unconfirmed" && hasHeir && this.#options.fitness.isLeftBehind
        ? "replaced"
        : standing;
    };
  }

  /** Resolves as soon as the responses suffice, so one slow replica delays no reader. */
  #askReplicas(states: readonly PartitionImage[]): Promise<Reports> {
    const { controller, fitness, peers } = this.#options;
    const topicIds = new Set(states.map(({ topicId }) => topicId));
    const isAsked = (nodeId: NodeId): boolean =>
      nodeId !== controller.nodeId &&
      controller.image.brokers.get(nodeId)?.isFenced === false &&
      !fitness.links.isAbsent(nodeId);
    const open = new Set(states.flatMap(({ replicas }) => replicas).filter(isAsked));
    const reports = new Map<NodeId, EpochReport>();
    return new Promise((resolve) => {
      const resolveIfDone = (): void => {
        if (open.size === 0 || this.#areConfirmed(states, reports)) {
          resolve(new Map(reports));
        }
      };
      for (const nodeId of open) {
        void peers.ask(nodeId, topicIds).then((report) => {
          open.delete(nodeId);
          if (report !== undefined) {
            reports.set(nodeId, report);
          }
          resolveIfDone();
        });
      }
      resolveIfDone();
    });
  }

  #areConfirmed(states: readonly PartitionImage[], reports: Reports): boolean {
    return states.every((state) => this.#judge(state, reports) === "confirmed");
  }

  #judge(state: PartitionImage, reports: Reports): LeaderStanding {
    const { image, nodeId: ownId } = this.#options.controller;
    let silentCount = 0;
    let hasCurrentWitness = false;
    for (const nodeId of state.replicas.filter((replica) => replica !== ownId)) {
      const report = reports.get(nodeId);
      const epoch = report?.epochs.get(state.topicId)?.[state.partition];
      if (epoch === undefined) {
        silentCount += 1;
      } else if (epoch > state.leaderEpoch) {
        return "replaced";
      } else {
        hasCurrentWitness ||= report?.isCurrent === true;
      }
    }
    // A replica that is cut off together with this broker would miss new replicas, or a lower minimum.
    const areTooFewSilent = hasCurrentWitness && silentCount < minInsyncReplicas(image, state);
    return silentCount === 0 || areTooFewSilent ? "confirmed" : "unconfirmed";
  }
}

// The requests that a mirror sends to its own cluster.

import type { AlterMirrorRequest, Mirror } from "@millrace/controller/internal";
import type { ResponseOf } from "@millrace/protocol";
import { ClusterRequests } from "../cluster-requests.js";

export type MirrorProgress = ResponseOf<"mirrorProgress">["mirrors"][number];
export type PartitionProgress = MirrorProgress["partitions"][number];

export class OwnCluster extends ClusterRequests {
  /** Returns the reports of all brokers that respond. The others' partitions are missing. */
  async progress(): Promise<MirrorProgress[]> {
    const answers = await Promise.allSettled(
      this.liveBrokers.map((nodeId) => this.request(nodeId, "mirrorProgress", {})),
    );
    return answers.flatMap((each) => (each.status === "fulfilled" ? each.value.body.mirrors : []));
  }

  /**
   * Stores a changed mirror with its topics, and returns it with its new revision.
   * @throws MillraceError `INVALID_UPDATE_VERSION` if the stored mirror has another revision
   */
  async store(
    mirror: Mirror,
    changes: Partial<Omit<AlterMirrorRequest, "name" | "revision">> = {},
  ): Promise<Mirror> {
    const { name, revision } = mirror;
    const request = { name, revision, mirror, topics: [], newTopic: null, ...changes };
    return { ...mirror, revision: await this.broker.controller.submit("alterMirror", request) };
  }
}

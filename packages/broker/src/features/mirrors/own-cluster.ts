// The requests that a mirror sends to its own cluster.

import { type AlterMirrorRequest, type Mirror, mirrorsOf } from "@millrace/controller";
import type { ResponseOf } from "@millrace/protocol";
import { ClusterRequests } from "../cluster-requests.js";
import { assertTransition, entryOf } from "./phases.js";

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
    const { image } = this.broker.controller;
    // Metadata with another revision has other phases than those that the caller saw.
    if ((mirrorsOf(image).get(name)?.revision ?? -1) === revision) {
      for (const { entry, topicId } of request.topics) {
        assertTransition(topicId, entryOf(image, topicId).phase, entry.phase);
      }
    }
    return { ...mirror, revision: await this.broker.controller.submit("alterMirror", request) };
  }
}

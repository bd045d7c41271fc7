// The hashes, the budget and the counts of record ids, which a broker's partitions share.

import type { ClusterMetadata } from "@millrace/controller";
import { MillraceError, nameKinds, requestName } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { hashAsKind, type NameHash } from "@millrace/storage";
import type { NodeRequests } from "../../nodes/node-requests.js";
import type { UndeliveredRecords } from "../undelivered-records.js";
import { UntoldDrops } from "./untold-drops.js";

export type IdsRuntime = Pick<ServerRuntime, "clock" | "compute" | "logger" | "random" | "stalls">;

const storing = { operation: "storing record ids" };

export class BrokerIds {
  readonly runtime: IdsRuntime;
  readonly controller: ClusterMetadata;
  readonly idsMax: number;
  readonly nameHash: NameHash;
  readonly undelivered: UndeliveredRecords;
  readonly untold: UntoldDrops;
  /** The broker sets it before it serves requests. */
  nodes: Pick<NodeRequests, "request"> | undefined;
  /** The windows of the partitions that this broker leads. */
  readonly windows = new Set<{ readonly sizeBytes: number; expire(): void }>();
  /** The ids in all windows. */
  idCount = 0;
  /** The records that were dropped as duplicates since the start. */
  duplicateCount = 0;

  constructor(
    runtime: IdsRuntime,
    controller: ClusterMetadata,
    { idsMax, nameHash, undelivered }: Pick<BrokerIds, "idsMax" | "nameHash" | "undelivered">,
  ) {
    this.runtime = runtime;
    this.controller = controller;
    this.idsMax = idsMax;
    this.nameHash = nameHash;
    this.undelivered = undelivered;
    this.untold = new UntoldDrops(runtime);
  }

  hash(id: Uint8Array): number {
    return this.nameHash.of(id, nameKinds.id);
  }

  /**
   * Returns the hash of the HTTP requests that a record may repeat: of those with its digest, or
   * without one of all that have its id as their key. So a constant key makes no request read the others.
   */
  requestHash(id: Uint8Array, idHash: number, digest: string | undefined): number {
    return digest === undefined
      ? hashAsKind(idHash, nameKinds.requestKey)
      : this.nameHash.of(requestName(id, digest), nameKinds.request);
  }

  /** @throws MillraceError `TOO_MANY_RECORD_IDS` */
  demandRoom(count: number): void {
    if (count > 0 && this.idCount + count > this.idsMax) {
      const message = `broker ${this.controller.nodeId} remembers ${this.idCount} record ids, and ${count} more exceed deduplication.ids.max=${this.idsMax}: raise it, or shorten deduplication.window.ms of the topics`;
      const error = new MillraceError("TOO_MANY_RECORD_IDS", message);
      this.runtime.stalls?.retrying(storing, error);
      throw error;
    }
  }

  expire(): void {
    this.untold.expire();
    for (const window of this.windows) {
      window.expire();
    }
  }
}

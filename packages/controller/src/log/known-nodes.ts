// The cluster's nodes according to this node's metadata log, committed or not. Voters count once
// they are in the log, and without an address no node could be asked what is committed.

import type { NodeId, Offset } from "@millrace/protocol";
import type { Voter, VotersEntry } from "@millrace/raft";
import type { MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord, MetadataRecordBody } from "../image/metadata-record.js";

export type Registration = MetadataRecordBody<"registerBroker">;

export class KnownNodes {
  readonly #self: Voter;
  readonly #registrations = new Map<NodeId, Registration>();
  readonly #others = new Set<NodeId>();
  readonly #storedOffsets = new Map<string, Offset>();
  #entries: readonly VotersEntry[];

  /** @param isFounder the node is the only voter as long as no record names any */
  constructor(self: Voter, isFounder: boolean) {
    this.#self = self;
    this.#entries = isFounder ? [{ offset: -1, voters: [self] }] : [];
  }

  /** As the consensus core wants them. */
  get votersEntries(): readonly VotersEntry[] {
    return this.#entries;
  }

  get voters(): readonly Voter[] {
    return this.#entries.at(-1)?.voters ?? [];
  }

  get isVoter(): boolean {
    const { nodeId, directoryId } = this.#self;
    return this.voters.some(
      (voter) => voter.nodeId === nodeId && voter.directoryId === directoryId,
    );
  }

  /** Each node's newest one. */
  get registrations(): ReadonlyMap<NodeId, Registration> {
    return this.#registrations;
  }

  /** By directory id: how far that disk had the metadata log at its last stored heartbeat. */
  get storedOffsets(): ReadonlyMap<string, Offset> {
    return this.#storedOffsets;
  }

  /**
   * Other brokers of the cluster: not those that were removed, or that an operator gave up by
   * `cluster recover`.
   */
  get others(): ReadonlySet<NodeId> {
    return this.#others;
  }

  /** The log begins at `startOffset`, or is committed, and the image holds the earlier state. */
  begin({ brokers, voters }: MetadataImage, startOffset: Offset): void {
    if (voters.length > 0) {
      this.#entries = [{ offset: startOffset - 1, voters }];
    }
    this.#others.clear();
    for (const broker of brokers.values()) {
      this.#register(broker);
    }
  }

  /** A batch that came into the log. */
  note(records: readonly MetadataRecord[], offset: Offset): void {
    // Only `cluster recover` writes both into one batch.
    if (["newLeader", "voters"].every((wanted) => records.some(({ kind }) => kind === wanted))) {
      this.#others.clear();
    }
    for (const { kind, body } of records) {
      if (kind === "voters") {
        this.#entries = [...this.#entries, { offset, voters: body.voters }];
      } else if (kind === "registerBroker") {
        this.#register(body);
      } else if (kind === "brokerRegistrationChange") {
        this.#noteStored(body);
      } else if (kind === "unregisterBroker") {
        this.#others.delete(body.nodeId);
      }
    }
  }

  /** Everything from `offset` on left the log. */
  forgetFrom(offset: Offset): void {
    this.#entries = this.#entries.filter((entry) => entry.offset < offset);
  }

  /** Everything before `offset` is committed: what was replaced there is history. */
  committedTo(offset: Offset): void {
    const current = this.#entries.findLastIndex((entry) => entry.offset < offset);
    this.#entries = this.#entries.slice(Math.max(0, current));
  }

  #noteStored({
    heardMetadataOffset,
    nodeId,
  }: Pick<Registration, "heardMetadataOffset" | "nodeId">): void {
    const directoryId = this.#registrations.get(nodeId)?.directoryId;
    if (directoryId !== undefined) {
      this.#storedOffsets.set(directoryId, heardMetadataOffset);
    }
  }

  #register(broker: Registration): void {
    this.#registrations.set(broker.nodeId, broker);
    this.#noteStored(broker);
    if (broker.nodeId !== this.#self.nodeId) {
      this.#others.add(broker.nodeId);
    }
  }
}

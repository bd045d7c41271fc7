// Changes the voters of the metadata log, and the kinds of records that it may hold.

import type { Voter } from "@millrace/raft";
import type { MetadataImage } from "../../image/metadata-image.js";
import {
  commonVersion,
  hasVoters,
  metadataVersion,
  olderBrokers,
  versionRecords,
} from "../../image/metadata-version.js";
import { type CommandOutcome, refusal } from "../command.js";

export interface AlterVotersRequest {
  /**
   * All of them. Whether the step from the former ones is safe is for the consensus to say, before
   * this is submitted.
   */
  readonly voters: readonly Voter[];
}

export function alterVoters(
  image: MetadataImage,
  { voters }: AlterVotersRequest,
): CommandOutcome<null> {
  if (!hasVoters(image)) {
    return refusal(
      "INVALID_REQUEST",
      "a single broker has no voters to change: let more brokers join",
    );
  }
  const unregistered = voters.find(
    ({ nodeId, directoryId }) => image.brokers.get(nodeId)?.directoryId !== directoryId,
  );
  if (
    unregistered !== undefined &&
    !image.voters.some(({ nodeId }) => nodeId === unregistered.nodeId)
  ) {
    return refusal("BROKER_ID_NOT_REGISTERED", `the cluster has no broker ${unregistered.nodeId}`);
  }
  return { ok: true, records: [{ kind: "voters", body: { voters } }], response: null };
}

export interface UpgradeMetadataRequest {
  /** Nothing is changed. */
  readonly validateOnly: boolean;
}

export interface UpgradeMetadataResponse {
  readonly from: number;
  readonly to: number;
  /** Brokers that keep the cluster from the newest version. */
  readonly olderBrokers: readonly number[];
}

/** Goes on to the newest version that all brokers understand. There is no way back. */
export function upgradeMetadata(
  image: MetadataImage,
  { validateOnly }: UpgradeMetadataRequest,
): CommandOutcome<UpgradeMetadataResponse> {
  const from = metadataVersion(image);
  const to = Math.max(from, commonVersion(image.brokers.values()));
  return {
    ok: true,
    records: validateOnly ? [] : versionRecords(image, to),
    response: { from, to, olderBrokers: olderBrokers(image) },
  };
}

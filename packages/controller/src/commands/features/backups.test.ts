import { describe, expect, it } from "vitest";
import { copyOf, roundsOf } from "../../backups/backup-entries.js";
import { applyRecord } from "../../image/apply.js";
import { emptyImage } from "../../image/metadata-image.js";
import { decodeMetadataRecord } from "../../image/metadata-record.js";
import { exportMetadata } from "../../restore-metadata.js";
import type { CommandOutcome } from "../command.js";
import { claimSnapshot, commitCopy, endBackup } from "./backups.js";

const id = { topicId: "0194f3a2-5c1e-7b3a-9d42-0123456789ab", partition: 0 };

function setUp() {
  const image = emptyImage();
  const body = {
    ...id,
    ...{ leader: 0, leaderEpoch: 5, partitionEpoch: 0, replicas: [0], isr: [0] },
    ...{
      eligibleLeaderReplicas: [],
      addingReplicas: [],
      removingReplicas: [],
      replicasWithLog: [],
    },
  };
  applyRecord(image, {
    kind: "topic",
    body: { name: "t", topicId: id.topicId, isInternal: false },
  });
  applyRecord(image, { kind: "partition", body });
  const run = (outcome: CommandOutcome<unknown>): string => {
    for (const record of outcome.ok ? outcome.records : []) {
      applyRecord(image, record);
    }
    return outcome.ok ? "NONE" : outcome.error;
  };
  const commit = (leaderEpoch: number, number: number): string => {
    const sizes = { startOffset: 0, endOffset: 0, sizeBytes: 0, objectCount: 0 };
    const copy = { ...sizes, generation: "g", commit: number, lastEpoch: -1, manifest: null };
    return run(commitCopy(image, { ...id, leaderEpoch, copy }));
  };
  return { image, run, commit };
}

describe("the commits of backups", () => {
  it("refuse a former leader, and a commit that timed out and happened (redpanda#12438)", () => {
    const { commit } = setUp();
    expect(commit(4, 1)).toBe("FENCED_LEADER_EPOCH");
    expect(commit(5, 1)).toBe("NONE");
    expect([commit(5, 1), commit(5, 3)]).toEqual(Array(2).fill("INVALID_UPDATE_VERSION"));
  });

  it("refuse the snapshot and the outcome of an overtaken round", () => {
    const { image, run } = setUp();
    expect(run(claimSnapshot(image, { number: 1, previous: 0 }))).toBe("NONE");
    expect(run(claimSnapshot(image, { number: 2, previous: 0 }))).toBe("INVALID_UPDATE_VERSION");
    run(endBackup(image, { claimed: 1, served: 0, startedMs: 20, problem: null }));
    run(endBackup(image, { claimed: 0, served: 0, startedMs: 10, problem: "late" }));
    expect(roundsOf(image)).toMatchObject({ completeMs: 20, problem: null });
  });

  it("forget a deleted topic's copies", () => {
    const { commit, image, run } = setUp();
    commit(5, 1);
    applyRecord(image, { kind: "removeTopic", body: { topicId: id.topicId } });
    run(endBackup(image, { claimed: 0, served: 0, startedMs: 1, problem: null }));
    expect(copyOf(image, id)).toBeUndefined();
  });
});

it("keeps tokens and the backups' own entries out of a snapshot", () => {
  const { commit, image } = setUp();
  commit(5, 1);
  for (const resourceName of ["token:1", "security"]) {
    const body = { resourceType: "cluster", resourceName, key: "k", value: "v" } as const;
    applyRecord(image, { kind: "config", body });
  }
  const records = exportMetadata(image).map(decodeMetadataRecord);
  const configs = records.filter(({ kind }) => kind === "config");
  expect(configs).toMatchObject([{ body: { resourceName: "security" } }]);
});

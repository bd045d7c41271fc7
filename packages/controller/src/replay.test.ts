import { decodeCbor, encodeCbor, MillraceError, RecordBatchBuilder } from "@millrace/protocol";
import { nodeCompute } from "@millrace/runtime/node";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { CommandContext } from "./commands/command.js";
import { commands } from "./commands/index.js";
import { applyRecord } from "./image/apply.js";
import { freezeImage, imageRecords } from "./image/image-records.js";
import { emptyImage } from "./image/metadata-image.js";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
} from "./image/metadata-record.js";
import { MetadataView } from "./image/metadata-view.js";

const names = ["a", "b.c", "b_c", "d"] as const;
const name = fc.constantFrom(...names);
const command = fc.oneof(
  fc.record({
    command: fc.constant("createTopics" as const),
    request: fc.record({
      topics: fc.array(
        fc.record({
          name,
          partitions: fc.integer({ min: -1, max: 4 }),
          replicationFactor: fc.constantFrom(1, 2, -1),
          config: fc.constantFrom<Record<string, string>>({}, { "retention.ms": "5" }),
        }),
        { maxLength: 3 },
      ),
      validateOnly: fc.boolean(),
    }),
  }),
  fc.record({
    command: fc.constant("deleteTopics" as const),
    request: fc.record({ names: fc.array(name, { maxLength: 2 }), topicIds: fc.constant([]) }),
  }),
  fc.record({
    command: fc.constant("createPartitions" as const),
    request: fc.record({
      topics: fc.array(fc.record({ name, totalCount: fc.integer({ min: 1, max: 8 }) }), {
        maxLength: 2,
      }),
      validateOnly: fc.constant(false),
    }),
  }),
  fc.record({
    command: fc.constant("alterConfigs" as const),
    request: fc.record({
      resources: fc.array(
        fc.record({
          type: fc.constant("topic" as const),
          name,
          operations: fc.constantFrom(
            [{ operation: "set" as const, key: "retention.bytes", value: "9" }],
            [{ operation: "delete" as const, key: "retention.ms", value: null }],
          ),
        }),
        { maxLength: 2 },
      ),
      validateOnly: fc.constant(false),
    }),
  }),
  fc.constant({ command: "allocateProducerIds" as const, request: { nodeId: 0 } }),
  fc.record({
    command: fc.constant("registerBroker" as const),
    request: fc.integer({ min: 0, max: 2 }).map((nodeId) => ({
      nodeId,
      incarnationId: "00000000-0000-4000-8000-000000000001",
      directoryId: `00000000-0000-4000-8000-00000000000${nodeId}`,
      url: "ws://127.0.0.1:9092",
      rack: null,
      softwareVersion: "1.0.0",
    })),
  }),
);

const partitionChange = {
  partition: 0,
  leader: -1,
  leaderEpoch: 1,
  partitionEpoch: 1,
  isr: [],
  eligibleLeaderReplicas: [1, 2],
  addingReplicas: [],
  removingReplicas: [],
  replicas: null,
  replicasWithLog: null,
} as const;

const broker = {
  nodeId: 0,
  incarnationId: "00000000-0000-4000-8000-000000000001",
  directoryId: "00000000-0000-4000-8000-000000000000",
  brokerEpoch: 3,
  url: null,
  rack: null,
  softwareVersion: "1.0.0",
  nodeUrl: null,
  takesPlain: false,
  listeners: [],
  maxMetadataVersion: 2,
  isFenced: false,
  isShuttingDown: false,
  isDraining: false,
  isDiskFull: false,
  heardBrokerEpoch: 3,
  heardMetadataOffset: 4,
} as const;

function context(): CommandContext {
  let count = 0;
  return {
    nowMs: 1,
    monotonicMs: 0,
    offset: 0,
    controllerId: 0,
    controllerDirectoryId: "00000000-0000-4000-8000-000000000000",
    lastChangeOffset: 0,
    randomUuid: () => {
      count += 1;
      return `00000000-0000-4000-8000-${count.toString(16).padStart(12, "0")}`;
    },
    policy: {
      defaultPartitions: 2,
      defaultReplicationFactor: 1,
      clampReplication: true,
      maxPartitionsPerTopic: 100,
      maxPartitions: 1000,
      topicDefaults: {},
    },
  };
}

const first = {
  command: "registerBroker" as const,
  request: {
    nodeId: 0,
    incarnationId: "00000000-0000-4000-8000-000000000001",
    directoryId: "00000000-0000-4000-8000-000000000000",
    url: null,
    rack: null,
    softwareVersion: "1.0.0",
  },
};

function batchOf(records: readonly MetadataRecord[]): Uint8Array {
  const builder = new RecordBatchBuilder();
  for (const record of records) {
    builder.append({ key: null, value: encodeMetadataRecord(record), timestamp: 1 });
  }
  return builder.build({ compute: nodeCompute });
}

describe("the metadata log", () => {
  it("replayed from its bytes gives the image that the commands made", async () => {
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 25 }), (list) => {
        const live = emptyImage();
        const given = context();
        const log: Uint8Array[] = [];
        for (const { command: commandName, request } of [first, ...list]) {
          const handler = commands[commandName] as (...all: unknown[]) => {
            ok: boolean;
            records?: MetadataRecord[];
          };
          const { records = [] } = handler(live, request, given);
          for (const record of records) {
            applyRecord(live, record);
          }
          if (records.length > 0) {
            log.push(batchOf(records));
          }
        }
        const view = new MetadataView();
        view.follow(new Uint8Array(Buffer.concat(log)), nodeCompute);
        expect(view.image).toEqual(live);
      }),
      { numRuns: 200 },
    );
  });

  it("written as a snapshot gives the image of that moment, whatever happens while it is written", async () => {
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 25 }), fc.nat(25), (list, at) => {
        const image = emptyImage();
        const given = context();
        let frozen = freezeImage(image);
        let expected = structuredClone(image);
        for (const [index, { command: commandName, request }] of [first, ...list].entries()) {
          if (index === at) {
            frozen = freezeImage(image);
            expected = structuredClone(image);
          }
          const handler = commands[commandName] as (...all: unknown[]) => {
            records?: MetadataRecord[];
          };
          for (const record of handler(image, request, given).records ?? []) {
            applyRecord(image, record);
          }
        }
        const removed = names.map((topic, index) => ({
          name: topic,
          topicId: `00000000-0000-4000-8001-00000000000${index}`,
          isInternal: false,
        }));
        const restored = emptyImage();
        for (const record of imageRecords(frozen, removed)) {
          applyRecord(restored, decodeMetadataRecord(encodeMetadataRecord(record)));
        }
        expect(restored).toEqual(expected);
      }),
      { numRuns: 200 },
    );
  });

  it("names every topic both by id and by name, and counts all partitions", async () => {
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 25 }), (list) => {
        const image = emptyImage();
        const given = context();
        for (const { command: commandName, request } of [first, ...list]) {
          const handler = commands[commandName] as (...all: unknown[]) => {
            records?: MetadataRecord[];
          };
          for (const record of handler(image, request, given).records ?? []) {
            applyRecord(image, record);
          }
        }
        const byId = [...image.topicsById.values()];
        expect(byId).toEqual([...image.topicsByName.values()]);
        expect(image.topicNamesByMetricName.size).toBe(byId.length);
        const total = byId.reduce((sum, topic) => sum + topic.partitions.length, 0);
        expect(image.partitionCount).toBe(total);
      }),
      { numRuns: 100 },
    );
  });

  it("refuses a batch whose CRC does not fit", () => {
    const batch = batchOf([{ kind: "featureLevel", body: { name: "metadata.version", level: 1 } }]);
    batch[batch.length - 1] = (batch.at(-1) ?? 0) ^ 1;
    expect(() => new MetadataView().follow(batch, nodeCompute)).toThrow("damaged at offset 0");
  });

  it("refuses a record of a kind or version it does not know", () => {
    for (const item of [
      [999, 0, {}],
      [2, 1, {}],
    ]) {
      const bytes = encodeCbor(item);
      expect(() => decodeMetadataRecord(bytes)).toThrow(/UNSUPPORTED_VERSION|CORRUPT_MESSAGE/);
    }
  });

  it("reads past fields that a later release added to a record", () => {
    const known: MetadataRecord = {
      kind: "removeTopic",
      body: { topicId: "00000000-0000-4000-8000-000000000001" },
    };
    const [type, version, body] = decodeCbor(encodeMetadataRecord(known)) as [
      number,
      number,
      object,
    ];
    const later = encodeCbor([type, version, { ...body, directories: ["x"] }, "and more"]);
    expect(decodeMetadataRecord(later)).toEqual(known);
  });

  it("refuses metadata of a version that it does not know", () => {
    const body = { name: "metadata.version", level: 1_000 };
    expect(() => applyRecord(emptyImage(), { kind: "featureLevel", body })).toThrow("version 1000");
  });

  it("refuses records that contradict the image", () => {
    const topicId = "00000000-0000-4000-8000-000000000001";
    const contradictions: MetadataRecord[] = [
      { kind: "removeTopic", body: { topicId } },
      { kind: "producerIds", body: { nodeId: 0, nextProducerId: 0, firstProducerId: null } },
      {
        kind: "partitionChange",
        body: { ...partitionChange, topicId },
      },
    ];
    for (const record of contradictions) {
      expect(() => applyRecord(emptyImage(), record)).toThrow(MillraceError);
    }
  });

  it("refuses a record without a value", () => {
    const builder = new RecordBatchBuilder();
    builder.append({ key: null, value: null, timestamp: 0 });
    const batch = builder.build({ compute: nodeCompute });
    expect(() => new MetadataView().follow(batch, nodeCompute)).toThrow(MillraceError);
  });

  it("reads back every kind of record as it was written", () => {
    const topicId = "00000000-0000-4000-8000-000000000001";
    const records: MetadataRecord[] = [
      { kind: "registerBroker", body: { ...broker, brokerEpoch: 2 ** 40, rack: "r", hostId: "a" } },
      {
        kind: "registerBroker",
        body: { ...broker, nodeUrl: "ws://a:1", isDraining: true, hostId: null },
      },
      { kind: "unregisterBroker", body: { nodeId: 3, brokerEpoch: 7 } },
      {
        kind: "brokerRegistrationChange",
        body: {
          nodeId: 3,
          brokerEpoch: 7,
          isFenced: true,
          isShuttingDown: true,
          isDraining: false,
          isDiskFull: true,
          heardBrokerEpoch: 6,
          heardMetadataOffset: 9,
        },
      },
      { kind: "topic", body: { name: "t", topicId, isInternal: true } },
      { kind: "removeTopic", body: { topicId } },
      {
        kind: "config",
        body: { resourceType: "topic", resourceName: "t", key: "k", value: null },
      },
      { kind: "featureLevel", body: { name: "f", level: 3 } },
      {
        kind: "producerIds",
        body: { nodeId: -1, nextProducerId: 2 ** 45, firstProducerId: 2 ** 44 },
      },
      {
        kind: "partition",
        body: {
          topicId,
          partition: 3,
          replicas: [1, 2],
          isr: [2],
          leader: 2,
          leaderEpoch: 4,
          partitionEpoch: 5,
          eligibleLeaderReplicas: [1],
          addingReplicas: [],
          removingReplicas: [],
          replicasWithLog: [1, 2],
        },
      },
      { kind: "partitionChange", body: { ...partitionChange, topicId } },
      {
        kind: "partitionChange",
        body: {
          ...partitionChange,
          topicId,
          replicas: [1],
          replicasWithLog: [],
          addingReplicas: [1],
        },
      },
    ];
    for (const record of records) {
      expect(decodeMetadataRecord(encodeMetadataRecord(record))).toEqual(record);
    }
  });
});

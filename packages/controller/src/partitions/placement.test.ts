import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { MetadataImage } from "../image/metadata-image.js";
import { TestCluster } from "../test-support/cluster.js";
import { Placement } from "./placement.js";

function imageOf(racks: readonly (string | null)[]): MetadataImage {
  const cluster = new TestCluster();
  for (const [nodeId, rack] of racks.entries()) {
    cluster.register(nodeId, { rack });
  }
  return cluster.image;
}

const spread = (counts: readonly number[]): number => Math.max(...counts) - Math.min(...counts);

const countsOf = (brokers: number, nodes: readonly (number | undefined)[]): number[] =>
  Array.from({ length: brokers }, (_, broker) => nodes.filter((node) => node === broker).length);

function placed(image: MetadataImage, partitions: number, factor: number) {
  const placement = new Placement(image);
  placement.beginTopic([]);
  return Array.from({ length: partitions }, () => placement.newPartition(factor));
}

const shape = fc
  .record({
    brokers: fc.integer({ min: 1, max: 9 }),
    partitions: fc.integer({ min: 1, max: 60 }),
    factor: fc.integer({ min: 1, max: 5 }),
  })
  .map(({ brokers, partitions, factor }) => ({
    brokers,
    partitions,
    factor: Math.min(factor, brokers),
  }));

describe("the placement of replicas", () => {
  it("gives every partition distinct brokers, and every broker as many to lead", async () => {
    await fc.assert(
      fc.property(shape, ({ brokers, partitions, factor }) => {
        const all = placed(imageOf(Array(brokers).fill(null)), partitions, factor);
        for (const replicas of all) {
          expect(new Set(replicas).size).toBe(factor);
        }
        expect(spread(countsOf(brokers, all.flat()))).toBeLessThanOrEqual(2);
        const leaders = all.map(([leader]) => leader);
        expect(spread(countsOf(brokers, leaders))).toBeLessThanOrEqual(1);
      }),
    );
  });

  it("spreads each partition over as many racks as there are", async () => {
    const racks = fc.array(fc.constantFrom("a", "b", "c", "d"), { minLength: 1, maxLength: 9 });
    await fc.assert(
      fc.property(racks, fc.integer({ min: 1, max: 4 }), (names, factor) => {
        const replicas = Math.min(factor, names.length);
        const wanted = Math.min(replicas, new Set(names).size);
        for (const nodes of placed(imageOf(names), 12, replicas)) {
          expect(new Set(nodes.map((node) => names[node])).size).toBe(wanted);
        }
      }),
    );
  });

  it("shares a dead broker's leaderships among the others", () => {
    const all = placed(imageOf([null, null, null]), 12, 3);
    const heirs = all.filter(([leader]) => leader === 0).map(([, heir]) => heir);
    expect(countsOf(3, heirs)).toEqual([0, 2, 2]);
  });

  it("counts other topics, too: many small ones are spread as one large one", () => {
    const cluster = TestCluster.of(3);
    for (let index = 0; index < 9; index++) {
      cluster.create(`t-${index}`, { replicas: 2 });
    }
    const partitions = Array.from({ length: 9 }, (_, index) => cluster.partition(`t-${index}`));
    expect(
      countsOf(
        3,
        partitions.map(({ leader }) => leader),
      ),
    ).toEqual([3, 3, 3]);
    expect(
      countsOf(
        3,
        partitions.flatMap(({ replicas }) => replicas),
      ),
    ).toEqual([6, 6, 6]);
  });

  it("chooses brokers that are there before others, and none that is drained", () => {
    const cluster = TestCluster.of(4);
    cluster.fence(1);
    cluster.run("drainBroker", { nodeId: 2, isDraining: true });
    cluster.create("two", { replicas: 2 });
    expect([...cluster.partition("two").replicas].sort()).toEqual([0, 3]);
    cluster.create("three", { replicas: 3 });
    expect(cluster.partition("three")).toMatchObject({ leader: expect.not.toBeOneOf([1]) });
    expect([...cluster.partition("three").replicas].sort()).toEqual([0, 1, 3]);
    expect([...cluster.partition("three").isr].sort()).toEqual([0, 3]);
    expect(() => cluster.create("four", { replicas: 4 })).toThrow(/INVALID_REPLICATION_FACTOR/);
  });
});

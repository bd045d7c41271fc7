import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { costOfAssignment, leastCost } from "../test-support/best-assignment.js";
import type { Assignment, Assignor, AssignorInput, AssignorMember } from "./assignor.js";
import { assignors } from "./index.js";

function assign(name: string, input: AssignorInput): Assignment {
  const run = (assignors.get(name) as Assignor)(input);
  for (let step = run.next(); ; step = run.next()) {
    if (step.done === true) {
      return step.value;
    }
  }
}

const topic = (topicId: string, partitionCount: number) => ({ topicId, partitionCount });

function member(
  id: string,
  topicIds: string,
  had: Readonly<Record<string, readonly number[]>> = {},
): AssignorMember {
  const partitions = Object.entries(had).map(([topicId, list]) => ({ topicId, partitions: list }));
  return { id, name: id, topicIds: new Set(topicIds), partitions };
}

/** `{ x: "a0 a1 b0", ... }` */
const spoken = (assignment: Assignment): Readonly<Record<string, string>> =>
  Object.fromEntries(
    [...assignment].map(([id, lists]) => [
      id,
      lists.flatMap(({ topicId, partitions }) => partitions.map((n) => `${topicId}${n}`)).join(" "),
    ]),
  );

/** What members had: each partition at one member at most, subscribed or not, existing or not. */
const situations: fc.Arbitrary<AssignorInput> = fc
  .record({
    counts: fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 3 }),
    subscriptions: fc.array(fc.subarray(["a", "b", "c"]), { minLength: 1, maxLength: 4 }),
    owners: fc.array(fc.integer({ min: -1, max: 3 }), { minLength: 12, maxLength: 12 }),
    bundles: fc.oneof(
      fc.constant([]),
      fc.subarray(["a", "b", "c"], { minLength: 2 }).map((ids) => [ids]),
    ),
  })
  .filter(({ counts, subscriptions }) => counts.length < 3 || subscriptions.length < 4)
  .map(({ counts, subscriptions, owners, bundles }) => ({
    topics: counts.map((count, index) => topic("abc"[index] as string, count)),
    members: subscriptions.map((topicIds, index) => {
      const had = (topicIndex: number): number[] =>
        [0, 1, 2, 3].filter((partition) => owners[topicIndex * 4 + partition] === index);
      return member(`m${index}`, topicIds.join(""), { a: had(0), b: had(1), c: had(2) });
    }),
    bundles,
  }));

/** Every partition is at one member that may have it, unless no member may. */
function expectComplete(
  { topics, members, bundles = [] }: AssignorInput,
  assignment: Assignment,
): void {
  for (const { topicId, partitionCount } of topics) {
    const together = (bundles.find((ids) => ids.includes(topicId)) ?? [topicId]).filter((id) =>
      topics.some((each) => each.topicId === id),
    );
    const mayHave = members.filter(({ topicIds }) => together.every((id) => topicIds.has(id)));
    const had = [...assignment].flatMap(([id, lists]) =>
      lists.filter((list) => list.topicId === topicId).map((list) => ({ id, list })),
    );
    expect(had.flatMap(({ list }) => list.partitions).sort((a, b) => a - b)).toEqual(
      mayHave.length === 0 ? [] : Array.from({ length: partitionCount }, (_, index) => index),
    );
    expect(mayHave.map(({ id }) => id)).toEqual(
      expect.arrayContaining([...new Set(had.map(({ id }) => id))]),
    );
  }
}

describe.each(["uniform", "range", "roundrobin"])("%s", (name) => {
  it("gives each partition to one member that wants it, in whatever order they come", async () => {
    await fc.assert(
      fc.property(situations, (input) => {
        const assignment = assign(name, input);
        expectComplete(input, assignment);
        const turned = { ...input, members: [...input.members].reverse() };
        expect(spoken(assign(name, turned))).toEqual(spoken(assignment));
      }),
      { numRuns: 500 },
    );
  });

  it("keeps equal numbers of a bundle together", () => {
    const members = [member("x", "ab"), member("y", "ab"), member("z", "a")];
    const topics = [topic("a", 3), topic("b", 4)];
    const assignment = assign(name, { members, topics, bundles: [["a", "b"]] });
    for (const lists of assignment.values()) {
      const [a = [], b = []] = ["a", "b"].map(
        (id) => lists.find(({ topicId }) => topicId === id)?.partitions,
      );
      expect(b.filter((partition) => partition < 3)).toEqual(a);
    }
    expect(spoken(assignment)["z"]).toBe("");
  });

  it("has nothing to give without topics or members", () => {
    expect(spoken(assign(name, { members: [], topics: [topic("a", 2)] }))).toEqual({});
    expect(spoken(assign(name, { members: [member("x", "a")], topics: [] }))).toEqual({ x: "" });
  });
});

describe("uniform", () => {
  it("has the most even loads, then the fewest moves, and then the best spread of each topic", async () => {
    await fc.assert(
      fc.property(situations, (input) => {
        expect(costOfAssignment(input, assign("uniform", input))).toEqual(leastCost(input));
      }),
      { numRuns: 1_000 },
    );
  });

  it("changes nothing when nothing changed", async () => {
    await fc.assert(
      fc.property(situations, (input) => {
        const before = assign("uniform", input);
        const members = input.members.map((each) => ({
          ...each,
          partitions: before.get(each.id) ?? [],
        }));
        expect(spoken(assign("uniform", { ...input, members }))).toEqual(spoken(before));
      }),
      { numRuns: 500 },
    );
  });

  it("takes from others only what a newcomer needs", () => {
    const members = [
      member("x", "a", { a: [0, 2, 4] }),
      member("y", "a", { a: [1, 3, 5] }),
      member("z", "a"),
    ];
    expect(spoken(assign("uniform", { members, topics: [topic("a", 6)] }))).toEqual({
      x: "a0 a2",
      y: "a1 a3",
      z: "a4 a5",
    });
  });

  it("spreads each topic over the members", () => {
    const members = [member("x", "ab"), member("y", "ab")];
    expect(spoken(assign("uniform", { members, topics: [topic("a", 2), topic("b", 2)] }))).toEqual({
      x: "a0 b0",
      y: "a1 b1",
    });
  });

  it("gives each of the members that join one by one a part of every topic", async () => {
    const sizes = fc.record({
      topicCount: fc.integer({ min: 2, max: 6 }),
      memberCount: fc.integer({ min: 2, max: 6 }),
    });
    await fc.assert(
      fc.property(sizes, ({ memberCount, topicCount }) => {
        const ids = "abcdef".slice(0, topicCount);
        const topics = [...ids].map((id) => topic(id, 60));
        let assignment: Assignment = new Map();
        for (let count = 1; count <= memberCount; count++) {
          const members = Array.from({ length: count }, (_, index) => ({
            ...member(`m${index}`, ids),
            partitions: assignment.get(`m${index}`) ?? [],
          }));
          assignment = assign("uniform", { members, topics });
          const shares = [...assignment.values()].flat().map(({ partitions }) => partitions.length);
          expect(shares).toEqual(new Array(count * topicCount).fill(60 / count));
        }
      }),
      { numRuns: 30 },
    );
  });

  it("spreads the topics of a group that is too large for an exact search", () => {
    const topics = Array.from({ length: 300 }, (_, index) => topic(`t${index}`, 200));
    const topicIds = new Set(topics.map(({ topicId }) => topicId));
    const membersAfter = (before: Assignment, length: number) =>
      Array.from({ length }, (_, index) => ({
        ...member(`m${index}`, ""),
        topicIds,
        partitions: before.get(`m${index}`) ?? [],
      }));
    const before = assign("uniform", { topics, members: membersAfter(new Map(), 199) });
    const newcomer = assign("uniform", { topics, members: membersAfter(before, 200) }).get("m199");
    expect(newcomer?.flatMap(({ partitions }) => partitions)).toHaveLength(300);
    expect(Math.max(...(newcomer ?? []).map(({ partitions }) => partitions.length))).toBeLessThan(
      3,
    );
  });

  it("is what clients mean by sticky", () => {
    expect(assignors.get("sticky")).toBe(assignors.get("uniform"));
  });
});

describe("range", () => {
  it("gives neighbours to one member, the first members one more", () => {
    const members = [member("y", "ab"), member("x", "ab"), member("z", "a")];
    expect(spoken(assign("range", { members, topics: [topic("a", 5), topic("b", 3)] }))).toEqual({
      x: "a0 a1 b0 b1",
      y: "a2 a3 b2",
      z: "a4",
    });
  });
});

describe("roundrobin", () => {
  it("goes on with the next member at the next topic", () => {
    const members = [member("x", "ab"), member("y", "ab"), member("z", "b")];
    expect(
      spoken(assign("roundrobin", { members, topics: [topic("a", 3), topic("b", 3)] })),
    ).toEqual({ x: "a0 a2 b2", y: "a1 b0", z: "b1" });
  });
});

describe("copartitioned", () => {
  it("gives a member the same partition numbers of all topics", () => {
    const members = [member("x", "ab"), member("y", "ab")];
    expect(
      spoken(assign("copartitioned", { members, topics: [topic("a", 2), topic("b", 4)] })),
    ).toEqual({ x: "b0 b2 a0", y: "b1 b3 a1" });
  });
});

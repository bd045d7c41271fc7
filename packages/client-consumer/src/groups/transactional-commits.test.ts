// Positions that have results with them: what becomes of a commit that the group refuses, and of one whose fate nobody knows.

import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import type { Result } from "../partitions/held-results.js";
import type { ResultsOutlet } from "../processing/results-outlet.js";
import { type Commit, Committer } from "./committer.js";
import type { CoordinatorLink } from "./coordinator-link.js";
import type { Member } from "./member.js";
import { Positions, type PositionsOptions } from "./positions.js";

const topicId = "00000000-0000-4000-8000-000000000001";

function create(refusal: (partitions: readonly number[]) => MillraceError | undefined) {
  const committed: number[][] = [];
  const fenced: number[] = [];
  const committer = new Committer({
    link: {
      request: () => Promise.reject(new Error("no plain commit")),
    } as unknown as CoordinatorLink,
    member: { groupId: "g", memberId: "m" } as Member,
    onFenced: ({ partition }) => fenced.push(partition),
  });
  committer.results = {
    commit(results, { partitions }) {
      const numbers = partitions.map(({ partition }) => partition);
      const error = refusal(numbers);
      if (error !== undefined) {
        return Promise.reject(error);
      }
      expect(results).toHaveLength(numbers.length);
      committed.push(numbers);
      return Promise.resolve();
    },
  } as Partial<ResultsOutlet> as ResultsOutlet;
  const stored: number[] = [];
  const commits = [0, 1, 2].map(
    (partition): Commit => ({
      owned: { topicId, partition, epoch: 1 },
      offset: 7,
      results: [{ bytes: 1 } satisfies Result],
      onStored: () => stored.push(partition),
    }),
  );
  return { commits: () => commits, committed, committer, fenced, stored };
}

const error = (code: "FENCED_MEMBER_EPOCH" | "CLOSED", definite: boolean): MillraceError =>
  new MillraceError(code, undefined, { fatal: false, details: { definite } });

it("commits the others when one partition went to another member", async () => {
  const { commits, committed, committer, fenced, stored } = create((partitions) =>
    partitions.includes(1) ? error("FENCED_MEMBER_EPOCH", true) : undefined,
  );
  await expect(committer.commit(commits)).rejects.toMatchObject({ code: "FENCED_MEMBER_EPOCH" });
  expect([committed, stored, fenced]).toEqual([[[0], [2]], [0, 2], [1]]);
});

it("commits no results any more when nobody knows whether the last ones are committed", async () => {
  let isUnknown = true;
  const { commits, committed, committer } = create(() =>
    isUnknown ? error("CLOSED", false) : undefined,
  );
  await expect(committer.commit(commits)).rejects.toMatchObject({ code: "CLOSED" });
  isUnknown = false;
  await expect(committer.commit(commits)).rejects.toMatchObject({ code: "CLOSED" });
  expect(committed).toEqual([]);
});

it("leaves no timer behind that would keep the process alive after the last commit", async () => {
  const timers = new Set<object>();
  const clock = {
    monotonicMs: () => 0,
    setTimer: () => {
      const timer = { cancel: () => timers.delete(timer) };
      timers.add(timer);
      return timer;
    },
  };
  const positions = new Positions({
    runtime: { clock },
    config: { autoCommit: true, commitIntervalMs: 5_000 },
    states: () => [],
  } as unknown as PositionsOptions);
  positions.start();
  positions.commitWith({} as ResultsOutlet);
  await positions.flush();
  expect(timers.size).toBe(1);
  await positions.close();
  expect(timers.size).toBe(0);
});

it("commits positions now and then, and what handlers sent within milliseconds", () => {
  const delays: number[] = [];
  const clock = {
    setTimer: (delayMs: number) => {
      delays.push(delayMs);
      return { cancel: () => undefined };
    },
  };
  const results = { bytes: 0 };
  const positions = new Positions({
    runtime: { clock },
    config: { autoCommit: true, commitIntervalMs: 5_000 },
    states: () => [{ results }],
  } as unknown as PositionsOptions);
  positions.start();
  results.bytes = 100;
  positions.commitSoon();
  positions.commitSoon();
  expect(delays).toEqual([5_000, 10]);
});

import {
  MillraceError,
  type RequestOf,
  type ResponseOf,
  type WireErrorName,
} from "@millrace/protocol";
import { type AbortSignalLike, type Clock, silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import type { ClusterPort } from "../cluster-port.js";
import type { CoordinatorLink } from "./coordinator-link.js";
import { Member } from "./member.js";
import { Membership } from "./membership.js";

type Heartbeat = RequestOf<"consumerGroupHeartbeat">;

const settings = {
  topics: ["orders"],
  pattern: null,
  instanceId: null,
  assignor: null,
  sessionTimeoutMs: 0,
  rebalanceTimeoutMs: 0,
};

const joined: ResponseOf<"consumerGroupHeartbeat"> = {
  memberEpoch: 3,
  graceMs: 2_000,
  sessionTimeoutMs: 30_000,
  partitions: [{ topicId: "11111111-1111-4111-8111-111111111111", epoch: 3, partitions: [0] }],
};

interface Scene {
  readonly beats: Heartbeat[];
  /** Answers the heartbeat that waits. */
  answer(outcome: typeof joined | WireErrorName): void;
  readonly membership: Membership;
  readonly told: string[];
  nowMs(): number;
  /** The process stands still for this long, and nothing of it has had a turn since. */
  pause(ms: number): void;
  sleep(ms: number): Promise<void>;
}

function scene(body: (scene: Scene) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(async () => {
    const { clock: steady, random } = simulation.node("client").runtime();
    let pausedMs = 0;
    const clock: Clock = {
      nowMs: () => steady.nowMs(),
      monotonicMs: () => steady.monotonicMs() + pausedMs,
      setTimer: (delayMs, callback, options) => steady.setTimer(delayMs, callback, options),
      sleep: (ms, signal) => steady.sleep(ms, signal),
      defer: (callback) => steady.defer(callback),
    };
    const pause = (ms: number): void => {
      pausedMs += ms;
    };
    const beats: Heartbeat[] = [];
    const told: string[] = [];
    const waiting: ((outcome: typeof joined | WireErrorName) => void)[] = [];
    const request = (
      api: string,
      heartbeat: Heartbeat,
      { signal }: { readonly signal?: AbortSignalLike },
    ): Promise<unknown> => {
      if (api === "leaveGroup") {
        told.push("left");
        return Promise.resolve({});
      }
      beats.push(heartbeat);
      return new Promise((resolve, reject) => {
        const end = (outcome: typeof joined | WireErrorName): void =>
          typeof outcome === "string" ? reject(new MillraceError(outcome)) : resolve(outcome);
        waiting.push(end);
        signal?.addEventListener("abort", () => {
          waiting.splice(waiting.indexOf(end), 1);
          reject(signal.reason);
        });
      });
    };
    const tell = (word: string) => () => void told.push(word);
    const membership = new Membership({
      report: () => ({}),
      client: { runtime: { clock, random, logger: silentLogger } } as unknown as ClusterPort,
      link: { request, isFound: true } as unknown as CoordinatorLink,
      member: new Member({ groupId: "billing", memberId: "a", settings, maxWaitMs: 10_000 }),
      retryBackoffMs: 100,
      retryBackoffMaxMs: 1_000,
      onAnswer: () => {},
      onGained: tell("gained"),
      onRevoked: tell("revoked"),
      onLost: tell("lost"),
      onDoubt: tell("doubt"),
      onTrusted: tell("trusted"),
      onFatal: tell("fatal"),
    });
    const sleep = (ms: number): Promise<void> => simulation.sleep(ms);
    membership.start();
    await sleep(1);
    const answer: Scene["answer"] = (outcome) => waiting.shift()?.(outcome);
    await body({ beats, answer, membership, pause, told, nowMs: () => simulation.nowMs, sleep });
  });
}

describe("a member's heartbeats", () => {
  it("ask without waiting after a failure: its partitions are trusted again with the first answer", () =>
    scene(async ({ answer, beats, sleep, told }) => {
      answer(joined);
      await sleep(1);
      expect(beats.at(-1)?.maxWaitMs).toBe(10_000);
      answer("NETWORK_EXCEPTION");
      await sleep(200);
      expect(beats.at(-1)).toMatchObject({ maxWaitMs: 0, memberEpoch: 3 });
      await sleep(3_000);
      expect(told).toEqual(["gained", "doubt"]);
      answer(joined);
      await sleep(1);
      expect(told).toEqual(["gained", "doubt", "trusted"]);
      expect(beats.at(-1)?.maxWaitMs).toBe(10_000);
    }));

  it("trust no answer that was old when a process woke up: nothing is begun before the next one", () =>
    scene(async ({ answer, beats, pause, sleep, told }) => {
      answer(joined);
      await sleep(1);
      pause(40_000);
      answer(joined);
      await sleep(1);
      expect(told).toEqual(["gained", "doubt"]);
      await sleep(200);
      expect(beats.at(-1)?.maxWaitMs).toBe(0);
      answer("UNKNOWN_MEMBER_ID");
      await sleep(1);
      expect(told).toEqual(["gained", "doubt", "lost"]);
    }));

  it("are trusted for good, also when the very first answer came too late", () =>
    scene(async ({ answer, pause, sleep, told }) => {
      pause(40_000);
      answer(joined);
      await sleep(1);
      answer(joined);
      await sleep(1);
      expect(told).toEqual(["doubt", "trusted", "gained"]);
      for (let beat = 0; beat < 3; beat++) {
        await sleep(3_000);
        answer(joined);
        await sleep(1);
      }
      expect(told).toHaveLength(3);
    }));

  it("are asked for when the caller's reading of the clock shows that this process stood still", () =>
    scene(async ({ answer, membership, sleep, told }) => {
      answer(joined);
      await sleep(5_000);
      membership.checkSession(0);
      expect(told).toEqual(["gained"]);
      membership.checkSession(Number.MAX_SAFE_INTEGER);
      expect(told).toEqual(["gained", "doubt"]);
    }));

  it("are asked for before a record is begun, when this process stood still for longer than a lost member is waited for", () =>
    scene(async ({ answer, beats, membership, pause, sleep, told }) => {
      answer(joined);
      await sleep(5_000);
      membership.checkSession();
      expect(told).toEqual(["gained"]);
      pause(3_000);
      membership.checkSession();
      expect(told).toEqual(["gained", "doubt"]);
      await sleep(200);
      expect(beats.at(-1)?.maxWaitMs).toBe(0);
      answer(joined);
      await sleep(1);
      expect(told).toEqual(["gained", "doubt", "trusted"]);
    }));

  it("are as good as refused when they failed long ago", () =>
    scene(async ({ answer, sleep, told }) => {
      answer(joined);
      await sleep(40_000);
      answer("REQUEST_TIMED_OUT");
      await sleep(1);
      expect(told).toEqual(["gained", "doubt"]);
    }));

  it("join again at once when the group has forgotten the member: a hidden tab has no timers", () =>
    scene(async ({ answer, beats, sleep, told }) => {
      answer(joined);
      await sleep(1);
      answer("UNKNOWN_MEMBER_ID");
      await sleep(0.5);
      expect(beats.at(-1)).toMatchObject({ memberEpoch: 0, partitions: [], settings });
      expect(told).toEqual(["gained", "lost"]);
    }));

  it("are followed by a goodbye also when the member closes while it joins again", () =>
    scene(async ({ answer, membership, sleep, told }) => {
      answer(joined);
      await sleep(1);
      answer("UNKNOWN_MEMBER_ID");
      await sleep(1);
      const closed = membership.close(false);
      answer("NETWORK_EXCEPTION");
      await closed;
      expect(told).toEqual(["gained", "lost", "left"]);
    }));

  it("end when the group has forgotten a member that is closing", () =>
    scene(async ({ answer, beats, membership, sleep }) => {
      answer(joined);
      await sleep(1);
      membership.retire();
      const count = beats.length;
      answer("UNKNOWN_MEMBER_ID");
      await sleep(60_000);
      expect(beats.length).toBe(count);
    }));
});

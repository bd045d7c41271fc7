// Any schedule of commands, commits, refusals, takings-back, pauses and changes of leader: the state equals the replay of
// what committed, and each answer was given for committed state only.

import { createModelRuntime, ModelLog } from "@millrace/models/coordinator";
import { MillraceError } from "@millrace/protocol";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { type Coordinator, Shard } from "./index.js";
import {
  type Lease,
  type LeaseCommand,
  type LeaseResponse,
  type LeaseState,
  leaseMachine,
  SESSION_MS,
} from "./test-support/leases.js";

const count = fc.nat(3);
const name = fc.constantFrom("a", "b");
const event = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({ do: fc.constant("acquire"), name, waitMs: fc.constantFrom(0, 900) }),
  },
  { weight: 3, arbitrary: fc.record({ do: fc.constantFrom("release", "renew", "look"), name }) },
  { weight: 6, arbitrary: fc.record({ do: fc.constant("turn") }) },
  { weight: 5, arbitrary: fc.record({ do: fc.constantFrom("commit", "takeBack"), count }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("changeLeader"), count }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constantFrom("fill", "free") }) },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constantFrom("advance", "pause"),
      ms: fc.constantFrom(100, 1_000, SESSION_MS),
    }),
  },
);
type Event = {
  readonly do: string;
  readonly name?: string;
  readonly waitMs?: number;
  readonly count?: number;
  readonly ms?: number;
};

/** Holders by offset, and the state, of what `log` has committed. */
async function committed(log: ModelLog) {
  const holders = new Map<number, string | null>();
  const copy = new ModelLog();
  for await (const batch of log.read(0)) {
    if (copy.endOffset < log.committedOffset) {
      copy.append(batch.slice());
    }
  }
  const shard = new Shard({ runtime: createModelRuntime(), log: copy, maxBatchBytes: 300 });
  const machine = { ...leaseMachine, apply: spy };
  function spy(...[state, record, place]: Parameters<typeof leaseMachine.apply>): void {
    holders.set(place.offset, record.kind === "lease" ? record.holder : null);
    leaseMachine.apply(state, record, place);
  }
  const { state } = shard.host(machine);
  await shard.load();
  return { holders, leases: new Map(state.leases) };
}

class World {
  readonly log = new ModelLog();
  readonly runtime = createModelRuntime();
  readonly #checks: Promise<void>[] = [];
  #leases: Coordinator<LeaseState, LeaseCommand, LeaseResponse> | undefined;
  /** Would-be holders whose command certainly came to nothing. */
  readonly #refused = new Set<string>();
  #lastHolder = 0;
  #openCount = 0;

  async lead(): Promise<void> {
    const shard = new Shard({ runtime: this.runtime, log: this.log, maxBatchBytes: 300 });
    this.#leases = shard.host(leaseMachine);
    await shard.load();
  }

  async play(event: Event): Promise<void> {
    const { log, runtime } = this;
    switch (event.do) {
      case "turn":
        runtime.clock.turn();
        break;
      case "commit":
        log.commit(event.count);
        break;
      case "takeBack":
        log.takeBack(event.count);
        break;
      case "changeLeader":
        log.changeLeader(event.count);
        await this.lead();
        break;
      case "fill":
      case "free":
        log.refusal = event.do === "fill" ? new MillraceError("STORAGE_FULL") : undefined;
        break;
      case "advance":
        runtime.clock.advance(event.ms ?? 0);
        break;
      case "pause":
        runtime.clock.pause(event.ms ?? 0);
        break;
      default:
        this.#submit(event);
    }
    await this.answersArrived();
  }

  #submit({ do: kind, name = "", waitMs = 0 }: Event): void {
    const holder =
      kind === "acquire"
        ? `holder-${++this.#lastHolder}`
        : (this.#leases?.state.leases.get(name)?.holder ?? "");
    this.#openCount++;
    const check = this.#leases
      ?.submit({ kind, name, holder, waitMs } as LeaseCommand)
      .then(
        (answer) => this.#check(answer, kind === "acquire" ? holder : undefined),
        (error: MillraceError) => {
          expect(error).toBeInstanceOf(MillraceError);
          if (kind === "acquire" && error.code !== "NOT_COORDINATOR") {
            this.#refused.add(holder);
          }
        },
      )
      .finally(() => this.#openCount--);
    if (check !== undefined) {
      check.catch(() => undefined);
      this.#checks.push(check);
    }
  }

  /** The answer is true of what is committed now, and so is what the command wrote. */
  async #check(answer: Lease, acquiredBy: string | undefined): Promise<void> {
    const { committedOffset } = this.log;
    expect(answer.offset).toBeLessThan(committedOffset);
    const { holders } = await committed(this.log);
    if (answer.offset >= 0) {
      expect(holders.get(answer.offset)).toBe(answer.holder);
    }
    if (acquiredBy !== undefined) {
      expect([...holders.values()]).toContain(acquiredBy);
    }
  }

  async answersArrived(): Promise<void> {
    for (let step = 0; step < 5; step++) {
      await Promise.resolve();
    }
  }

  /** Whatever happened, the shard comes to rest with the state of the log, and every command has its answer. */
  async end(): Promise<void> {
    const { log, runtime } = this;
    log.refusal = undefined;
    for (let round = 0; round < 4; round++) {
      runtime.clock.advance(1_000);
      log.commit();
      await this.answersArrived();
    }
    const { leases, holders } = await committed(log);
    expect(new Map(this.#leases?.state.leases)).toEqual(leases);
    await Promise.all(this.#checks);
    expect(this.#openCount).toBe(0);
    const acquired = [...holders.values()].filter((holder) => holder !== null);
    expect(new Set(acquired).size).toBe(acquired.length);
    expect(acquired.filter((holder) => this.#refused.has(holder))).toEqual([]);
  }
}

it("keeps the state of what committed, and answers for nothing else", async () => {
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 60 }), async (events) => {
      const world = new World();
      await world.lead();
      for (const next of events) {
        await world.play(next);
      }
      await world.end();
    }),
    { numRuns: 200 },
  );
});

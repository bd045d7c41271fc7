import { describe, expect, it } from "vitest";
import { FairScheduler, type Worker } from "./fair-scheduler.js";

/** An event loop by hand: time passes by work alone, and `round` runs what was deferred. */
class Loop {
  nowMs = 0;
  rounds = 0;
  readonly served: string[] = [];
  #deferred: (() => void)[] = [];
  readonly turns = new FairScheduler({
    monotonicMs: () => this.nowMs,
    defer: (callback) => void this.#deferred.push(callback),
  });

  get isIdle(): boolean {
    return this.#deferred.length === 0;
  }

  round(): void {
    this.rounds += 1;
    for (const callback of this.#deferred.splice(0)) {
      callback();
    }
  }

  /** Requests that take `costMs` each; as a connection does, it serves them at once or waits for its turn. */
  client(name: string, costMs: number): Worker & { send(count: number): void } {
    let left = 0;
    const serve = (): void => {
      this.nowMs += costMs;
      this.served.push(name);
    };
    const worker = {
      workMs: 0,
      serveNext: () => {
        left -= 1;
        serve();
        return left > 0;
      },
      send: (count: number) => {
        for (let sent = 0; sent < count; sent++) {
          if (left > 0 || this.turns.areBusy) {
            left += 1;
            this.turns.join(worker);
          } else {
            serve();
            this.turns.count(costMs);
          }
        }
      },
    };
    return worker;
  }
}

describe("FairScheduler", () => {
  it("serve at once what little work comes, without waiting for another round", () => {
    const loop = new Loop();
    const client = loop.client("a", 0.05);
    client.send(10);
    expect(loop.served).toHaveLength(10);
    expect(loop.isIdle).toBe(true);
    for (let round = 0; round < 1_000; round++) {
      client.send(10);
      loop.round();
    }
    expect(loop.served).toHaveLength(10_010);
  });

  it("let a client with few requests go first, however many others have many", () => {
    const loop = new Loop();
    const greedy = Array.from({ length: 6 }, (_, index) => loop.client(`greedy ${index}`, 4));
    for (const client of greedy) {
      client.send(250);
    }
    const modest = loop.client("modest", 0.1);
    let mostBefore = 0;
    while (!loop.isIdle) {
      const before = loop.served.length;
      modest.send(1);
      loop.round();
      mostBefore = Math.max(mostBefore, loop.served.indexOf("modest", before) - before);
    }
    expect(mostBefore).toBeLessThanOrEqual(1);
    expect(loop.served.filter((name) => name !== "modest")).toHaveLength(1_500);
  });

  it("keep rounds short while connections arrive, because each round accepts only one", () => {
    const loop = new Loop();
    loop.client("busy", 0.25).send(10_000);
    const msOfRounds = (count: number, before: () => void): number => {
      const startMs = loop.nowMs;
      for (let round = 0; round < count; round++) {
        before();
        loop.round();
      }
      return loop.nowMs - startMs;
    };
    expect(msOfRounds(100, () => loop.turns.noteArrival())).toBe(100);
    expect(msOfRounds(10, () => {})).toBe(100);
  });

  it("serve an established connection although new ones never cease", () => {
    const loop = new Loop();
    loop.client("old", 1).send(1_000);
    for (let round = 0; round < 100; round++) {
      for (let count = 0; count < 10; count++) {
        loop.client("new", 1).send(1);
      }
      loop.round();
    }
    // Ten at once are served at the start, and then it is one among about ten.
    expect(loop.served.filter((name) => name === "old").length).toBeGreaterThan(30);
  });

  it("share the time by work, not by requests", () => {
    const loop = new Loop();
    loop.client("dear", 5).send(100);
    loop.client("cheap", 0.5).send(1_000);
    const half = loop.nowMs + 300;
    while (loop.nowMs < half) {
      loop.round();
    }
    const dear = loop.served.filter((name) => name === "dear").length * 5;
    const cheap = loop.served.filter((name) => name === "cheap").length * 0.5;
    expect(Math.abs(dear - cheap)).toBeLessThan(20);
  });

  it("look at the sockets again after 10 ms of work", () => {
    const loop = new Loop();
    loop.client("a", 1).send(100);
    expect(loop.served).toHaveLength(10);
    loop.round();
    expect(loop.served).toHaveLength(20);
  });

  it("do not let a client that was idle for long catch up at the cost of others", () => {
    const loop = new Loop();
    const busy = loop.client("busy", 1);
    busy.send(1_000);
    for (let round = 0; round < 20; round++) {
      loop.round();
    }
    loop.client("late", 1).send(1_000);
    loop.served.length = 0;
    loop.round();
    loop.round();
    expect(loop.served.filter((name) => name === "busy").length).toBeGreaterThanOrEqual(9);
  });

  it("give long work of one request its steps between the turns of others", async () => {
    const loop = new Loop();
    const worker = loop.client("long", 0);
    const steps = loop.turns.steps(worker);
    let stepCount = 0;
    let isDone = false;
    void (async () => {
      for (; stepCount < 50; stepCount++) {
        loop.nowMs += 2;
        await steps.next();
      }
      isDone = true;
    })();
    const other = loop.client("other", 1);
    let most = 0;
    for (let round = 0; round < 100 && !isDone; round++) {
      const before = stepCount;
      other.send(1);
      loop.round();
      for (let tick = 0; tick < 20; tick++) {
        await Promise.resolve();
      }
      most = Math.max(most, stepCount - before);
    }
    expect(isDone).toBe(true);
    expect(most).toBeLessThanOrEqual(6);
  });
});

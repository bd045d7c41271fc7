import { describe, expect, it } from "vitest";
import { type PartialMessage, PartialMessages } from "./partial-messages.js";

interface Sender {
  readonly partial: PartialMessage;
  readonly totalBytes: number;
  bytes: number;
  dataBytes: number;
  messageCount: number;
  isHeldBack: boolean;
  isCut: boolean;
}

const MAX_BYTES = 8_000;
const TIMEOUT_MS = 10_000;

/** Senders whose sockets are read as `PartialMessages` says. */
class Scene {
  nowMs = 0;
  queuedBytes = 0;
  mostBytes = 0;
  shortages = 0;
  readonly partialMessages = new PartialMessages({
    maxPartialBytes: MAX_BYTES,
    partialMessageTimeoutMs: TIMEOUT_MS,
    queuedBytes: () => this.queuedBytes,
    onShort: () => {
      this.shortages += 1;
    },
  });

  sender(totalBytes = 1_000): Sender {
    const sender: Sender = {
      partial: this.partialMessages.track({
        cut: () => {
          sender.isCut = true;
        },
        holdBack: (isHeldBack) => {
          sender.isHeldBack = isHeldBack;
        },
      }),
      totalBytes,
      bytes: 0,
      dataBytes: 0,
      messageCount: 0,
      isHeldBack: false,
      isCut: false,
    };
    return sender;
  }

  /** These bytes are read from its socket, unless it is not read. Returns whether its message ended. */
  receive(sender: Sender, bytes: number): boolean {
    if (sender.isHeldBack || sender.isCut) {
      return false;
    }
    sender.dataBytes += bytes;
    sender.bytes = Math.min(sender.totalBytes, sender.bytes + bytes);
    const hasEnded = sender.bytes === sender.totalBytes;
    if (hasEnded) {
      sender.bytes = 0;
      sender.messageCount += 1;
    }
    this.partialMessages.update(sender.partial, {
      bytes: sender.bytes,
      totalBytes: hasEnded ? 0 : sender.totalBytes,
      messageCount: sender.messageCount,
      dataBytes: () => sender.dataBytes,
      nowMs: this.nowMs,
    });
    this.mostBytes = Math.max(this.mostBytes, this.partialMessages.bytes);
    return hasEnded;
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.partialMessages.sweep(this.nowMs);
    this.partialMessages.takeTurns(this.nowMs);
  }
}

describe("PartialMessages", () => {
  it("has all read while all fit", () => {
    const scene = new Scene();
    const senders = Array.from({ length: 7 }, () => scene.sender());
    for (let step = 0; step < 9; step++) {
      for (const sender of senders) {
        expect(scene.receive(sender, 100)).toBe(false);
        expect(sender.isHeldBack).toBe(false);
      }
      scene.pass(1_000);
    }
    expect(scene.shortages).toBe(0);
  });

  it("lets many slow senders end one after the other, and cuts none", () => {
    const scene = new Scene();
    const senders = Array.from({ length: 60 }, () => scene.sender());
    for (let step = 0; senders.some(({ messageCount }) => messageCount === 0); step++) {
      expect(step).toBeLessThan(2_000);
      for (const sender of senders) {
        if (sender.messageCount === 0) {
          scene.receive(sender, 20);
        }
      }
      scene.pass(200);
    }
    expect(senders.filter(({ isCut }) => isCut)).toEqual([]);
    expect(scene.mostBytes).toBeLessThanOrEqual(MAX_BYTES);
    expect(scene.partialMessages.bytes).toBe(0);
    expect(scene.partialMessages.takeTurns(scene.nowMs)).toBe(false);
  });

  it("has a fast sender's message read at once, however many slow ones there are", () => {
    const scene = new Scene();
    const slow = Array.from({ length: 300 }, () => scene.sender(100));
    const fast = scene.sender(100);
    for (let step = 0; step < 200; step++) {
      for (const sender of slow) {
        scene.receive(sender, 2);
      }
      scene.pass(500);
      // At first all slow ones are new, too.
      if (step >= 100) {
        expect(scene.receive(fast, 50)).toBe(false);
        expect(scene.receive(fast, 50)).toBe(true);
      }
    }
    expect(slow.some(({ isHeldBack }) => isHeldBack)).toBe(true);
    expect([...slow, fast].filter(({ isCut }) => isCut)).toEqual([]);
  });

  it("keeps the bound, and an order that ends, when all send nearly a message and stop", () => {
    const scene = new Scene();
    const stuck = Array.from({ length: 200 }, () => scene.sender());
    for (let step = 0; step < 999; step += 111) {
      for (const sender of stuck) {
        scene.receive(sender, 111);
      }
    }
    expect(scene.mostBytes).toBeLessThanOrEqual(MAX_BYTES + 111);
    const honest = scene.sender();
    scene.receive(honest, 10);
    for (let waits = 0; waits < 10 && !scene.receive(honest, 990); waits++) {
      scene.pass(TIMEOUT_MS);
    }
    expect(honest).toMatchObject({ messageCount: 1, isCut: false });
  });

  it("cuts the last of those that wait, not the one nearest to its end", () => {
    const scene = new Scene();
    const first = scene.sender();
    scene.receive(first, 990);
    scene.pass(300);
    const crowd = Array.from({ length: 100 }, () => scene.sender());
    for (const sender of crowd) {
      scene.receive(sender, 100);
    }
    scene.pass(300);
    expect(first).toMatchObject({ isCut: false, isHeldBack: false });
    expect(crowd.filter(({ isCut }) => isCut).length).toBeGreaterThan(0);
    expect(crowd.filter(({ isCut }) => !isCut).length).toBeGreaterThan(0);
    expect(scene.receive(first, 10)).toBe(true);
  });

  it("gives the turn of a message that lasts for ever to one that waits", () => {
    const scene = new Scene();
    const tricklers = Array.from({ length: 8 }, () => scene.sender());
    const waiting = scene.sender();
    for (const sender of [...tricklers, waiting]) {
      scene.receive(sender, 10);
    }
    scene.pass(300);
    expect(scene.receive(waiting, 10)).toBe(false);
    expect(waiting.isHeldBack).toBe(true);
    let hasEnded = false;
    for (let second = 0; second < 100 && !hasEnded; second++) {
      for (const sender of tricklers) {
        scene.receive(sender, 2);
      }
      hasEnded = scene.receive(waiting, 980);
      scene.pass(1_000);
    }
    expect(hasEnded).toBe(true);
    expect(tricklers.filter(({ isCut }) => isCut)).toEqual([]);
  });

  it("leaves room for whole messages that are still in use, and for one to go on", () => {
    const scene = new Scene();
    scene.queuedBytes = MAX_BYTES;
    const senders = Array.from({ length: 4 }, () => scene.sender());
    for (const sender of senders) {
      scene.receive(sender, 10);
    }
    scene.pass(300);
    expect(senders.map(({ isHeldBack }) => isHeldBack)).toEqual([false, true, true, true]);
    scene.queuedBytes = 0;
    scene.pass(50);
    expect(senders.some(({ isHeldBack }) => isHeldBack)).toBe(false);
  });

  it("forgets what was finished", () => {
    const scene = new Scene();
    const sender = scene.sender(MAX_BYTES);
    for (let round = 0; round < 100; round++) {
      scene.receive(sender, MAX_BYTES - 1);
      scene.receive(sender, 1);
    }
    expect(scene.partialMessages.bytes).toBe(0);
    expect(sender.isCut).toBe(false);
  });

  it("cuts a message that gains less than one byte per second over the timeout", () => {
    const scene = new Scene();
    const [slow, steady] = [scene.sender(), scene.sender()];
    scene.receive(slow, 10);
    scene.receive(steady, 10);
    scene.pass(9_999);
    expect([slow.isCut, steady.isCut]).toEqual([false, false]);
    scene.receive(slow, 9);
    scene.receive(steady, 10);
    scene.pass(1);
    expect([slow.isCut, steady.isCut]).toEqual([true, false]);
    scene.pass(9_999);
    expect(steady.isCut).toBe(false);
    scene.pass(1);
    expect(steady.isCut).toBe(true);
  });

  it("excuses a connection from which nothing was read", () => {
    const scene = new Scene();
    const paused = scene.sender();
    scene.receive(paused, 10);
    scene.partialMessages.pause(paused.partial);
    scene.pass(60_000);
    scene.partialMessages.resume(paused.partial, scene.nowMs);
    scene.pass(1);
    expect(paused.isCut).toBe(false);
    scene.pass(10_000);
    expect(paused.isCut).toBe(true);
  });
});

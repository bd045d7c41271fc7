import { PassThrough } from "node:stream";
import { expect, it } from "vitest";
import { Terminal } from "./terminal.js";
import { type Obstacle, Waiting } from "./waiting.js";

const full = (forMs: number): Obstacle => ({ code: "OTHER", reason: "the disk is full", forMs });

function create(options: { readonly asJson?: boolean; readonly columns?: number } = {}) {
  const { asJson = false, columns } = options;
  const stderr = Object.assign(new PassThrough(), { isTTY: columns !== undefined, columns });
  const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr };
  const terminal = new Terminal(streams, { NO_COLOR: "1" });
  let obstacle: Obstacle | undefined;
  const interruption = new AbortController();
  const { signal } = interruption;
  const waiting = new Waiting(terminal, { asJson, lookout: () => obstacle, signal });
  return {
    interrupt: () => interruption.abort(),
    terminal,
    /** What is said when this is in the way. */
    after: (next: Obstacle | undefined): string => {
      obstacle = next;
      waiting.look();
      return String(stderr.read(stderr.readableLength) ?? "");
    },
    stop: () => {
      waiting.stop();
      return String(stderr.read(stderr.readableLength) ?? "");
    },
  };
}

it("says after two seconds what is waited for, once for each reason, and when it goes on", () => {
  const { after, stop } = create();
  expect(after(full(1_999))).toBe("");
  expect(after(full(2_000))).toBe("waiting: the disk is full\n");
  expect(after(full(9_000))).toBe("");
  expect(after({ ...full(9_500), reason: "it is gone" })).toBe("waiting: it is gone\n");
  expect(after(undefined)).toMatch(/^going on after 9\.\d+ s\n$/);
  expect(after(undefined)).toBe("");
  expect(stop()).toBe("");
});

it("updates one place on a terminal, which makes room for what is printed", () => {
  const { after, stop, terminal } = create({ columns: 22 });
  expect(after(full(3_000))).toBe("waiting: the disk is\nfull (3 s)");
  expect(after(full(4_000))).toBe("\r\u001b[K\u001b[A\u001b[Kwaiting: the disk is\nfull (4 s)");
  terminal.note("a record");
  expect(stop()).toBe("\r\u001b[K\u001b[A\u001b[Ka record\n");
});

it("stays readable for programs", () => {
  const { after, stop } = create({ asJson: true, columns: 80 });
  expect(JSON.parse(after(full(3_000)))).toEqual({
    waiting: { code: "OTHER", reason: "the disk is full" },
  });
  expect(after(full(4_000))).toBe("");
  expect(JSON.parse(after(undefined))).toEqual({ goingOn: { waitedMs: expect.any(Number) } });
  stop();
});

it("does not say that a command goes on that Ctrl-C has ended", () => {
  const { after, interrupt } = create();
  expect(after(full(2_000))).toBe("waiting: the disk is full\n");
  interrupt();
  expect(after(undefined)).toBe("");
});

// The calls of each key with their times, and the outside judge that looks for a legal order of them.

import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";

export interface Call {
  readonly kind: "read" | "stored" | "conflict" | "unknown";
  /** The value whose version a write has expected. Every value is unique, and "" stands for none. */
  readonly expect?: string | undefined;
  readonly value: string;
  /** In microseconds. */
  readonly start: number;
  readonly end: number;
}

export const microseconds = (): number => Math.round(performance.now() * 1_000);

export class Histories {
  readonly byKey = new Map<string, Call[]>();

  /** Notes a call that has just ended. */
  add(key: string, call: Omit<Call, "end">): void {
    const calls = this.byKey.get(key) ?? [];
    calls.push({
      ...call,
      end: call.kind === "unknown" ? Number.MAX_SAFE_INTEGER : microseconds(),
    });
    this.byKey.set(key, calls);
  }

  count(kind: Call["kind"]): number {
    return [...this.byKey.values()].flat().filter((call) => call.kind === kind).length;
  }
}

/** Downloads Porcupine, so it must run outside the namespaces. */
export function buildJudge(path: string): void {
  const cwd = fileURLToPath(new URL("../../../src/harnesses/linearizable/judge", import.meta.url));
  execFileSync("go", ["build", "-buildvcs=false", "-o", path], { cwd, stdio: "inherit" });
}

/** Returns the verdict on each history. */
export function judge(path: string, histories: readonly (readonly Call[])[]): string[] {
  const input = histories.map((calls) => JSON.stringify(calls)).join("\n");
  return execFileSync(path, { input, encoding: "utf8" }).trim().split("\n");
}

/** Returns the history in which one read misses one append that was acknowledged before it. */
export function withStaleRead(calls: readonly Call[]): Call[] {
  for (const { end, expect, kind, value } of calls) {
    const read = calls.find(
      (call) => call.kind === "read" && call.value === value && call.start > end,
    );
    if (kind === "stored" && expect && read !== undefined) {
      return calls.map((call) => (call === read ? { ...read, value: expect } : call));
    }
  }
  throw new Error("the history has no read behind an append");
}

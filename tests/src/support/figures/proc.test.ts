import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, expect, it } from "vitest";
import { cpuSeconds, peakBytes } from "./proc.js";

describe.runIf(process.platform === "linux")("/proc", () => {
  it("tells CPU time and memory of processes, and nothing of one that is gone", async () => {
    const own = [process.pid];
    expect(cpuSeconds(own)).toBeGreaterThan(0);
    expect(peakBytes(own)).toBeGreaterThan(1e6);
    const child = spawn("true");
    await once(child, "close");
    expect(cpuSeconds([child.pid ?? -1])).toBe(0);
    expect(peakBytes([child.pid ?? -1])).toBe(0);
  });
});

import { describe, expect, it } from "vitest";
import type { User } from "../security/login.js";
import { DailyLogins, MinuteLimit } from "./audited-logins.js";

const HOUR_MS = 3_600_000;

const userOf = (name: string, loginName = name): User => ({
  name,
  loginName,
  stored: "",
  expiresAtMs: Number.POSITIVE_INFINITY,
  rights: null,
});

describe("the logins of the audit", () => {
  it("are the first of a day, of each user and address, and none by a token", () => {
    const logins = new DailyLogins();
    const isFirst = (name: string, host: string, hours: number): boolean =>
      logins.isFirst(userOf(name), host, hours * HOUR_MS);
    expect(isFirst("billing", "10.0.0.1", 0)).toBe(true);
    expect(isFirst("billing", "10.0.0.1", 23)).toBe(false);
    expect(isFirst("billing", "10.0.0.2", 23)).toBe(true);
    expect(isFirst("shop", "10.0.0.1", 23)).toBe(true);
    // A program that logs in all the time is there every day.
    expect(isFirst("billing", "10.0.0.1", 24)).toBe(true);
    expect(logins.isFirst(userOf("shop", "mrt_0123456789abcdef"), "10.0.0.3", 0)).toBe(false);
  });

  it("are at most as many as allowed, in each minute again", () => {
    const limit = new MinuteLimit(2);
    const at = [0, 1, 2, 59_999, 60_000, 60_001, 60_002];
    expect(at.filter((nowMs) => limit.isExceeded(nowMs))).toEqual([2, 59_999, 60_002]);
  });
});

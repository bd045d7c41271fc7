import { describe, expect, it } from "vitest";
import { ByteBudget } from "./byte-budget.js";

describe("a byte budget", () => {
  it("takes requests up to its bound and tells what does not fit", () => {
    const budget = new ByteBudget(100);
    expect(budget.count(60)).toBe(true);
    expect(budget.count(40)).toBe(true);
    expect(budget.count(1)).toBe(false);
    budget.count(-1);
    budget.count(-60);
    expect(budget.count(60)).toBe(true);
  });

  it("is tight before it is full", () => {
    const budget = new ByteBudget(100);
    budget.count(75);
    expect(budget.isTight).toBe(false);
    budget.count(1);
    expect(budget.isTight).toBe(true);
  });

  it("calls everybody back once when there is room again", () => {
    const budget = new ByteBudget(100);
    budget.count(90);
    const calls: string[] = [];
    budget.whenRoom(() => calls.push("one"));
    budget.whenRoom(() => calls.push("two"));
    const leave = budget.whenRoom(() => calls.push("gone"));
    leave();
    budget.count(-10);
    expect(calls).toEqual([]);
    budget.count(-10);
    budget.count(-10);
    expect(calls).toEqual(["one", "two"]);
    expect(budget.usedBytes).toBe(60);
  });
});

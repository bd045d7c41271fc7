import { expect, it } from "vitest";
import { LagMeter } from "./lag.js";

it("counts from the newest record until it has caught up once", () => {
  const meter = new LagMeter();
  expect(meter.read(5_000, -1)).toEqual({ lagRecords: null, lagMs: null });
  meter.observe(10, 50, 5_000);
  expect(meter.read(5_000, 1_000)).toEqual({ lagRecords: 40, lagMs: 4_000 });
});

it("has no lag between two long polls, and a growing one when the source is silent", () => {
  const meter = new LagMeter();
  meter.observe(50, 50, 1_000);
  expect(meter.read(1_600, 0)).toEqual({ lagRecords: 0, lagMs: 0 });
  expect(meter.read(9_000, 0)).toEqual({ lagRecords: null, lagMs: 8_000 });
});

it("counts from the last end that it has reached, while the source stays ahead", () => {
  const meter = new LagMeter();
  meter.observe(0, 100, 1_000);
  meter.observe(100, 200, 2_000);
  meter.observe(150, 300, 3_000);
  expect(meter.read(3_000, 0)).toEqual({ lagRecords: 150, lagMs: 2_000 });
  meter.observe(200, 400, 4_000);
  expect(meter.read(4_000, 0).lagMs).toBe(2_000);
});

it("gives a lag without recent contact as a lower bound", () => {
  const meter = new LagMeter();
  meter.observe(10, 50, 1_000);
  expect(meter.read(9_000, 0)).toEqual({ lagRecords: 40, lagMs: 9_000, isStale: true });
});

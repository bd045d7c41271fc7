import { expect, it } from "vitest";
import { parseOptions } from "./options.js";

it("keeps the order of contenders, and repeated rates", () => {
  expect(parseOptions(["--only", "nats,millrace", "--rates", "500,0,0"])).toMatchObject({
    contenders: [{ name: "nats" }, { name: "millrace" }],
    rates: [500, 0, 0],
  });
});

it("refuses --apart for a consumer that cannot rest", () => {
  expect(parseOptions(["--apart", "--only", "millrace,kafka"]).apart).toBe(true);
  expect(() => parseOptions(["--apart", "--only", "millrace,nats"])).toThrow("--apart: ");
});

it.each([
  ["--rates", "5k"],
  ["--rates", "500,"],
  ["--rounds", "x"],
  ["--turns", "0"],
  ["--seconds", "1s"],
  ["--partitions", "0"],
  ["--brokers", "1,0"],
  ["--only", "redis"],
  ["--against", "no-such-checkout"],
  ["--data-dir", "no-such-directory"],
])("refuses %s %s", (flag, value) => {
  expect(() => parseOptions([flag, value])).toThrow(`${flag}: `);
});

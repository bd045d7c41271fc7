import { expect, test } from "vitest";
import { reachableUrl } from "./addresses.js";

test.each([
  ["ws://ops:8080", "http://ops:8080/millrace/", "ws://ops:8080/millrace"],
  ["ws://ops", "https://ops/a/b/index.html", "wss://ops/a/b"],
  ["ws://ops:9092", "http://ops:9092/", "ws://ops:9092"],
  ["ws://ops:9093", "http://ops:9092/millrace/", "ws://ops:9093"],
  ["wss://ops/node-2", "https://ops/node-1/", "wss://ops/node-2"],
])("a broker that advertises %s is dialled from %s at %s", (advertised, page, expected) => {
  expect(reachableUrl(advertised, new URL(page))).toBe(expected);
});

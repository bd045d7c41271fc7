import { expect, it } from "vitest";
import { murmur2 } from "../bytes/murmur2.js";
import { parseVersion, versionOfRecord, versionProblem } from "./key-version.js";

const bytes = new TextEncoder().encode("acct-17\u000ahello\u0000");
const key = bytes.subarray(0, 7);
const record = {
  bytes,
  keyStart: 0,
  keyLength: 7,
  end: bytes.length,
  offset: 2 ** 40,
  timestamp: 1_800_000_000_000,
};

it("keeps the form in which users have stored versions", () => {
  const version = versionOfRecord(record, "k3j9a2");
  expect(version).toMatchInlineSnapshot(`"e13wu1og.142ub4s.k3j9a2.ocpswo"`);
  expect(parseVersion(version)).toEqual({
    offset: 2 ** 40,
    keyHash: (murmur2(key) >>> 0).toString(36),
    origin: "k3j9a2",
  });
  expect(versionProblem(version, key)).toBeUndefined();
});

it("tells records at the same offset apart", () => {
  const others = [{}, { timestamp: record.timestamp + 1 }, { end: record.end - 1 }];
  expect(new Set(others.map((change) => versionOfRecord({ ...record, ...change }, "0"))).size).toBe(
    3,
  );
});

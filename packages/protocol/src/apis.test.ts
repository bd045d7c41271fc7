import { afterEach, describe, expect, it } from "vitest";
import { apis, commonVersions } from "./apis.js";

const { metadata } = apis;
const asKnown = { ...metadata };

/** As if this release knew other versions of `metadata`. */
function knows(minVersion: number, maxVersion: number): void {
  Object.assign(metadata, { minVersion, maxVersion });
}
afterEach(() => void Object.assign(metadata, asKnown));

describe("the versions that both sides know", () => {
  it.each([
    ["the same range", [0, 3], [0, 3], 3],
    ["a receiver of an older release", [0, 3], [0, 1], 1],
    ["a receiver of a newer release", [0, 3], [2, 5], 3],
    ["a receiver that dropped all of ours", [0, 3], [4, 5], undefined],
    ["a receiver that has none of ours yet", [2, 3], [0, 1], undefined],
  ] as const)("%s", (_what, own, offered, expected) => {
    knows(own[0], own[1]);
    const [minVersion, maxVersion] = offered;
    const versions = commonVersions([{ apiKey: metadata.key, minVersion, maxVersion }]);
    expect(versions.get(metadata.key)).toBe(expected);
  });

  it("leave out APIs that one side does not have", () => {
    const versions = commonVersions([{ apiKey: 9_999, minVersion: 0, maxVersion: 0 }]);
    expect(versions.size).toBe(0);
  });
});

it("gives each API a key of its own", () => {
  const keys = Object.values(apis).map(({ key }) => key);
  expect(keys.filter((key, index) => keys.indexOf(key) !== index)).toEqual([]);
});

import { describe, expect, it } from "vitest";
import { fromHex, readVectors, toHex } from "../test-support/fixtures.js";
import {
  decodeOffsetProgress,
  encodeOffsetProgress,
  type OffsetProgress,
} from "./offset-progress.js";

describe("what is committed beside an offset", () => {
  const progress: OffsetProgress = {
    done: [
      { open: 1, done: 3 },
      { open: 2, done: 5 },
    ],
    attempts: [{ distance: 0, attempts: 2 }],
    isRunning: true,
  };

  it("has the bytes of the offsetCommit vector", () => {
    const bytes = encodeOffsetProgress(progress);
    expect(JSON.stringify(readVectors("messages.json"))).toContain(`"h'${toHex(bytes)}'"`);
    expect(decodeOffsetProgress(bytes)).toEqual(progress);
  });

  it("says whether its attempts were those of a list", () => {
    const hex = "a464646f6e658068617474656d707473818200036669734c697374f569697352756e6e696e67f4";
    const list = {
      done: [],
      attempts: [{ distance: 0, attempts: 3 }],
      isList: true,
      isRunning: false,
    };
    expect(toHex(encodeOffsetProgress(list))).toBe(hex);
    expect(decodeOffsetProgress(fromHex(hex))).toEqual(list);
  });

  it("needs only what is done", () => {
    expect(decodeOffsetProgress(fromHex("a164646f6e6580"))).toEqual({
      done: [],
      attempts: [],
      isRunning: false,
    });
  });

  it("stores the end of the first pass", () => {
    const bytes = fromHex("a264646f6e658069666972737450617373820701");
    expect(decodeOffsetProgress(bytes).firstPass).toEqual({ offset: 7, leaderEpoch: 1 });
  });

  it("refuses anything else", () => {
    expect(() => decodeOffsetProgress(fromHex("80"))).toThrow(/INVALID_REQUEST/);
    expect(() => decodeOffsetProgress(fromHex("a1"))).toThrow(/INVALID_REQUEST/);
  });
});

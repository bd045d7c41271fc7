import { describe, expect, it } from "vitest";
import { applyRecord } from "../../image/apply.js";
import { emptyImage, type MutableMetadataImage } from "../../image/metadata-image.js";
import { type Token, tokenRecord, tokens } from "../../security/tokens.js";
import type { CommandContext, CommandOutcome } from "../command.js";
import { alterUsers, type UserChange } from "./alter-users.js";
import { createToken } from "./tokens.js";

const context = { nowMs: 1_000, randomUuid: () => "uuid" } as unknown as CommandContext;
const verifier = { salt: "", iterations: 4096, storedKey: "", serverKey: "" };

/** "NONE", or the error. */
function run<R>(image: MutableMetadataImage, outcome: CommandOutcome<R>): string {
  for (const record of outcome.ok ? outcome.records : []) {
    applyRecord(image, record);
  }
  return outcome.ok ? "NONE" : outcome.error;
}

const alter = (image: MutableMetadataImage, name: string, change: UserChange["change"]): string =>
  run(image, alterUsers(image, { users: [{ name, change, verifier }] }, context));

const idOf = (count: number): string => `mrt_${count.toString(16).padStart(16, "0")}`;

describe("tokens", () => {
  it("never act for a namesake of their owner who is created later", () => {
    const image = emptyImage();
    const rest = { createdAtMs: 0, expiresAtMs: 1_000_000, verifier, rights: null };
    for (const [count, owner] of ["shop", "other"].entries()) {
      const token: Token = { tokenId: idOf(count), owner, ...rest };
      applyRecord(image, tokenRecord(token.tokenId, token));
    }
    expect(alter(image, "shop", "create")).toBe("NONE");
    expect(tokens(image).map(({ owner }) => owner)).toEqual(["other"]);
  });

  it("are read a few times for each creation, and swept out when they have expired", () => {
    const image = emptyImage();
    expect(alter(image, "shop", "create")).toBe("NONE");
    const iterate = image.configs[Symbol.iterator].bind(image.configs);
    let visits = 0;
    image.configs[Symbol.iterator] = () => {
      visits += image.configs.size;
      return iterate();
    };
    const create = (count: number, nowMs: number): string => {
      const request = { tokenId: idOf(count), owner: "shop", lifetimeMs: 1_000, verifier };
      return run(image, createToken(image, { ...request, rights: null }, { ...context, nowMs }));
    };
    for (let count = 0; count < 4_100; count++) {
      expect(create(count, count < 3_900 ? 0 : 5_000)).toBe("NONE");
    }
    expect(visits).toBeLessThan(25 * 4_100);
    expect([tokens(image).length, [...image.tokenCounts]]).toEqual([200, [["shop", 200]]]);
  });

  it("are left for others, however many one user creates", () => {
    const image = emptyImage();
    let count = 0;
    const add = (owner: string): void => {
      const token = { tokenId: idOf(++count), owner, verifier, rights: null };
      const record = tokenRecord(token.tokenId, { ...token, createdAtMs: 0, expiresAtMs: 9_000 });
      applyRecord(image, record);
    };
    const create = (owner: string, nowMs = 1_000): string => {
      const request = { tokenId: idOf(++count), owner, lifetimeMs: 60_000, verifier, rights: null };
      return run(image, createToken(image, request, { ...context, nowMs }));
    };
    expect(alter(image, "greedy", "create")).toBe("NONE");
    expect(alter(image, "shop", "create")).toBe("NONE");
    while (count < 4_999) {
      add("greedy");
    }
    expect(create("greedy")).toBe("NONE");
    expect(create("greedy")).toBe("POLICY_VIOLATION");
    expect(create("shop")).toBe("NONE");
    // Those that have ended do not count.
    expect(create("greedy", 9_000)).toBe("NONE");
  });
});

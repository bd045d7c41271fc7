import { apis } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { type ConnectionState, mayCall, refusalOf } from "./admission.js";

const client: ConnectionState = {
  hasSaidHello: true,
  standing: "client",
  isStopping: false,
  fits: true,
};
const call = (apiKey: number, caller: Partial<ConnectionState> = {}, apiVersion = 0) =>
  refusalOf({ apiKey, apiVersion }, { ...client, ...caller })?.error;

describe("who may call an API", () => {
  it.each([
    ["unauthenticated", "anyone", true],
    ["unauthenticated", "client", false],
    ["unauthenticated", "node", false],
    ["client", "anyone", true],
    ["client", "client", true],
    ["client", "node", false],
    ["node", "anyone", true],
    ["node", "client", true],
    ["node", "node", true],
  ] as const)("a %s, one for %s: %s", (standing, caller, expected) => {
    expect(mayCall(standing, { caller })).toBe(expected);
  });

  it.each([
    ["who has not said hello", { hasSaidHello: false }, ["hello"]],
    ["who has", {}, ["hello", "authenticate"]],
  ])("is hardly any for an unauthenticated client %s", (_what, caller, expected) => {
    const open = Object.entries(apis).filter(
      ([, { key }]) => call(key, { standing: "unauthenticated", ...caller }) === undefined,
    );
    expect(open.map(([name]) => name)).toEqual(expected);
    expect(call(999, { standing: "unauthenticated" })).toBe("ILLEGAL_SASL_STATE");
  });
});

describe("a client's request", () => {
  it("is served when the API and its version exist", () => {
    expect(call(apis.metadata.key)).toBeUndefined();
    expect(call(999)).toBe("UNSUPPORTED_VERSION");
    expect(call(apis.metadata.key, {}, apis.metadata.maxVersion + 1)).toBe("UNSUPPORTED_VERSION");
  });

  it("is refused while the broker stops or has no room", () => {
    expect(call(apis.metadata.key, { isStopping: true })).toBe("BROKER_NOT_AVAILABLE");
    expect(call(apis.raft.key, { isStopping: true, standing: "node" })).toBeUndefined();
    expect(call(apis.metadata.key, { fits: false })).toBe("BROKER_OVERLOADED");
  });
});

import { DialError } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { connectError } from "./connection-errors.js";

const refused = (status: number, reason: string): string =>
  connectError(
    "ws://b:1",
    new DialError("REJECTED", `ws://b:1 responded with ${status}: ${reason}`, { status }),
  ).reason;

describe("an upgrade that is refused", () => {
  it("is a matter of time with HTTP 503, and no question about origins", () => {
    expect(refused(503, "the broker is starting")).toBe(
      "ws://b:1: takes no connections at the moment (ws://b:1 responded with 503: the broker is starting)",
    );
  });

  it("asks else what listens there, and about the origin", () => {
    expect(refused(403, "no")).toMatch(/HTTP 403; is it a Millrace broker, .* this origin\?/);
  });
});

import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { wireErrorOf } from "./wire-error.js";

it("lets a client repeat a request for which another node could not be reached", () => {
  const { error } = wireErrorOf(new MillraceError("CONNECTION_FAILED"));
  expect([error, new MillraceError(error).retriable]).toEqual(["NETWORK_EXCEPTION", true]);
});

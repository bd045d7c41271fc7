import { describe, expect, it } from "vitest";
import { kindOfFailure } from "./failure-kind.js";

describe("the kind of a failure", () => {
  it.each([
    ["order 7 has no customer", "order # has no customer"],
    ["order 4711: no customer 8a6c1f00", "order #: no customer #"],
    ["orders-2@17 costs 12.50, not 9", "# costs #, not #"],
    ["connect ECONNREFUSED 10.0.0.7:5432", "connect ECONNREFUSED #"],
    ["too old: 2026-03-01T10:07:33.123Z", "too old: #-#Z"],
    ["SMTP 550 mailbox bounce3@shop.example is full", "SMTP 550 mailbox # is full"],
    ["HTTP 404", "HTTP 404"],
    ["the gateway returned 410 for order 503", "the gateway returned 410 for order #"],
    ["HTTP/1.1 503 for order 12", "HTTP/1.1 503 for order #"],
    ["Request failed with status code 409", "Request failed with status code 409"],
    ["statusCode: 409, order 31", "statusCode: 409, order #"],
  ])("leaves out what is about one record: %s", (cause, kind) => {
    expect(kindOfFailure(cause)).toBe(kind);
  });
});

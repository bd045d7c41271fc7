import { describe, expect, it } from "vitest";
import { applyRecord } from "../../image/apply.js";
import { emptyImage, type MutableMetadataImage } from "../../image/metadata-image.js";
import { parseQuotas, storedQuotas } from "../../security/quotas.js";
import type { CommandContext } from "../command.js";
import { alterClientQuotas, type QuotaChange } from "./alter-client-quotas.js";

let lastUuid = 0;
const context = { randomUuid: () => String(++lastUuid) } as unknown as CommandContext;

/** "NONE", or why nothing was done. */
function change(image: MutableMetadataImage, quotas: QuotaChange[], validateOnly = false): string {
  const outcome = alterClientQuotas(image, { quotas, validateOnly }, context);
  for (const record of outcome.ok ? outcome.records : []) {
    applyRecord(image, record);
  }
  return outcome.ok ? "NONE" : `${outcome.error}: ${outcome.message}`;
}

const quota = (
  user: string | null,
  clientId: string | null,
  ...changes: QuotaChange["changes"]
): QuotaChange => ({ user, clientId, changes });

describe("quotas", () => {
  it("are refused for a name that no user has, but can be removed", () => {
    const withValue = (value) => [quota("billing ", null, { key: "producer_byte_rate", value })];
    expect(change(emptyImage(), withValue(1_000))).toMatch(/^INVALID_REQUEST/);
    expect(change(emptyImage(), withValue(null))).toBe("NONE");
  });

  it("change limit by limit, and go with the last one", () => {
    const image = emptyImage();
    const bytes = { key: "producer_byte_rate", value: 1_000 } as const;
    const time = { key: "request_percentage", value: 20 } as const;
    expect(change(image, [quota("alice", null, bytes), quota("*", "web", time)])).toBe("NONE");
    expect(change(image, [quota("alice", null, time)])).toBe("NONE");
    expect(parseQuotas(storedQuotas(image))).toEqual([
      {
        user: "alice",
        clientId: null,
        limits: { producer_byte_rate: 1_000, request_percentage: 20 },
      },
      { user: "*", clientId: "web", limits: { request_percentage: 20 } },
    ]);
    const before = storedQuotas(image);
    expect(change(image, [quota("alice", null, { ...time, value: null })], true)).toBe("NONE");
    expect(storedQuotas(image)).toBe(before);
    const none = { key: "request_percentage", value: null } as const;
    expect(change(image, [quota("*", "web", none), quota("bob", null, none)])).toBe("NONE");
    expect(change(image, [quota("alice", null, none, { ...bytes, value: null })])).toBe("NONE");
    // Brokers look whether there is any with each request.
    expect(storedQuotas(image)).toBeUndefined();
  });

  it("are refused where they would mean nothing, together with all others of the request", () => {
    const image = emptyImage();
    const connections = { key: "max_connections", value: 5 } as const;
    const good = quota("alice", null, connections);
    for (const [bad, reason] of [
      [quota(null, null, connections), "for a user"],
      [quota("", null, connections), "for a user"],
      [quota("alice", "", connections), "client id"],
      [quota("alice", "web", connections), "connections.max"],
      [quota("ANONYMOUS", null, connections), "connections.max"],
      [quota("alice", null, { key: "request_percentage", value: 101 }), "100 is all"],
    ] as const) {
      expect(change(image, [good, bad])).toMatch(new RegExp(`^INVALID_REQUEST: .*${reason}`));
    }
    expect(storedQuotas(image)).toBeUndefined();
  });
});

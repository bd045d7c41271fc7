import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { SchemaLease } from "./schema-lease.js";
import { SchemaRegistry } from "./schema-registry.js";

const version = { subject: "s", version: 1, id: 7 };

function leaseWith(respond) {
  const world = { nowMs: 0, warnings: [] };
  const client = {
    runtime: {
      clock: { monotonicMs: () => world.nowMs },
      logger: { warn: (fields) => world.warnings.push(fields) },
    },
    retry: (attempt) => attempt(0, 1_000),
    request: async () => ({ body: await respond(world) }),
  };
  return { world, lease: new SchemaLease(new SchemaRegistry(client), [version]) };
}

it("counts a lease from the request, and is due before it ends", async () => {
  const { lease, world } = leaseWith((each) => {
    each.nowMs += 400;
    return { status: 200, body: JSON.stringify(version) };
  });
  expect(lease.state).toBe("ended");
  expect(await lease.renew()).toBeUndefined();
  const states = [1_000, 1_999, 2_000].map((nowMs) => {
    world.nowMs = nowMs;
    return lease.state;
  });
  expect(states).toEqual(["valid", "due", "ended"]);
});

it.each([
  ["is gone", 404, { message: "not found" }],
  ["has another id", 200, { id: 8 }],
])("reports a version that %s", async (_, status, content) => {
  const { lease } = leaseWith(() => ({ status, body: JSON.stringify(content) }));
  expect([await lease.renew(), lease.state]).toEqual([version, "ended"]);
});

it("warns and lets the writer go on while the registry is unavailable", async () => {
  const { lease, world } = leaseWith(() =>
    Promise.reject(new MillraceError("COORDINATOR_NOT_AVAILABLE")),
  );
  expect([await lease.renew(), lease.state]).toEqual([undefined, "valid"]);
  expect(world.warnings).toMatchObject([{ subjects: ["s"] }]);
});

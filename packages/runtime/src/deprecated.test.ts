import { describe, expect, it } from "vitest";
import { RecordedConnection, testLimits, until } from "./contract/network-subject.js";
import type { AcceptedConnection, ServerRuntime } from "./index.js";
import { createNodeRuntime } from "./node/index.js";
import { Simulation } from "./sim/index.js";

async function exchange({ clock, network }: ServerRuntime, host: string) {
  const { maxFrameBytes: _, ...limits } = { ...testLimits, maxMessageBytes: 10 };
  const accepted: RecordedConnection<AcceptedConnection>[] = [];
  const listener = await network.listen({
    host,
    port: 0,
    limits: limits as never,
    allowUpgrade: () => true,
    onHttpRequest: () => ({ status: 404, body: "" }),
    onConnection: (connection) => {
      connection.setMaxMessageBytes?.(100);
      const recorded = new RecordedConnection(connection);
      accepted.push(recorded);
      return recorded;
    },
  });
  const dialed = await network.dial(
    `ws://${host}:${listener.port}`,
    { maxMessageBytes: 20, connectTimeoutMs: 10_000 } as never,
    (connection) => new RecordedConnection(connection),
  );
  dialed.send([new Uint8Array(100)]);
  await until(clock, () => accepted[0]?.messages.length === 1);
  accepted[0]?.connection.send([new Uint8Array(21)]);
  await until(clock, () => accepted[0]?.closes.length === 1);
  await listener.close();
  return accepted[0]?.closes[0]?.code;
}

describe("maxMessageBytes and setMaxMessageBytes set the frame limit", () => {
  it("on Node", async () => {
    expect(await exchange(createNodeRuntime(), "127.0.0.1")).toBe(1009);
  });

  it("in a simulation", async () => {
    const simulation = new Simulation({ seed: 1 });
    const runtime = simulation.node("one").runtime();
    expect(await simulation.run(() => exchange(runtime, "one"))).toBe(1009);
  });
});

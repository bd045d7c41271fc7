import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { afterInput } from "./after-input.js";

const limits = {
  maxFrameBytes: 1 << 20,
  maxPartialBytes: 1 << 20,
  partialMessageTimeoutMs: 10_000,
  maxConnections: 10,
  handshakeTimeoutMs: 1_000,
};

it("comes after the messages that arrived while the process stood still", async () => {
  const simulation = new Simulation({ seed: 1 });
  const [member, coordinator] = [simulation.node("member"), simulation.node("coordinator")];
  const order: string[] = [];
  await simulation.run(async () => {
    const { clock, network } = coordinator.runtime();
    await network.listen({
      host: "0.0.0.0",
      port: 9092,
      limits,
      allowUpgrade: () => true,
      onConnection: () => ({ onMessage: () => order.push("heartbeat"), onClose: () => {} }),
      onHttpRequest: () => ({ status: 404, body: "" }),
    });
    const dial = { maxFrameBytes: 1 << 20, connectTimeoutMs: 5_000 };
    const url = "ws://coordinator:9092/";
    const connection = await member
      .runtime()
      .network.dial(url, dial, () => ({ onMessage: () => {}, onClose: () => {} }));
    clock.setTimer(1_000, () => {
      order.push("timer");
      afterInput(clock, () => order.push("decision"));
    });
    coordinator.pause(5_000);
    await simulation.sleep(500);
    for (let count = 0; count < 3; count++) {
      connection.send([Uint8Array.of(1)]);
    }
    await simulation.sleep(10_000);
  });
  expect(order).toEqual(["timer", "heartbeat", "heartbeat", "heartbeat", "decision"]);
});

import { expect, it } from "vitest";
import { codeOf, inWorld } from "../test-support/world.js";

it.each([
  { silentDials: 0, code: "none", seconds: 0, dials: 1 },
  { silentDials: 2, code: "none", seconds: 4, dials: 3 },
  { silentDials: 9, code: "CONNECTION_FAILED", seconds: 10, dials: 5 },
])(
  "needs $seconds s when a load balancer sends $silentDials dials to a dead machine",
  ({ silentDials, ...expected }) =>
    inWorld(async (world) => {
      await world.broker("broker");
      const { clock, network } = world.runtime();
      let dials = 0;
      const dial: typeof network.dial = async (url, options, attach) => {
        if (++dials > silentDials) {
          return await network.dial(url, options, attach);
        }
        await clock.sleep(options.connectTimeoutMs, options.signal);
        throw new Error("no response");
      };
      const client = world.client({ runtime: world.runtime({ network: { dial } }) });
      const startMs = clock.monotonicMs();
      const code = await codeOf(client.request("any", "describeCluster", {}));
      const seconds = Math.round((clock.monotonicMs() - startMs) / 1_000);
      await clock.sleep(20_000);
      expect({ code, seconds, dials }).toEqual(expected);
    }),
);

it("reaches a broker within two seconds after its name leads to it again", () =>
  inWorld(async (world) => {
    await world.broker("broker");
    const { clock, network } = world.runtime();
    let staleUntilMs = 0;
    const dial: typeof network.dial = async (url, options, attach) => {
      if (clock.monotonicMs() >= staleUntilMs) {
        return await network.dial(url, options, attach);
      }
      await clock.sleep(options.connectTimeoutMs, options.signal);
      throw new Error("no response");
    };
    const client = world.client({ runtime: world.runtime({ network: { dial } }) });
    await client.request("any", "describeCluster", {});
    staleUntilMs = clock.monotonicMs() + 1_000;
    await client.request({ nodeId: 1 }, "describeCluster", {}, { channel: "fetch" });
    expect(clock.monotonicMs() - staleUntilMs).toBeGreaterThan(0);
    expect(clock.monotonicMs() - staleUntilMs).toBeLessThan(2_000);
  }));

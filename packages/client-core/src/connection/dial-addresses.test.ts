import { describe, expect, it } from "vitest";
import { inWorld } from "../test-support/world.js";
import { parseBootstrap } from "./bootstrap.js";
import { DialAddresses } from "./dial-addresses.js";

const addressesOf = (bootstrap) => new DialAddresses(parseBootstrap(bootstrap));

describe("the URL for an advertised address", () => {
  it.each([
    ["wss://log:8443", "ws://log:8443", "wss://log:8443"],
    ["wss://log", "ws://LOG", "wss://log"],
    ["wss://log", "ws://log:443", "wss://log"],
    ["wss://log:443", "ws://log", "wss://log:443"],
    ["wss://log:80", "ws://log", "wss://log:80"],
    ["wss://[::1]:8443", "ws://[::1]:8443", "wss://[::1]:8443"],
    ["wss://log/millrace?a=1", "ws://log", "wss://log/millrace?a=1"],
    ["wss://log/any", "ws://log/node/1", "wss://log/node/1"],
    ["ws://other,wss://log", "ws://log", "wss://log"],
    ["wss://log", "wss://other", "wss://other"],
    ["wss://log,ws://one", "ws://other", "ws://other"],
    ["ws://log", "ws://other", "ws://other"],
    ["wss://log:9092,ws://log:9092", "ws://log:9092", "ws://log:9092"],
  ])("given %s, %s is dialed as %s", (bootstrap, advertised, dialed) => {
    expect(addressesOf(bootstrap).urlFor(advertised)).toBe(dialed);
  });

  it.each([
    ["wss://log", "ws://log:80"],
    ["wss://log", "ws://log:9092"],
    ["wss://log:8443", "ws://log"],
    ["wss://log", "ws://other"],
  ])("given %s, %s is refused", (bootstrap, advertised) => {
    expect(() => addressesOf(bootstrap).urlFor(advertised)).toThrow("--advertise wss://");
  });

  it("keeps TLS for an address that a broker advertised with it before", () => {
    const addresses = addressesOf("wss://log");
    addresses.urlFor("wss://two:9092");
    expect(addresses.urlFor("ws://two:9092")).toBe("wss://two:9092");
  });

  it("is what a client dials on each of its channels", () =>
    inWorld(async (world) => {
      await world.broker("broker");
      const { network } = world.runtime();
      const dialed = [];
      // This network stands for a proxy that ends TLS.
      const dial = (url, ...rest) => {
        dialed.push(url);
        return network.dial(url.replace("wss:", "ws:"), ...rest);
      };
      const runtime = world.runtime({ network: { dial } });
      const client = world.client({ bootstrap: "wss://broker:9092", runtime });
      await client.metadata.refresh();
      const [{ nodeId }] = client.metadata.brokers;
      await client.request({ nodeId }, "describeCluster", {}, { channel: "control" });
      expect(dialed).toEqual(["wss://broker:9092", "wss://broker:9092"]);
    }));
});

// The rules that depend on time or on the broker's address. tests/src/integration/http has the rest.

import type { HttpResponse } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { createTopic, World } from "../../testing/simulated-broker.js";

const decoder = new TextDecoder();
const textOf = (body: HttpResponse["body"]) =>
  typeof body === "string" ? body : decoder.decode(body);

function withTopic(test: (all) => Promise<void>) {
  return World.run(async (all) => {
    const { client, world } = all;
    await createTopic(client, "t");
    const node = world.simulation.node("client");
    const request = (query: string, options = {}) =>
      node.request(`http://broker:9092/v1/topics/t${query}`, options);
    const secondsOf = async (work: () => Promise<unknown>) => {
      const startMs = world.clientRuntime.clock.monotonicMs();
      await work();
      return Math.round((world.clientRuntime.clock.monotonicMs() - startMs) / 1000);
    };
    await test({ ...all, request, secondsOf });
  });
}

describe("the HTTP API", () => {
  it("ends an empty long poll after 25 seconds", () =>
    withTopic(async ({ request, secondsOf }) => {
      const poll = async () => {
        const { body } = await request("?live=long-poll");
        expect(JSON.parse(textOf(body))).toMatchObject({ records: [], upToDate: true });
      };
      expect(await secondsOf(poll)).toBe(25);
    }));

  it("writes a comment into a silent stream within 15 seconds", () =>
    withTopic(async ({ request, secondsOf }) => {
      const { stream } = await request("?live=sse");
      const untilComment = async () => {
        for await (const chunk of stream) {
          if (textOf(chunk).startsWith(":")) {
            return;
          }
        }
        throw new Error("the stream has ended");
      };
      expect(await secondsOf(untilComment)).toBeLessThanOrEqual(15);
    }));

  it("holds writers and readers to their quotas", () =>
    withTopic(async ({ client, request, secondsOf }) => {
      const changes = ["producer_byte_rate", "consumer_byte_rate"].map((key) => ({
        key,
        value: 10_000,
      }));
      const altered = await client.request("alterClientQuotas", {
        quotas: [{ user: "*", clientId: null, changes }],
      });
      expect(altered.error).toBe("NONE");
      const tenTimes = (query: string, options = {}) =>
        secondsOf(async () => {
          for (let count = 0; count < 10; count++) {
            expect((await request(query, options)).status).toBe(200);
          }
        });
      expect(await tenTimes("", { method: "POST", body: "x".repeat(10_000) })).toBe(9);
      expect(await tenTimes("?limit=1")).toBe(8);
    }));

  it("refuses anonymous reads under a public name that the broker was not given", () =>
    withTopic(async ({ request }) => {
      const hosts = ["rebound.example.com", "broker:9092", "millrace", "a.b.svc", "10.0.0.1:9092"];
      const responses = await Promise.all(hosts.map((host) => request("", { headers: { host } })));
      expect(responses.map(({ status }) => status)).toEqual([421, 200, 200, 200, 200]);
    }));

  it.each(["/metrics", "/subjects"])("refuses %s under such a name too", (path) =>
    withTopic(async ({ world }) => {
      const statusAt = async (host) =>
        (
          await world.simulation
            .node("client")
            .request(`http://broker:9092${path}`, { headers: { host } })
        ).status;
      expect([await statusAt("rebound.example.com"), await statusAt("broker")]).toEqual([421, 200]);
    }),
  );
});

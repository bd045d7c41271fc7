import { expect, it } from "vitest";
import { outdatedClients } from "./outdated-clients.js";

it("names each outdated client once, and no other software", async () => {
  const clients = [
    { clientId: "billing", software: "millrace-js 0.10.0", address: "10.0.0.7:5001" },
    { clientId: "billing", software: "millrace-js 0.10.0", address: "10.0.0.7:5002" },
    { clientId: "shop", software: "millrace-js 0.11.0", address: "10.0.0.8:5001" },
    { clientId: "legacy", software: "kafkajs 0.10.0", address: "10.0.0.9:5001" },
  ];
  const client = { request: async () => ({ body: { clients } }) };
  expect(await outdatedClients({ client }, [0, 1], { timeoutMs: 1_000 })).toEqual([
    expect.stringContaining("billing at 10.0.0.7 runs Millrace 0.10.0"),
  ]);
});

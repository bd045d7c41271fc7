import { request } from "node:http";
import { buffer } from "node:stream/consumers";
import { describe, expect, it } from "vitest";
import { httpContract } from "../../test-support/contract/index.js";
import { nodeNetwork } from "../network/node-network.js";
import { nodeClock } from "../node-clock.js";

describe("Node's listener", () => {
  httpContract(
    { describe, it, expect },
    {
      create: () => ({
        network: nodeNetwork,
        peer: nodeNetwork,
        clock: nodeClock,
        request: (url, { method = "GET", body } = {}) =>
          new Promise((resolve, reject) => {
            const sent = request(url, { method, agent: false }, (response) => {
              const status = response.statusCode ?? 0;
              response.on("error", () => {});
              resolve(
                response.headers["content-length"] === undefined
                  ? { status, body: "", stream: response }
                  : buffer(response).then((bytes) => ({ status, body: bytes })),
              );
            });
            sent.on("error", reject).end(body);
          }),
      }),
    },
  );
});

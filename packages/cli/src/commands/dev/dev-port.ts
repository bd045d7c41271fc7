// Which port `millrace dev` takes: the usual one, unless something else has it. On many desks that
// is an Apache Kafka.

import { get } from "node:http";
import { createServer } from "node:net";
import { InvalidArgumentError } from "commander";
import { parseCount } from "../../parse.js";

const PORT_MAX = 65_535;
const ATTEMPTS = 50;
const ASK_TIMEOUT_MS = 1_000;

export interface DevPort {
  readonly port: number;
  /** A Millrace listens there already. */
  readonly isMillrace: boolean;
}

export function parsePort(text: string): number {
  const port = parseCount(text);
  if (port > PORT_MAX) {
    throw new InvalidArgumentError(`Expected a port from 0 to ${PORT_MAX}.`);
  }
  return port;
}

export async function findPort(wanted: number): Promise<DevPort> {
  if (wanted === 0 || (await isFree(wanted))) {
    return { port: wanted, isMillrace: false };
  }
  if (await isMillrace(wanted)) {
    return { port: wanted, isMillrace: true };
  }
  for (let port = wanted + 1; port <= Math.min(PORT_MAX, wanted + ATTEMPTS); port++) {
    if (await isFree(port)) {
      return { port, isMillrace: false };
    }
  }
  return { port: 0, isMillrace: false };
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}

/** Something else may speak no HTTP, no JSON, or nothing at all. */
function isMillrace(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const request = get({ host: "127.0.0.1", port, path: "/health", timeout: ASK_TIMEOUT_MS });
    request.on("timeout", () => request.destroy());
    request.on("close", () => resolve(false));
    request.on("error", () => resolve(false));
    request.on("response", (response) => {
      let text = "";
      response.setEncoding("utf8");
      response.on("data", (part: string) => {
        text = (text + part).slice(0, 10_000);
      });
      response.on("end", () => resolve(/"clusterId":/.test(text)));
      response.on("error", () => resolve(false));
    });
  });
}

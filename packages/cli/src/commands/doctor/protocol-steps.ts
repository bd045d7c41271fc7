// The doctor's steps from the WebSocket upward: the upgrade, `hello`, the addresses that metadata
// names, and a record there and back.

import { randomBytes } from "node:crypto";
import { request as httpRequest } from "node:http";
import { Admin, type ClusterDescription } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { apis, decodeResponseFrame, encodeRequest, type ResponseOf } from "@millrace/protocol";
import type { Connection } from "@millrace/runtime";
import { SUB_PROTOCOL } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { describeError } from "../../describe-error.js";
import { Unhealthy } from "./check.js";
import { type Address, openSocket } from "./network-steps.js";

export type Hello = ResponseOf<"hello">;

interface UpgradeResponse {
  readonly status: number;
  readonly protocol: string | undefined;
  readonly body: string;
}

const REFUSAL_CHARACTERS_MAX = 1_000;

function upgrade(
  address: Address,
  options: { readonly origin: string | undefined; readonly timeoutMs: number },
): Promise<UpgradeResponse> {
  const headers = {
    Connection: "Upgrade",
    Upgrade: "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": randomBytes(16).toString("base64"),
    "Sec-WebSocket-Protocol": SUB_PROTOCOL,
    ...(options.origin === undefined ? {} : { Origin: options.origin }),
  };
  const target = address.url.replace(/^wss?/, "http");
  const request = httpRequest(target, { headers, createConnection: () => openSocket(address) });
  return new Promise((resolve, reject) => {
    request.setTimeout(options.timeoutMs, () => request.destroy(new Error("no response in time")));
    request.once("upgrade", (response, socket) => {
      socket.destroy();
      const protocol = response.headers["sec-websocket-protocol"];
      resolve({ status: response.statusCode ?? 0, protocol, body: "" });
    });
    request.once("response", (response) => {
      let body = "";
      response.setEncoding("utf8");
      response.on("data", (text: string) => {
        body = (body + text).slice(0, REFUSAL_CHARACTERS_MAX);
      });
      response.once("close", () =>
        resolve({ status: response.statusCode ?? 0, protocol: undefined, body }),
      );
    });
    request.once("error", (error) => {
      reject(
        new Unhealthy(
          `the upgrade failed: ${error.message}`,
          "Check proxies in between: they must pass WebSockets on.",
          { cause: error },
        ),
      );
    });
    request.end();
  });
}

/** @throws Unhealthy */
export async function checkUpgrade(
  address: Address,
  options: { readonly origin: string | undefined; readonly timeoutMs: number },
): Promise<string> {
  const { body, protocol, status } = await upgrade(address, options);
  const from = options.origin === undefined ? "" : ` for pages of ${options.origin}`;
  if (status === 101 && protocol === SUB_PROTOCOL) {
    return `upgraded to ${SUB_PROTOCOL}${from}`;
  }
  if (status === 101) {
    throw new Unhealthy(
      `the WebSocket opens with the sub-protocol ${protocol ?? "none"} instead of ${SUB_PROTOCOL}`,
      "A broker of another version, or a proxy that drops Sec-WebSocket-Protocol.",
    );
  }
  if (status === 403 && options.origin !== undefined) {
    throw new Unhealthy(
      `pages of ${options.origin} are refused: ${body.trim()}`,
      `Start the broker with --allow-origin ${options.origin}.`,
    );
  }
  throw new Unhealthy(
    `the WebSocket upgrade is refused with ${status}: ${body.trim().slice(0, 200)}`,
    status === 503
      ? "The broker is full, starting or stopping. `millrace cluster health` gets into a full one."
      : "Check proxies in between: they must pass WebSockets on.",
  );
}

const HELLO_FRAME_BYTES_MAX = 1024 * 1024;

/** Dials and sends `hello`. @throws Unhealthy */
export async function sayHello(address: Address, timeoutMs: number): Promise<Hello> {
  const answered = new Promise<Uint8Array>((resolve, reject) => {
    const fail = (message: string): void =>
      reject(new Unhealthy(message, "Read the broker's log for the reason."));
    let dialed: Connection | undefined;
    const timer = setTimeout(() => {
      fail("hello gets no response");
      // An open socket to a frozen broker would keep the command from ending.
      dialed?.terminate();
    }, timeoutMs);
    const limits = { maxFrameBytes: HELLO_FRAME_BYTES_MAX, connectTimeoutMs: timeoutMs };
    createNodeRuntime({ tls: address.trust })
      .network.dial(address.url, limits, (connection) => ({
        onMessage: (message) => {
          clearTimeout(timer);
          resolve(message.slice());
          connection.close();
        },
        onClose: ({ code, reason }) => {
          clearTimeout(timer);
          fail(`the connection is closed during hello: ${code} ${reason}`);
        },
      }))
      .then((connection) => {
        dialed = connection;
        connection.send(
          encodeRequest("hello", 1, {
            software: "millrace-doctor",
            softwareVersion: "0",
            clientId: "millrace-doctor",
            clusterId: null,
          }),
        );
      })
      .catch((error: unknown) => {
        clearTimeout(timer);
        fail(error instanceof Error ? error.message : String(error));
      });
  });
  const frame = decodeResponseFrame(await answered);
  if (frame.errorCode !== 0) {
    throw new Unhealthy(
      `hello is refused with error ${frame.errorCode}`,
      "Read the broker's log for the reason.",
    );
  }
  return frame.body.as(apis.hello.response, "hello");
}

/** Without one of these nothing can be sent or read. */
const indispensable: ReadonlySet<string> = new Set([
  "fetch",
  "initProducerId",
  "listOffsets",
  "metadata",
  "produce",
]);

export interface Versions {
  readonly message: string;
  /** Names the APIs that this command knows and an older broker lacks. */
  readonly warning?: string;
}

/** Whether the broker and this command can talk. @throws Unhealthy */
export function compareVersions(hello: Hello): Versions {
  const { clusterId, nodeId, software, softwareVersion } = hello;
  const missing = unsupportedApis(hello);
  if (missing.some((name) => indispensable.has(name))) {
    throw new Unhealthy(
      `the broker (${softwareVersion}) does not speak this version of ${missing.join(", ")}`,
      "Update the older of the two: the broker, or this command.",
    );
  }
  const message = `cluster ${clusterId}, node ${nodeId}, ${software} ${softwareVersion}`;
  const warning = `The broker does not know ${missing.join(", ")}: update it to use that.`;
  return { message, ...(missing.length > 0 ? { warning } : {}) };
}

/**
 * Names of requests that this client sends and the broker does not take in the version spoken here.
 */
function unsupportedApis(hello: Hello): readonly string[] {
  const offered = new Map(hello.apis.map((api) => [api.apiKey, api]));
  return Object.entries(apis).flatMap(([name, { key, minVersion, maxVersion }]) => {
    const found = offered.get(key);
    const isThere =
      found !== undefined && found.minVersion <= maxVersion && minVersion <= found.maxVersion;
    return isThere ? [] : [name];
  });
}

/** @throws Unhealthy */
export async function describeThrough(
  client: ClusterClient,
  signal: AbortSignal,
): Promise<ClusterDescription> {
  try {
    return await new Admin({ client, timeoutMs: 5_000 }).describeCluster({ signal });
  } catch (error) {
    throw unhealthyFrom(error, "the cluster cannot be described");
  }
}

function unhealthyFrom(error: unknown, what: string): Unhealthy {
  const { hint, message } = describeError(error);
  return new Unhealthy(`${what}: ${message}`, hint ?? "Read the broker's log for the reason.", {
    cause: error,
  });
}

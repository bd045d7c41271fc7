// The HTTP API, beside a bare server.

import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort, ServerProcess } from "../servers/server.js";
import { callers, type Rig, type Row, type Step } from "./rig.js";

interface Call {
  readonly path: (index: number) => string;
  readonly isPost?: boolean;
  readonly headers?: (index: number) => Record<string, string>;
}

const agent = new Agent({ keepAlive: true });

async function startBare(rig: Rig): Promise<number> {
  const port = await freePort();
  const program = fileURLToPath(new URL("bare-server.js", import.meta.url));
  const logFile = join(rig.directory, "bare.log");
  const server = ServerProcess.spawn([process.execPath, program, String(port)], { logFile });
  await server.orStop(() => server.listening(port));
  rig.add({ pids: [server.pid], stop: () => server.stop() });
  return port;
}

export function httpRows(rig: Rig): Row[] {
  let bare: Promise<number> | undefined;
  const calls =
    ({ headers, isPost, path }: Call, isBare: boolean): Step =>
    async (count) => {
      bare ??= startBare(rig);
      const port = isBare ? await bare : new URL(rig.url).port;
      const topic = await rig.topic(2_000, { "key.index": "true", "retention.ms": "-1" });
      const call = async (index: number, method = isPost ? "POST" : "GET"): Promise<void> => {
        const sent = request(`http://127.0.0.1:${port}/v1/topics/${topic}${path(index)}`, {
          agent,
          method,
          headers: { "content-type": "application/json", ...headers?.(index) },
        }).end(method === "POST" ? JSON.stringify(rig.order(index)) : undefined);
        const [response] = (await once(sent, "response")) as [IncomingMessage];
        assert((response.statusCode ?? 0) < 300, `${path(index)}: status ${response.statusCode}`);
        await once(response.resume(), "end");
      };
      if (isBare) {
        await call(0, "POST");
      }
      return () => callers(count, 20, call);
    };
  const post = { isPost: true, path: (index: number) => `?key=key-${index}` };
  const rows: [string, number, Call][] = [
    ["POST", 5_000, post],
    [
      "POST with Idempotency-Key",
      5_000,
      { ...post, headers: (at) => ({ "idempotency-key": `id-${at}` }) },
    ],
    [
      "append to a key",
      5_000,
      { isPost: true, path: (at) => `/keys/new-${at}`, headers: () => ({ "if-match": '"none"' }) },
    ],
    ["GET of a key", 5_000, { path: (index) => `/keys/key-${index % 2_000}` }],
    ["GET of 500 records", 200, { path: () => "?offset=-1&limit=500" }],
  ];
  return rows.map(([name, items, call]) => ({
    name: `HTTP: ${name}`,
    items,
    isServerOnly: true,
    step: calls(call, false),
    baseline: ["a bare server", calls(call, true)],
  }));
}

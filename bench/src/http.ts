// node bench/dist/http.js [--slow-clients N]
//
// Measures the HTTP API in one run: the broker's CPU for a POST with a token beside an awaited
// `send`, and the broker's memory and an SDK client's p99 before and while slow clients hold
// streams and trickle bodies. Linux only.

import { Agent, request } from "node:http";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { cpuMicroseconds } from "./broker-process.js";
import { startSecureBroker } from "./secure-broker.js";

const { values } = parseArgs({ options: { "slow-clients": { type: "string", default: "1000" } } });
const slowClients = Number(values["slow-clients"]);
const VALUE = "v".repeat(100);
const SLICE = 500;
const ROUNDS = 21;

const broker = await startSecureBroker();
await using server = broker.process;
await using client = broker.connect({ isEncrypted: false });
const { token } = await client.admin().tokens.create();
await client.admin().createTopic("bench");
await client.admin().createTopic("backlog");
const producer = client.producer();
const agent = new Agent({ keepAlive: true });
const headers = { authorization: `Bearer ${token}` };

const send = (): Promise<unknown> => producer.send({ topic: "bench", value: VALUE });

function post(): Promise<void> {
  const target = { host: "127.0.0.1", port: broker.port, path: "/v1/topics/bench" };
  return new Promise((resolve, reject) => {
    request({ ...target, method: "POST", agent, headers }, (response) =>
      response.statusCode === 200
        ? response.resume().once("end", resolve)
        : reject(new Error(`status ${response.statusCode}`)),
    )
      .once("error", reject)
      .end(VALUE);
  });
}

const quantile = (numbers: readonly number[], share: number): number =>
  numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length * share)] ?? Number.NaN;

async function microsecondsOf(work: () => Promise<unknown>): Promise<number> {
  const before = cpuMicroseconds(server.pid);
  for (let count = 0; count < SLICE; count++) {
    await work();
  }
  return (cpuMicroseconds(server.pid) - before) / SLICE;
}

async function p99Of(durationMs: number): Promise<number> {
  const times: number[] = [];
  for (const endMs = performance.now() + durationMs; performance.now() < endMs; await sleep(1)) {
    const startMs = performance.now();
    await send();
    times.push(performance.now() - startMs);
  }
  return quantile(times, 0.99);
}

function open(line: string, more: string): Socket {
  const socket = connect(Number(broker.port), "127.0.0.1").on("error", () => {});
  socket.write(
    `${line} HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer ${token}\r\n${more}\r\n`,
  );
  return socket.pause();
}

const rounds: (readonly [number, number])[] = [];
for (let round = 0; round < ROUNDS; round++) {
  rounds.push([await microsecondsOf(post), await microsecondsOf(send)]);
}
const medianOf = (pick: (round: readonly [number, number]) => number): number =>
  quantile(rounds.slice(-10).map(pick), 0.5);
console.log(
  `broker CPU: POST ${medianOf(([a]) => a).toFixed(0)} µs, send ${medianOf(([, b]) => b).toFixed(0)} µs; ratio ${medianOf(([a, b]) => a / b).toFixed(2)}`,
);

const backlog = Array.from({ length: 20_000 }, () => ({
  topic: "backlog",
  value: VALUE.repeat(10),
}));
await producer.send(backlog);
const quietMs = await p99Of(4_000);
const quietMegabytes = server.figures().residentMegabytes;
const readers: Socket[] = [];
const writers: Socket[] = [];
for (let index = 0; index < slowClients; index++) {
  // Each reader has its own position, so that none shares a read.
  readers.push(open(`GET /v1/topics/backlog?live=sse&offset=${index}`, ""));
  writers.push(open("POST /v1/topics/bench", "content-length: 1000000\r\n"));
  await sleep(1);
}
const trickle = setInterval(() => {
  for (const writer of writers) {
    writer.write("x");
  }
}, 2_000);
const fillingMs = await p99Of(4_000);
const heldMs = await p99Of(4_000);
const { peakResidentMegabytes } = server.figures();
console.log(
  `p99 of send: ${quietMs.toFixed(2)} ms alone; with ${slowClients} readers that never read and as many trickling bodies, ${fillingMs.toFixed(2)} ms in the first 4 s and ${heldMs.toFixed(2)} ms in the next`,
);
console.log(
  `broker memory: ${quietMegabytes.toFixed(0)} MB before, at most ${peakResidentMegabytes.toFixed(0)} MB`,
);
clearInterval(trickle);
agent.destroy();
for (const socket of [...readers, ...writers]) {
  socket.destroy();
}

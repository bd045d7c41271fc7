// What commands say while nothing moves.

import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { millrace, millraceProcess } from "../../support/cli/millrace.js";
import { BrokerProcess } from "../../support/process/broker-process.js";

let directory = "";

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "millrace-waiting-"));
});

afterAll(() => rm(directory, { recursive: true, force: true }));

it("names the advertised address that consumers cannot reach, as JSON for programs", async () => {
  const advertise = ["--port", "0", "--advertise", "ws://broker.invalid:9092"];
  const broker = await BrokerProcess.start({
    dataDirectory: join(directory, "advertised"),
    arguments: advertise,
  });
  const { port } = JSON.parse(broker.stdout) as { port: number };
  const env = { MILLRACE_BOOTSTRAP: `ws://127.0.0.1:${port}` };
  try {
    await millrace(["topics", "create", "far"], { env });
    await millrace(["produce", "far"], { env, input: "a record to wait for\n" });
    const reading = ["consume", "far", "--from", "earliest", "--until-end", "--json"];
    const { code, stderr, stdout } = await millraceProcess(reading, {
      env,
      onNote: (_, child) => void child.kill("SIGINT"),
    });
    expect({ code, stdout }).toEqual({ code: 130, stdout: "" });
    expect(JSON.parse(stderr)).toMatchObject({
      waiting: {
        code: "CONNECTION_FAILED",
        reason: expect.stringContaining("ws://broker.invalid:9092"),
      },
    });
  } finally {
    await broker.stop();
  }
});

it("says that a tail waits for its broker, and that it goes on", async () => {
  const data = join(directory, "restarted");
  let broker = await BrokerProcess.start({ dataDirectory: data });
  const env = { MILLRACE_BOOTSTRAP: broker.url };
  await millrace(["topics", "create", "near"], { env });
  await millrace(["produce", "near"], { env, input: "before\n" });
  let restart: Promise<unknown> | undefined;
  const { stderr, stdout } = await millraceProcess(
    ["consume", "near", "--from", "earliest", "--max", "2"],
    {
      env,
      onOutput: (text) => {
        if (text === "before\n") {
          void broker.stop();
        }
      },
      onNote: () => {
        restart ??= BrokerProcess.start({ dataDirectory: data, port: broker.port }).then((next) => {
          broker = next;
          return millrace(["produce", "near"], { env, input: "after\n" });
        });
      },
    },
  );
  await restart;
  await broker.stop();
  expect(stdout).toBe("before\nafter\n");
  expect(stderr).toMatch(/^waiting: .*\n.* s\n$/s);
});

it("waits for a broker that is still starting", async () => {
  const broker = await BrokerProcess.start({ dataDirectory: join(directory, "starting") });
  let refusals = 0;
  const door = createServer((socket) => {
    if (refusals < 3) {
      refusals++;
      socket.once("data", () => socket.end("HTTP/1.1 503 the broker is starting\r\n\r\n"));
    } else {
      socket.pipe(connect(Number(new URL(broker.url).port))).pipe(socket);
    }
  });
  await new Promise<void>((resolve) => door.listen(0, "127.0.0.1", resolve));
  const env = {
    MILLRACE_BOOTSTRAP: `ws://127.0.0.1:${(door.address() as AddressInfo).port}`,
  };
  try {
    const { code, stderr } = await millrace(["topics", "create", "early"], { env });
    expect({ code, refusals, stderr }).toEqual({ code: 0, refusals: 3, stderr: "" });
  } finally {
    door.close();
    await broker.stop();
  }
});

import { connect, type Socket } from "node:net";
import { afterEach, describe, expect, it } from "vitest";
import type { AcceptedConnection, Listener, ListenOptions } from "../../network.js";
import {
  RecordedConnection,
  testLimits,
  until,
} from "../../test-support/contract/network-subject.js";
import { nodeClock } from "../node-clock.js";
import { nodeNetwork } from "./node-network.js";

const violations: string[] = [];
const open: (() => void | Promise<void>)[] = [];

afterEach(async () => {
  violations.length = 0;
  for (const close of open.splice(0).reverse()) {
    await close();
  }
});

type Accepted = RecordedConnection<AcceptedConnection>;

async function listen(
  limits: Partial<ListenOptions["limits"]> = {},
): Promise<{ listener: Listener; accepted: Accepted[] }> {
  const accepted: Accepted[] = [];
  const accept = (connection: AcceptedConnection): Accepted => {
    const recorded = new RecordedConnection(connection);
    accepted.push(recorded);
    return recorded;
  };
  const listener = await nodeNetwork.listen({
    host: "127.0.0.1",
    port: 0,
    limits: { ...testLimits, ...limits },
    allowUpgrade: () => true,
    onConnection: accept,
    onSizedConnection: accept,
    onHttpRequest: ({ path }) => ({ status: 200, body: `you asked for ${path}` }),
    onViolation: ({ reason }) => void violations.push(reason),
  });
  open.push(() => listener.close(0));
  return { listener, accepted };
}

interface Raw {
  readonly socket: Socket;
  readonly received: () => Buffer;
  isClosed: boolean;
}

function dial({ port }: Listener): Raw {
  const socket = connect({ port, host: "127.0.0.1", noDelay: true });
  const chunks: Buffer[] = [];
  const raw: Raw = { socket, received: () => Buffer.concat(chunks), isClosed: false };
  socket.on("data", (chunk) => chunks.push(chunk));
  socket.on("error", () => {});
  socket.on("close", () => {
    raw.isClosed = true;
  });
  open.push(() => void socket.destroy());
  return raw;
}

function sized(...messages: readonly (readonly number[] | Buffer)[]): Buffer {
  return Buffer.concat(
    messages.flatMap((message) => {
      const size = Buffer.alloc(4);
      size.writeInt32BE(message.length);
      return [size, Buffer.from(message)];
    }),
  );
}

const wait = (holds: () => boolean): Promise<void> => until(nodeClock, holds);

describe("a connection whose messages carry their size", () => {
  it("shares its port with HTTP, and hears whole messages however they are cut", async () => {
    const { listener, accepted } = await listen();
    const answer = await fetch(`http://127.0.0.1:${listener.port}/health`);
    expect(await answer.text()).toBe("you asked for /health");

    const { socket, received } = dial(listener);
    const large = Buffer.alloc(300_000, 7);
    const bytes = sized([1, 2, 3], [], large, [4]);
    for (const [from, to] of [
      [0, 1],
      [1, 3],
      [3, 9],
      [9, 70_000],
      [70_000, bytes.length],
    ]) {
      socket.write(bytes.subarray(from, to));
      await nodeClock.sleep(2);
    }
    await wait(() => accepted[0]?.messages.length === 4);
    expect(accepted[0]?.messages.map((message) => message.length)).toEqual([3, 0, 300_000, 1]);
    expect(Buffer.from(accepted[0]?.messages[2] ?? []).equals(large)).toBe(true);
    expect(accepted[0]?.connection.host).toBe(`127.0.0.1:${listener.port}`);

    accepted[0]?.connection.send([Uint8Array.of(9), Uint8Array.of(8, 7)]);
    accepted[0]?.connection.send([large]);
    await wait(() => received().length === 300_011);
    expect(received().equals(sized([9, 8, 7], large))).toBe(true);
  });

  it("keeps what came behind a pause, in order", async () => {
    const { listener, accepted } = await listen();
    const { socket } = dial(listener);
    socket.write(sized([0]));
    await wait(() => accepted[0]?.messages.length === 1);
    const one = accepted[0] as Accepted;
    one.whenMessage = () => one.connection.pauseReading();
    socket.write(sized([1], [2], [3]));
    for (const count of [2, 3, 4]) {
      await wait(() => one.messages.length === count);
      await nodeClock.sleep(5);
      expect(one.messages.length).toBe(count);
      one.connection.resumeReading();
    }
    expect(one.messages.map(([first]) => first)).toEqual([0, 1, 2, 3]);
  });

  it("is cut when a message announces too much, before memory is taken", async () => {
    const { listener, accepted } = await listen({ maxFrameBytes: 1_000 });
    const raw = dial(listener);
    raw.socket.write(Buffer.from([0, 0, 3, 0xe9]));
    await wait(() => raw.isClosed);
    expect(violations).toEqual(["a message of 1001 bytes; the limit is 1000"]);
    expect(accepted[0]?.closes.length).toBe(1);
    expect(listener.connectionCount).toBe(0);
  });

  it("is cut when it says nothing, or stops in the middle of a message", async () => {
    const limits = { handshakeTimeoutMs: 100, partialMessageTimeoutMs: 100 };
    const { listener } = await listen(limits);
    const silent = dial(listener);
    const halfway = dial(listener);
    halfway.socket.write(Buffer.from([0, 0, 1, 0, 5]));
    await wait(() => silent.isClosed && halfway.isClosed);
    expect(violations).toEqual(["an unfinished message made no progress for 100 ms"]);
  });

  it("is told when its peer goes, and sends the rest when it is closed itself", async () => {
    const { listener, accepted } = await listen();
    const going = dial(listener);
    going.socket.end(sized([1]));
    await wait(() => accepted[0]?.closes.length === 1);
    expect(accepted[0]?.messages.length).toBe(1);

    const staying = dial(listener);
    staying.socket.write(sized([2]));
    await wait(() => accepted[1]?.messages.length === 1);
    accepted[1]?.connection.send([Buffer.alloc(2_000_000)]);
    accepted[1]?.connection.close(1_000, "enough");
    await wait(() => staying.isClosed);
    expect(staying.received().length).toBe(2_000_004);
    expect(accepted[1]?.closes).toEqual([{ code: 1_000, reason: "enough" }]);
  });
});

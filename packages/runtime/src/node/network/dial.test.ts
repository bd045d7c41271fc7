import { expect, it } from "vitest";
import { testLimits } from "../../test-support/contract/network-subject.js";
import { createNodeNetwork, nodeNetwork } from "./node-network.js";

const MESSAGE_BYTES = 20_000;

/** Echoes two messages, and returns the memory that each arrived in. */
async function memoryOfEchoes(lendsMessages: boolean) {
  // A listener on the same network would take the released memory.
  const listener = await createNodeNetwork().listen({
    host: "127.0.0.1",
    port: 0,
    limits: { ...testLimits, maxFrameBytes: MESSAGE_BYTES },
    allowUpgrade: () => true,
    onConnection: (connection) => ({
      onMessage: (message) => connection.send([message]),
      onClose: () => {},
    }),
    onHttpRequest: () => ({ status: 404, body: "" }),
  });
  const echoes: { memory: ArrayBufferLike; last: number | undefined }[] = [];
  const options = { maxFrameBytes: MESSAGE_BYTES, connectTimeoutMs: 5_000, lendsMessages };
  const connection = await nodeNetwork.dial(`ws://127.0.0.1:${listener.port}`, options, () => ({
    onMessage(message, release) {
      echoes.push({ memory: message.buffer, last: message.at(-1) });
      release?.();
    },
    onClose: () => {},
  }));
  for (const count of [1, 2]) {
    connection.send([new Uint8Array(MESSAGE_BYTES).fill(count)]);
    await expect.poll(() => echoes.length, { timeout: 5_000 }).toBe(count);
  }
  await listener.close(0);
  expect(echoes.map(({ last }) => last)).toEqual([1, 2]);
  return new Set(echoes.map(({ memory }) => memory));
}

it("reuses the memory of released messages only when it was asked to lend them", async () => {
  // On Windows, ws receives the messages, and it lends none.
  expect((await memoryOfEchoes(true)).size).toBe(process.platform === "win32" ? 2 : 1);
  expect((await memoryOfEchoes(false)).size).toBe(2);
});

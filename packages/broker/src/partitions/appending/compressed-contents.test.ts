import { computeBatchCrc, RecordBatchBuilder } from "@millrace/protocol";
import type { CompressionCodec, ServerRuntime } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import {
  BROKER_URL,
  batchOf,
  createTopic,
  fetchRequest,
  produce,
  World,
  wanted,
} from "../../testing/simulated-broker.js";
import { createUsers, logIn } from "../../testing/users.js";
import { WireClient } from "../../testing/wire-client.js";

const INVALID_RECORD = 87;
const MESSAGE_TOO_LARGE = 10;
const SLOW_MS = 1_000;

function compressed({ compute, clock }: ServerRuntime, codec: CompressionCodec, count = 2) {
  const builder = new RecordBatchBuilder();
  for (let index = 0; index < count; index++) {
    builder.append({ key: "k", value: `value ${index}`, timestamp: clock.nowMs() });
  }
  return builder.buildCompressed({ compute, codec });
}

/** The batch with other bytes behind its header, and a length and a CRC that fit them. */
function withPayload(batch: Uint8Array, payload: Uint8Array, { compute }: ServerRuntime) {
  const changed = new Uint8Array([...batch.subarray(0, 61), ...payload]);
  const view = new DataView(changed.buffer);
  view.setInt32(8, changed.length - 12);
  view.setUint32(17, computeBatchCrc(changed, 0, compute));
  return changed;
}

/** A runtime whose decompression takes its time. */
const slow = (runtime: ServerRuntime): ServerRuntime => {
  const { compute, clock } = runtime;
  return {
    ...runtime,
    compute: {
      codecs: compute.codecs,
      sha256: (bytes) => compute.sha256(bytes),
      pbkdf2Sha256: (...parts) => compute.pbkdf2Sha256(...parts),
      hmacSha256: (key, message) => compute.hmacSha256(key, message),
      crc32c: (bytes, seed) => compute.crc32c(bytes, seed),
      compress: (codec, bytes, level) => compute.compress(codec, bytes, level),
      decompress: async (codec, bytes, maxBytes) => {
        await clock.sleep(SLOW_MS);
        return compute.decompress(codec, bytes, maxBytes);
      },
    },
  };
};

describe("the contents of compressed batches", () => {
  it.each(["gzip", "snappy", "lz4", "zstd"] as const)(
    "are refused when they cannot be read, also after good batches of %s",
    (codec) =>
      World.run(async ({ world, client }) => {
        const runtime = world.clientRuntime;
        const topicId = await createTopic(client, "t");
        const good = await compressed(runtime, codec);
        const rubbish = withPayload(good, new TextEncoder().encode("not compressed"), runtime);
        for (let attempt = 0; attempt < 2; attempt++) {
          expect(await produce(client, topicId, rubbish)).toMatchObject({
            errorCode: INVALID_RECORD,
          });
        }
        expect(await produce(client, topicId, good)).toMatchObject({ errorCode: 0, baseOffset: 0 });
        expect(await produce(client, topicId, rubbish)).toMatchObject({
          errorCode: INVALID_RECORD,
        });
      }),
  );

  it("are recompressed when Kafka's clients could not read their framing", () =>
    World.run(async ({ world, client }) => {
      const runtime = world.clientRuntime;
      const topicId = await createTopic(client, "t");
      const usual = await compressed(runtime, "lz4", 50);
      const linked = usual.slice(61);
      // The frame's flags, block size and header checksum.
      linked.set([0x40, 0x40, 0xc0], 4);
      const sent = withPayload(usual, linked, runtime);
      expect(await produce(client, topicId, sent)).toMatchObject({ errorCode: 0 });
      const { records } = await client.request("fetch", fetchRequest([wanted(topicId)]));
      // The broker sets the offset and the epoch, which precede the CRC.
      expect([...records.subarray(17)]).toEqual([...usual.subarray(17)]);
    }));

  it("are refused when their recompression exceeds max.message.bytes", () =>
    World.run(
      async ({ world, client }) => {
        const runtime = world.clientRuntime;
        const topicId = await createTopic(client, "t", { config: { "max.message.bytes": "4096" } });
        const usual = await compressed(runtime, "lz4");
        const linked = usual.slice(61);
        linked.set([0x40, 0x40, 0xc0], 4);
        expect(await produce(client, topicId, withPayload(usual, linked, runtime))).toMatchObject({
          errorCode: MESSAGE_TOO_LARGE,
          errorMessage: expect.stringContaining("linked LZ4 blocks"),
        });
      },
      {},
      {
        change: (runtime) => ({
          ...runtime,
          compute: { ...slow(runtime).compute, compress: async () => new Uint8Array(5_000) },
        }),
      },
    ));

  it("are refused when the records are not what the header says", () =>
    World.run(async ({ world, client }) => {
      const runtime = world.clientRuntime;
      const topicId = await createTopic(client, "t");
      const payload = (await compressed(runtime, "gzip", 3)).subarray(61);
      const lying = withPayload(await compressed(runtime, "gzip", 2), payload, runtime);
      expect(await produce(client, topicId, lying)).toMatchObject({
        errorCode: INVALID_RECORD,
        errorMessage: expect.stringContaining("bytes behind its last record"),
      });
    }));

  it("are looked at in the order sent, and keep nobody else waiting", () =>
    World.run(
      async ({ world, client }) => {
        const runtime = world.clientRuntime;
        const topicId = await createTopic(client, "t");
        const sent = [
          produce(client, topicId, await compressed(runtime, "gzip")),
          produce(client, topicId, batchOf(runtime, ["behind it"])),
        ];
        const other = await produce(await world.client(), topicId, batchOf(runtime, ["other"]));
        expect(other.baseOffset).toBe(0);
        const offsets = (await Promise.all(sent)).map(({ baseOffset }) => baseOffset);
        expect(offsets).toEqual([1, 3]);
      },
      {},
      { change: slow },
    ));

  it("are validated however many others wait, with a pause after each expensive one", () =>
    World.run(
      async ({ world, client }) => {
        const runtime = world.clientRuntime;
        const { clock } = runtime;
        const plain = await createTopic(client, "plain");
        const keyed = await createTopic(client, "keyed", {
          config: { "cleanup.policy": "compact" },
        });
        const batch = await compressed(runtime, "gzip");
        const startedMs = clock.monotonicMs();
        const timed = async (topicId: string): Promise<number> => {
          expect(await produce(await world.client(), topicId, batch.slice())).toMatchObject({
            errorCode: 0,
          });
          return clock.monotonicMs() - startedMs;
        };
        const before = Array.from({ length: 9 }, () => timed(keyed));
        await clock.sleep(SLOW_MS / 2);
        const rubbish = withPayload(batch, new Uint8Array(9), runtime);
        expect(await produce(client, plain, rubbish)).toMatchObject({ errorCode: INVALID_RECORD });
        // Each look is followed by as much time for everything else.
        const last = Math.max(...(await Promise.all(before)));
        expect(last).toBeGreaterThanOrEqual(17 * SLOW_MS);
      },
      {},
      { change: slow },
    ));

  it("are refused when they expand to more than 64 MiB", () =>
    World.run(async ({ world, client }) => {
      const { clock, compute } = world.clientRuntime;
      const topicId = await createTopic(client, "t");
      const sendZeros = async (bytes: number) => {
        const builder = new RecordBatchBuilder();
        builder.append({ key: "k", value: new Uint8Array(bytes), timestamp: clock.nowMs() });
        const batch = await builder.buildCompressed({ compute, codec: "gzip" });
        return produce(client, topicId, batch);
      };
      expect(await sendZeros(64 * 1024 * 1024)).toMatchObject({
        errorCode: MESSAGE_TOO_LARGE,
        errorMessage: expect.stringContaining("67108864"),
      });
      expect(await sendZeros(20 * 1024 * 1024)).toMatchObject({ errorCode: 0, baseOffset: 0 });
    }));

  it("are refused when they expand beyond the topic's own bound", () =>
    World.run(async ({ world, client }) => {
      const config = { "max.decompressed.message.bytes": "100" };
      const topicId = await createTopic(client, "t", { config });
      const send = async (count: number) =>
        produce(client, topicId, await compressed(world.clientRuntime, "lz4", count));
      expect(await send(20)).toMatchObject({ errorCode: MESSAGE_TOO_LARGE });
      expect(await send(2)).toMatchObject({ errorCode: 0 });
    }));

  it("wait for those of the same client only, and are dropped when it hangs up", () =>
    World.run(
      async ({ world, running }) => {
        await createUsers(world, running, { names: ["alice", "bob"] });
        const { clock, network } = world.clientRuntime;
        const connect = async (user: string): Promise<WireClient> => {
          const client = await WireClient.open(network, BROKER_URL);
          await logIn(world, client, user);
          return client;
        };
        const bob = await connect("bob");
        const topicId = await createTopic(bob, "t", { config: { "cleanup.policy": "compact" } });
        const batch = await compressed(world.clientRuntime, "gzip");
        const hostile = await Promise.all(Array.from({ length: 5 }, () => connect("alice")));
        for (const client of hostile) {
          void produce(client, topicId, batch.slice()).catch(() => {});
        }
        await clock.sleep(SLOW_MS / 2);
        const startedMs = clock.monotonicMs();
        // Behind the one that is looked at, and perhaps one more.
        expect(await produce(bob, topicId, batch.slice())).toMatchObject({ errorCode: 0 });
        expect(clock.monotonicMs() - startedMs).toBeLessThan(3 * SLOW_MS);
        for (const client of hostile) {
          client.connection.close(1000, "");
        }
        await clock.sleep(20 * SLOW_MS);
        const last = await produce(bob, topicId, batch.slice());
        expect(last.baseOffset).toBeLessThan(8);
      },
      {},
      { change: slow, requiresLogin: true },
    ));
});

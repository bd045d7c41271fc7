import { batchHeaders, errorCode, RecordBatchBuilder, type TokenRight } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import {
  BROKER_URL,
  createTopic,
  fetchRequest,
  produce,
  World,
  wanted,
} from "../../testing/simulated-broker.js";
import { createUsers, logIn, PASSWORD, verifierOf } from "../../testing/users.js";
import { WireClient } from "../../testing/wire-client.js";
import { ProducerOwners } from "./producer-owners.js";

describe("a producer's id", () => {
  it("is of no use to others, who could make its next records vanish", () =>
    World.run(
      async ({ running, world }) => {
        const { compute, network } = world.clientRuntime;
        await createUsers(world, running, { names: ["shop"], areFirst: true });
        const clientOf = async (name: string): Promise<WireClient> => {
          const client = await WireClient.open(network, BROKER_URL);
          await logIn(world, client, name);
          return client;
        };
        /** A page of one visitor: it acts for the same user as the others. */
        const pageOf = async (number: number, keyPrefix: string): Promise<WireClient> => {
          const tokenId = `mrt_${String(number).padStart(16, "0")}`;
          const right: TokenRight = {
            operation: "writeKeys",
            resourceType: "topic",
            patternType: "literal",
            name: "notes",
            keyPrefix,
          };
          await running.controller.submit("createToken", {
            tokenId,
            owner: "shop",
            lifetimeMs: 600_000,
            rights: [right],
            verifier: await verifierOf(compute, PASSWORD),
          });
          return clientOf(tokenId);
        };
        const shop = await clientOf("shop");
        const topicId = await createTopic(shop, "notes");
        const { body } = await shop.request("initProducerId", {
          transactionalId: null,
          producerId: -1,
          producerEpoch: -1,
          transactionTimeoutMs: 0,
          groupId: null,
        });
        const write = async (client: WireClient, key: string, baseSequence: number) => {
          const builder = new RecordBatchBuilder();
          builder.append({ key, value: "text", timestamp: world.clientRuntime.clock.nowMs() });
          const producer = { producerId: body.producerId, producerEpoch: 0, baseSequence };
          return (await produce(client, topicId, builder.build({ compute, ...producer })))
            .errorCode;
        };
        const refused = errorCode("UNKNOWN_PRODUCER_ID");
        const visitor = await pageOf(1, "user-1/");
        expect(await write(visitor, "user-1/a", 0)).toBe(0);
        expect(await write(await pageOf(2, "user-2/"), "user-2/a", 1)).toBe(refused);
        expect(await write(shop, "user-2/a", 1)).toBe(refused);
        // The page goes on under its next token.
        expect(await write(await pageOf(3, "user-1/"), "user-1/b", 1)).toBe(0);
        const { records } = await shop.request("fetch", fetchRequest([wanted(topicId)]));
        expect([...batchHeaders(records)]).toHaveLength(2);
      },
      {},
      { requiresLogin: true },
    ));

  it("is remembered for others, however many somebody uses", () => {
    const image = { firstProducerId: 0, nextProducerId: 1_000_000 };
    const owners = new ProducerOwners({ image } as never);
    owners.keep(0, "alice");
    for (let id = 1; id < 20_000; id++) {
      owners.keep(id, "bob");
    }
    expect(owners.problem(0, "bob")).toMatch("belongs to another user");
    expect(owners.problem(0, "alice")).toBeUndefined();
    // The oldest of the one who uses so many is free.
    expect(owners.problem(1, "alice")).toBeUndefined();
    expect(owners.problem(19_999, "alice")).toMatch("belongs to another user");
  });
});

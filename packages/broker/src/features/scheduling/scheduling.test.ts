// The broker's own checks of delayed records, which a client other than the SDK meets.

import { errorName, RecordBatchBuilder } from "@millrace/protocol";
import { type Envelope, encodeEnvelope, SCHEDULED_TOPIC } from "@millrace/protocol/internal";
import { expect, it } from "vitest";
import { BROKER_URL, createTopic, World } from "../../testing/simulated-broker.js";
import { createUsers, logIn } from "../../testing/users.js";
import { WireClient } from "../../testing/wire-client.js";

it("checks a delayed record and its cancellation against the record's own topic", () =>
  World.run(
    async ({ running, world }) => {
      const connect = async (name: string) => {
        const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
        await logIn(world, client, name);
        return client;
      };
      await createUsers(world, running, { names: ["admin"], areFirst: true });
      await createUsers(world, running, { names: ["alice"] });
      const [admin, alice] = [await connect("admin"), await connect("alice")];
      const [mine, theirs] = [await createTopic(admin, "mine"), await createTopic(admin, "theirs")];
      const rule = {
        principal: "alice",
        effect: "allow",
        resourceType: "topic",
        patternType: "literal",
      } as const;
      const create = [
        { ...rule, operation: "write", name: "mine" },
        { ...rule, operation: "describe", name: "theirs" },
      ] as const;
      await running.controller.submit("alterAcls", { create, delete: [], isEnforced: null });
      expect((await alice.request("prepareSchedule", { topicId: mine })).error).toBe("NONE");
      const topicId = running.controller.image.topicsByName.get(SCHEDULED_TOPIC)?.topicId ?? "";
      const send = async (client: WireClient, fields: Partial<Envelope>, keyBytes = 16) => {
        const envelope = {
          topicId: mine,
          partition: 0,
          isDelay: true,
          timeMs: 1e6,
          key: null,
          value: null,
        };
        const builder = new RecordBatchBuilder();
        const key = world.clientRuntime.random.fill(new Uint8Array(keyBytes));
        builder.append({ key, value: encodeEnvelope({ ...envelope, ...fields }), timestamp: 0 });
        const batch = builder.build({ compute: world.clientRuntime.compute });
        const partitions = [{ topicId, partition: 0, recordsLength: batch.length }];
        const { body } = await client.request(
          "produce",
          { acks: -1, timeoutMs: 5_000, partitions },
          batch,
        );
        return errorName(body.partitions[0]?.errorCode ?? -1);
      };
      expect(await send(alice, {})).toBe("NONE");
      expect(await send(admin, { topicId: theirs })).toBe("NONE");
      expect(await send(alice, { topicId: theirs })).toBe("TOPIC_AUTHORIZATION_FAILED");
      expect(await send(admin, { topicId })).toBe("POLICY_VIOLATION");
      expect(await send(alice, { partition: 7 })).toBe("INVALID_RECORD");
      expect(await send(alice, { timeMs: 400 * 86_400_000 })).toBe("INVALID_RECORD");
      expect(await send(alice, {}, 20)).toBe("INVALID_RECORD");

      const cancel = (offset: number) => alice.request("cancelScheduled", { partition: 0, offset });
      const everything = { partition: 0, topicId: null, after: null, limit: 9 };
      expect((await alice.request("listScheduled", everything)).body.records).toEqual([]);
      expect((await cancel(1)).error).toBe("TOPIC_AUTHORIZATION_FAILED");
      expect((await cancel(0)).body).toEqual({ isCancelled: true });
      const { records } = (await admin.request("listScheduled", everything)).body;
      expect(records).toMatchObject([{ topic: "theirs", offset: 1 }]);
    },
    {},
    { requiresLogin: true },
  ));

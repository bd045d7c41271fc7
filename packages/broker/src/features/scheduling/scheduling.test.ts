// The broker's own checks of delayed records, which a client other than the SDK meets.

import {
  type Envelope,
  encodeEnvelope,
  errorName,
  labelOf,
  RecordBatchBuilder,
  SCHEDULED_TOPIC,
} from "@millrace/protocol";
import { expect, it } from "vitest";
import { BROKER_URL, createTopic, World } from "../../testing/simulated-broker.js";
import { createUsers, logIn } from "../../testing/users.js";
import { WireClient } from "../../testing/wire-client.js";

it("checks delayed records, schedules and their changes against their own topics", () =>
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

      const cancel = (offset: number, client = alice) =>
        client.request("changeScheduled", {
          partition: 0,
          id: { offset, token: "" },
          name: null,
          time: null,
        });
      const everything = { partition: 0, topicId: null, after: null, limit: 9 };
      expect((await alice.request("listScheduled", everything)).body.records).toEqual([]);
      expect((await cancel(1)).error).toBe("TOPIC_AUTHORIZATION_FAILED");
      expect((await cancel(0)).body).toEqual({ isChanged: true });
      const { records } = (await admin.request("listScheduled", everything)).body;
      expect(records).toMatchObject([{ topic: "theirs", offset: 1 }]);

      const move = {
        partition: 0,
        id: { offset: 1, token: "" },
        name: null,
        time: { isDelay: true, timeMs: 1e7 },
      };
      expect((await alice.request("changeScheduled", move)).error).toBe(
        "TOPIC_AUTHORIZATION_FAILED",
      );
      expect((await admin.request("changeScheduled", move)).body).toEqual({ isChanged: true });
      // An id that is only a place stays valid too.
      expect((await cancel(1, admin)).body).toEqual({
        isChanged: true,
      });

      // The name "a" belongs in partition 0, and "c" does not.
      const label = labelOf("cancellation", "a");
      expect(await send(alice, { label })).toBe("NONE");
      expect(await send(alice, { label, topicId: theirs })).toBe("TOPIC_AUTHORIZATION_FAILED");
      expect(await send(alice, { label: labelOf("record", "c") })).toBe("INVALID_RECORD");
      expect(await send(alice, { label: labelOf("receipt", "a") })).toBe("INVALID_RECORD");

      const schedule = {
        id: "a",
        recurrence: { everyMs: 1e9 },
        key: null,
        value: null,
        headers: [],
      };
      await admin.request("upsertSchedule", { ...schedule, topicId: theirs });
      for (const { error } of [
        await alice.request("upsertSchedule", { ...schedule, topicId: mine }),
        await alice.request("deleteSchedule", { id: "a" }),
      ]) {
        expect(error).toBe("TOPIC_AUTHORIZATION_FAILED");
      }
      const page = { partition: 0, after: "" };
      expect((await alice.request("listSchedules", page)).body.schedules).toEqual([]);
      expect((await admin.request("listSchedules", page)).body.schedules).toMatchObject([
        { topic: "theirs" },
      ]);
    },
    {},
    { requiresLogin: true },
  ));

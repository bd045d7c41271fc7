import { errorCode } from "@millrace/protocol";
import { expect, it } from "vitest";
import { batchOf, produce, World } from "../testing/simulated-broker.js";

const name = "__consumer_offsets";

it("a user's topic with the name of the groups' topic is named in the error and in health", () =>
  World.run(async ({ world, client, running }) => {
    const topic = { name, partitions: 1, replicationFactor: 1, config: {}, isInternal: true };
    await running.controller.submit("createTopics", { topics: [topic], validateOnly: false });
    const image = running.controller.image.topicsByName.get(name);
    // Only the first release could create it as a user's.
    Object.assign(image ?? {}, { isInternal: false });
    await world.simulation.sleep(100);
    await produce(client, image?.topicId ?? "", batchOf(world.clientRuntime, ["mine"]));
    const find = async () =>
      (await client.request("findCoordinator", { groupIds: ["g"] })).body.coordinators[0];

    expect(await find()).toMatchObject({
      errorCode: errorCode("INVALID_TOPIC_EXCEPTION"),
      errorMessage: expect.stringContaining(`millrace topics delete ${name}`),
    });
    expect(running.broker.health().stalls).toEqual([expect.stringContaining(name)]);
  }));

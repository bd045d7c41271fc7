// A controller of an earlier release stores any topic without looking at `metadata.version`.

import { expect, it } from "vitest";
import { submitting } from "../../harnesses/sim/cluster/planted-bugs.js";
import { Site } from "../../harnesses/sim/site.js";
import { World } from "../backups/world.js";

it("refuses a feature's first data before it reaches a controller of an earlier release", () =>
  World.run(async ({ simulation }) => {
    const reporting = submitting("registerBroker", (request: object) => ({
      ...request,
      maxMetadataVersion: 3,
    }));
    const controllers = [];
    const changeBroker = (parts) => {
      controllers.push(parts.controller);
      return reporting(parts);
    };
    const site = await Site.start(simulation, "mixed", { nodes: 3, planted: { changeBroker } });
    await site.admin.createTopic("orders");
    const active = controllers.find(({ controllerId, nodeId }) => controllerId === nodeId);
    const other = controllers.find((each) => each !== active);
    const arrived: string[] = [];
    const submit = active.link.submit.bind(active.link);
    active.link.submit = (name, request) => {
      arrived.push(name);
      return submit(name, request);
    };
    const create = (name: string, isInternal: boolean) =>
      other.submit("createTopics", {
        topics: [{ name, isInternal, partitions: 1, replicationFactor: -1, config: {} }],
        validateOnly: false,
      });

    for (const name of ["__millrace_scheduled", "__millrace_schemas"]) {
      await expect(create(name, true)).rejects.toThrow("upgrade all brokers first");
    }
    expect(arrived).not.toContain("createTopics");
    await create("plain", false);
    expect(arrived).toContain("createTopics");
  }));

import { queueSettings } from "@millrace/controller";
import { expect, it, vi } from "vitest";
import { World } from "../../../testing/simulated-broker.js";
import { QueueSettings } from "./queue-settings.js";

it("parses a group's settings once for all requests", () =>
  World.run(async ({ running }) => {
    const valuesOfRequest = () => new QueueSettings("mails", running).values;
    const first = valuesOfRequest();
    using parse = vi.spyOn(queueSettings.lockMs, "parse");
    expect(valuesOfRequest()).toBe(first);
    expect(parse).not.toHaveBeenCalled();
  }));

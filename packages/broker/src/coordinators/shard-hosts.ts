// All shard hosts of a broker, by topic: routes forwarded commands to them and closes them.

import { MillraceError, type RequestOf } from "@millrace/protocol";
import type { InternalTopicServices } from "../partitions/internal-topic.js";
import type { HostedMachines, ShardDefinition } from "./shard-definition.js";
import { ShardHost } from "./shard-host.js";

type AnyHost = Pick<ShardHost<HostedMachines, unknown, unknown>, "serve" | "close">;

export class ShardHosts {
  readonly #services: InternalTopicServices;
  readonly #byTopic = new Map<string, AnyHost>();

  constructor(services: InternalTopicServices) {
    this.#services = services;
  }

  /** Starts hosting the machines of a topic. Every broker of a cluster must add the same topics. */
  add<Machines extends HostedMachines, Request, Response>(
    definition: ShardDefinition<Machines, Request, Response>,
  ): ShardHost<Machines, Request, Response> {
    if (this.#byTopic.has(definition.topic)) {
      throw new Error(`${definition.topic} has a host already; add the machine to its definition`);
    }
    const host = new ShardHost(definition, this.#services);
    this.#byTopic.set(definition.topic, host);
    return host;
  }

  /** @throws MillraceError `UNSUPPORTED_VERSION` for an unknown topic, or as `ShardHost.serve` */
  async serve({ topic, command }: RequestOf<"coordinateTxn">): Promise<Uint8Array> {
    const host = this.#byTopic.get(topic);
    if (host === undefined) {
      const message = `node ${this.#services.controller.nodeId} has no state machine for ${topic}; upgrade it`;
      throw new MillraceError("UNSUPPORTED_VERSION", message);
    }
    return await host.serve(command);
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#byTopic.values(), (host) => host.close()));
  }
}

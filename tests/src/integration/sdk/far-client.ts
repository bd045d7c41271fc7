// A second client beside that of `simulated`, on a machine whose line and process a test controls.

import { silentLogger } from "@millrace/runtime";
import type { SimNode } from "@millrace/simulation";
import { Millrace, type MillraceOptions } from "millrace";
import type { WorldOptions } from "../backups/world.js";
import { type Scene, simulated } from "./sdk-world.js";

// The first transaction loads code from the disk, for which virtual time would not wait.
{
  await using client = new Millrace("ws://127.0.0.1:1");
  await client.transaction(() => {});
}

export interface FarScene extends Scene {
  readonly far: Millrace;
  readonly machine: SimNode;
  /** The warnings of the far client. */
  readonly warnings: readonly string[];
  /** Returns the sizes of a topic's committed values. */
  sizesIn(topic: string): Promise<number[]>;
  /** @throws Error if the condition does not hold within `limitMs` */
  until(isSo: () => boolean | Promise<boolean>, limitMs: number): Promise<void>;
}

export interface FarOptions extends WorldOptions {
  readonly bytesPerMs?: number;
  /** Makes the client a browser. */
  readonly origin?: string;
  readonly client?: Partial<MillraceOptions>;
}

/** The topics "in" and "out" exist, with one partition each. */
export function withFarClient(
  options: FarOptions,
  body: (scene: FarScene) => Promise<void>,
): Promise<void> {
  return simulated(async (scene) => {
    const { client, sleep, world } = scene;
    const { simulation } = world;
    const machine = simulation.node("far");
    if (options.bytesPerMs !== undefined) {
      simulation.network.setLine(machine, { bytesPerMs: options.bytesPerMs });
    }
    for (const topic of ["in", "out"]) {
      await client.admin().createTopic(topic, { partitions: 1 });
    }
    const warnings: string[] = [];
    const warn = (_: object, message: string): void => void warnings.push(message);
    const far = new Millrace({
      bootstrap: world.prod.host.urls,
      runtime: machine.runtime(options),
      logger: { ...silentLogger, warn },
      ...options.client,
    });
    const sizesIn = async (topics: string): Promise<number[]> => {
      await using consumer = client.consumer({ topics, from: "earliest" });
      const sizes: number[] = [];
      for await (const { value } of consumer.records({ until: "end" })) {
        sizes.push(value?.length ?? 0);
      }
      return sizes;
    };
    const until: FarScene["until"] = async (isSo, limitMs) => {
      for (const endMs = simulation.nowMs + limitMs; !(await isSo()); await sleep(1_000)) {
        if (simulation.nowMs > endMs) {
          throw new Error(`not within ${limitMs} ms; the client warned: ${warnings.join("; ")}`);
        }
      }
    };
    await body({ ...scene, far, machine, warnings, sizesIn, until });
    await far.close();
  }, options);
}

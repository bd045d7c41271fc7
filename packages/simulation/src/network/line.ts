// One direction of a machine's line to the network. Its connections share the bandwidth in turns.

import type { World } from "../core/world.js";

/** The bytes of one connection that wait for a line. */
export interface Flow {
  /** The bytes that are left of its first message; undefined when nothing waits. */
  nextBytes(): number | undefined;
  /** This many bytes of the first message have passed the line. */
  pass(bytes: number): void;
}

/** The longest turn of one connection. */
const TURN_MS = 25;

export class Line {
  bytesPerMs = Number.POSITIVE_INFINITY;
  readonly #world: World;
  /** In the order of their turns. The first one has the line. */
  readonly #flows = new Set<Flow>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Carries the flow's bytes until none are left. */
  carry(flow: Flow): void {
    const wasIdle = this.#flows.size === 0;
    this.#flows.add(flow);
    if (wasIdle) {
      this.#beginTurn();
    }
  }

  #beginTurn(): void {
    const [flow] = this.#flows;
    if (flow === undefined) {
      return;
    }
    const bytes = Math.min(flow.nextBytes() ?? 0, Math.ceil(this.bytesPerMs * TURN_MS));
    this.#world.scheduler.schedule({
      delayMs: bytes / this.bytesPerMs,
      kind: "net.line",
      amount: bytes,
      run: () => {
        flow.pass(bytes);
        this.#flows.delete(flow);
        if (flow.nextBytes() !== undefined) {
          this.#flows.add(flow);
        }
        this.#beginTurn();
      },
    });
  }
}

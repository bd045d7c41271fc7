// Which machine reaches which, and how fast: partitions, links, and the chance mishaps of the fault
// model. Knows machines by name; knows nothing of connections.

import type { Prng } from "@millrace/runtime/internal";
import { countFault, type World } from "../core/world.js";
import { Line } from "./line.js";

/** The overrides of the fault model for the link from one machine to another. */
export interface LinkOptions {
  readonly minLatencyMs?: number;
  readonly maxLatencyMs?: number;
  /** Bytes per millisecond; unbounded when absent. */
  readonly bytesPerMs?: number;
}

const way = (from: string, to: string): string => `${from}>${to}`;

export class Topology {
  readonly prng: Prng;
  readonly #world: World;
  readonly #blocked = new Set<string>();
  /** The machines whose listeners get no packets from other machines. */
  readonly #closedPorts = new Set<string>();
  /** Until when one machine resolves the name of another to an address that it has left. */
  readonly #staleUntilMs = new Map<string, number>();
  readonly #links = new Map<string, LinkOptions>();
  readonly #lines = new Map<string, { readonly up: Line; readonly down: Line }>();

  constructor(world: World) {
    this.#world = world;
    this.prng = world.prng.fork("network");
  }

  isBlocked(from: string, to: string): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(way(from, to));
  }

  block(from: string, to: string): void {
    this.#blocked.add(way(from, to));
  }

  unblock(from: string, to: string): void {
    this.#blocked.delete(way(from, to));
  }

  unblockAll(): void {
    this.#blocked.clear();
    this.#closedPorts.clear();
    this.#staleUntilMs.clear();
  }

  isPortClosed(from: string, to: string): boolean {
    return from !== to && this.#closedPorts.has(to);
  }

  setPortClosed(machine: string, isClosed: boolean): void {
    if (isClosed) {
      this.#closedPorts.add(machine);
    } else {
      this.#closedPorts.delete(machine);
    }
  }

  hasStaleAddress(from: string, to: string): boolean {
    return (this.#staleUntilMs.get(way(from, to)) ?? 0) > this.#world.scheduler.nowMs;
  }

  keepStaleAddress(from: string, to: string, durationMs: number): void {
    this.#staleUntilMs.set(way(from, to), this.#world.scheduler.nowMs + durationMs);
  }

  setLink(from: string, to: string, options: LinkOptions | undefined): void {
    if (options === undefined) {
      this.#links.delete(way(from, to));
    } else {
      this.#links.set(way(from, to), options);
    }
  }

  setLine(machine: string, bytesPerMs: number): void {
    const world = this.#world;
    const lines = this.#lines.get(machine) ?? { up: new Line(world), down: new Line(world) };
    lines.up.bytesPerMs = bytesPerMs;
    lines.down.bytesPerMs = bytesPerMs;
    this.#lines.set(machine, lines);
  }

  /** Returns the slower of the two machines' lines; undefined when neither has one. */
  lineOf(from: string, to: string): Line | undefined {
    if (this.#lines.size === 0 || from === to) {
      return undefined;
    }
    const up = this.#lines.get(from)?.up;
    const down = this.#lines.get(to)?.down;
    return up === undefined || (down !== undefined && down.bytesPerMs < up.bytesPerMs) ? down : up;
  }

  bytesPerMs(from: string, to: string): number {
    return this.#links.get(way(from, to))?.bytesPerMs ?? Number.POSITIVE_INFINITY;
  }

  drawLatencyMs(from: string, to: string): number {
    const faults = this.#world.faults.network;
    const link = this.#links.get(way(from, to));
    const low = link?.minLatencyMs ?? faults.minLatencyMs;
    const high = Math.max(low, link?.maxLatencyMs ?? faults.maxLatencyMs);
    const latencyMs = this.prng.between(low, high) * (from === to ? 0.1 : 1);
    if (this.prng.chance(faults.spikeRate)) {
      countFault(this.#world, "net.spike");
      return latencyMs + this.prng.between(0, faults.maxSpikeMs);
    }
    return latencyMs;
  }

  /** How long TCP waits before it tries again, once the way is free. */
  drawRetransmitMs(): number {
    return this.prng.between(1, 200);
  }
}

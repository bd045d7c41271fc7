// The current faults of a test broker. Only the switches: the network, the clock and the file
// system in front of the real ones look at them.

import { Gate } from "./gate.js";

/** Faults that last until they are changed or healed. */
export interface LastingFaults {
  /** Every message to the broker arrives so much later, in order. Milliseconds; 0: at once. */
  readonly delayMs?: number;
  /** New connections are cut as soon as they are made. */
  readonly refuse?: boolean;
  /** Writes fail as on a full disk; reads and what was written stay fine. */
  readonly fullDisk?: boolean;
}

export class Faults {
  delayMs: number;
  refuse: boolean;
  fullDisk: boolean;
  /** Messages pass it, both ways. */
  readonly networkGate = new Gate();
  /** Timers pass it. */
  readonly clockGate = new Gate();
  #isCutOff = false;
  #isFrozen = false;
  #failsNextSync = false;

  constructor(initial: LastingFaults = {}) {
    this.delayMs = initial.delayMs ?? 0;
    this.refuse = initial.refuse ?? false;
    this.fullDisk = initial.fullDisk ?? false;
  }

  /** Freezes the process: nothing reaches it, nothing leaves it, and no timer fires. */
  set isFrozen(isFrozen: boolean) {
    this.#isFrozen = isFrozen;
    this.#setGates();
  }

  /** The broker runs, but nothing reaches it and nothing leaves it. */
  set isCutOff(isCutOff: boolean) {
    this.#isCutOff = isCutOff;
    this.#setGates();
  }

  #setGates(): void {
    this.clockGate.set(!this.#isFrozen);
    this.networkGate.set(!this.#isFrozen && !this.#isCutOff);
  }

  failNextSync(): void {
    this.#failsNextSync = true;
  }

  /** Whether the sync that asks shall fail; true once. */
  takeSyncFailure(): boolean {
    const fails = this.#failsNextSync;
    this.#failsNextSync = false;
    return fails;
  }

  /** The broker that it was meant for is gone. */
  forgetSyncFailure(): void {
    this.#failsNextSync = false;
  }

  heal(): void {
    this.delayMs = 0;
    this.refuse = false;
    this.fullDisk = false;
    this.isFrozen = false;
    this.isCutOff = false;
    this.forgetSyncFailure();
  }
}

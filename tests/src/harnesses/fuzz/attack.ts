// Unauthenticated clients that send frames that are nearly right, many at a time, and what each frame costs the broker.

import { openSync, readdirSync, readlinkSync, readSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "@millrace/simulation";
import type { BrokerProcess } from "../../support/process/broker-process.js";
import type { NativeCorpus } from "./corpus.js";
import { type Door, doors, Line } from "./doors.js";

/** Of the event loop's thread: no frame may take more. */
export const CPU_MS_MAX = 50;

/** Each sends one frame after the other. With more of them the broker is no busier, and the frames' times less their own. */
const LANES = 8;
const TRIES = 5;
/** One frame of so many is begun and never ended, on a connection that stays for a while. */
const SILENCE_EVERY = 250;
const SILENT_MAX = 100;

export interface Tally {
  frames: number;
  /** No frame took more of the event loop, in milliseconds. */
  worstMs: number;
  /** As hex, a frame that took more than it may. */
  worst: string;
}

interface Suspect {
  readonly door: Door;
  readonly frame: Uint8Array;
}

/** For the broker to notice that its clients have gone. */
const LEAVING_MS = 10_000;

/** By door: connections that live as long as the broker lets them. */
type Lines = Map<Door, Line>;

export class Attack {
  readonly tallies: ReadonlyMap<Door, Tally> = new Map(
    doors.map((door) => [door, { frames: 0, worstMs: 0, worst: "" }]),
  );
  /** The HTTP requests that got the status 500. */
  readonly serverErrors: string[] = [];
  readonly #broker: BrokerProcess;
  readonly #lanes: readonly Prng[];
  readonly #schedule: number;
  readonly #silent: Line[] = [];
  /** More than a frame may take went by while they were on their way, and others with them. */
  readonly #suspects: Suspect[] = [];

  constructor(broker: BrokerProcess, random: Prng) {
    this.#broker = broker;
    this.#lanes = Array.from({ length: LANES }, (_, lane) => random.fork(`lane ${lane}`));
    this.#schedule = openSync(`/proc/${broker.pid}/schedstat`, "r");
  }

  /** Sends so many frames, and closes all connections. Throws when the broker dies, or keeps one of them. */
  async run(corpus: NativeCorpus, frames: number): Promise<void> {
    const socketsBefore = this.#countSockets();
    let left = frames;
    const sendAll = async (random: Prng): Promise<void> => {
      const lines: Lines = new Map();
      while (left-- > 0) {
        await this.#sendOne(lines, corpus, random);
      }
      closeAll(lines.values());
    };
    await Promise.all(this.#lanes.map(sendAll));
    for (const suspect of this.#suspects.splice(0)) {
      await this.#judge(suspect);
    }
    closeAll(this.#silent.splice(0));
    const lateAtMs = performance.now() + LEAVING_MS;
    while (this.#countSockets() > socketsBefore) {
      if (performance.now() > lateAtMs) {
        throw new Error(
          `the broker had ${socketsBefore} sockets before the frames, and ${this.#countSockets()} after them`,
        );
      }
      await sleep(10);
    }
  }

  async #sendOne(lines: Lines, corpus: NativeCorpus, random: Prng): Promise<void> {
    const door = doors[random.below(doors.length)] as Door;
    const frame = door.frame(corpus, random);
    const costMs = await this.#costMs(lines, { door, frame });
    const tally = this.tallies.get(door) as Tally;
    tally.frames++;
    if (costMs > CPU_MS_MAX) {
      this.#suspects.push({ door, frame });
    } else {
      tally.worstMs = Math.max(tally.worstMs, costMs);
    }
    if (random.below(SILENCE_EVERY) === 0) {
      const line = new Line(door, this.#broker.port);
      line.write(frame.subarray(0, random.below(frame.length)));
      this.#silent.push(line);
      closeAll(this.#silent.splice(0, this.#silent.length - SILENT_MAX));
    }
  }

  /**
   * The collector and the honest client take time, too: what a frame costs is the least of some tries, each without what the
   * broker does anyway in as long a time.
   */
  async #judge({ door, frame }: Suspect): Promise<void> {
    const tally = this.tallies.get(door) as Tally;
    const lines: Lines = new Map();
    let costMs = Number.POSITIVE_INFINITY;
    for (let tries = 0; tries < TRIES && costMs > tally.worstMs; tries++) {
      const startedAtMs = performance.now();
      const withOthersMs = await this.#costMs(lines, { door, frame });
      const tookMs = performance.now() - startedAtMs;
      const before = this.#loopMs();
      await sleep(tookMs);
      costMs = Math.min(costMs, withOthersMs - (this.#loopMs() - before));
    }
    closeAll(lines.values());
    if (costMs > tally.worstMs) {
      tally.worstMs = costMs;
      tally.worst = Buffer.from(frame).toString("hex");
    }
  }

  /** Resolves to the event loop's time from sending the frame until the broker is through with it. */
  async #costMs(lines: Lines, { door, frame }: Suspect): Promise<number> {
    if (!this.#broker.isRunning) {
      throw new Error(`the broker died:\n${this.#broker.log.slice(-4_000)}`);
    }
    const line = lines.get(door) ?? new Line(door, this.#broker.port);
    const before = this.#loopMs();
    const isUsable = await line.send(frame);
    if (line.hasServerError) {
      this.serverErrors.push(
        `status 500 for ${JSON.stringify(Buffer.from(frame).toString("latin1"))}`,
      );
    }
    if (isUsable && !line.hasServerError) {
      lines.set(door, line);
    } else {
      lines.delete(door);
      line.close();
    }
    return this.#loopMs() - before;
  }

  #countSockets(): number {
    const directory = `/proc/${this.#broker.pid}/fd`;
    return readdirSync(directory).filter((file) => {
      try {
        return readlinkSync(`${directory}/${file}`).startsWith("socket:");
      } catch {
        // It was closed meanwhile.
        return false;
      }
    }).length;
  }

  /** CPU time of the event loop's thread so far. */
  #loopMs(): number {
    const text = Buffer.alloc(64);
    readSync(this.#schedule, text, 0, text.length, 0);
    return Number.parseInt(text.toString("latin1"), 10) / 1e6;
  }
}

function closeAll(lines: Iterable<Line>): void {
  for (const line of lines) {
    line.close();
  }
}

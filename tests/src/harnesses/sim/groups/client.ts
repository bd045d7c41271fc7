// A member of a group as the protocol asks it to behave. It takes one step at a time, when the seed says so.

import { errorName, isMillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { Prng } from "@millrace/simulation";
import { listsOf, namesIn, partitionName, partitionOf } from "./names.js";
import type { Wire } from "./wire.js";

const HOLD_MS = 10_000;
/** An answer that is late by this much will not come: the client connects again. */
const OVERDUE_MS = 5_000;

export type Settings = NonNullable<RequestOf<"consumerGroupHeartbeat">["settings"]>;

/** A partition that the client works on. */
export interface Work {
  /** The epoch since which it has the partition. */
  readonly since: number;
  /** Of the next record; undefined until the committed offset is known. */
  position: number | undefined;
}

/** What a client needs of the world around it. */
export interface Surroundings {
  readonly random: Prng;
  readonly nowMs: number;
  connect(): Wire;
  heartbeat(
    client: Client,
    request: RequestOf<"consumerGroupHeartbeat">,
  ): Promise<ResponseOf<"consumerGroupHeartbeat">>;
  commit(client: Client, request: RequestOf<"offsetCommit">): Promise<ResponseOf<"offsetCommit">>;
  fetch(client: Client, request: RequestOf<"offsetFetch">): Promise<ResponseOf<"offsetFetch">>;
  leave(client: Client, request: RequestOf<"leaveGroup">): void;
}

export class Client {
  readonly id: string;
  settings: Settings;
  /** The broker does not know the present settings yet. */
  #isChanged = true;
  wire: Wire | undefined;
  epoch = 0;
  /** What the last answer said, with the epochs. */
  assigned: ReadonlyMap<string, number> = new Map();
  readonly working = new Map<string, Work>();
  /** Waits for the answer to a heartbeat. */
  isBeating = false;
  #beatAtMs = 0;
  #lastBeat = 0;
  /** The latest heartbeat that was answered. */
  #answeredBeat = 0;
  isPaused = false;
  /** How likely it is to finish, in one step, what it gives up. */
  readonly #haste: number;
  /** It left, or it crashed. */
  isGone = false;
  readonly #world: Surroundings;

  constructor(world: Surroundings, id: string, settings: Settings) {
    this.#world = world;
    this.id = id;
    this.settings = settings;
    this.#haste = world.random.pick([0.5, 0.5, 0.02]);
  }

  /** Whatever comes next: a connection, a heartbeat, some work. */
  step(): void {
    if (this.isPaused || this.isGone) {
      return;
    }
    const isOverdue = this.isBeating && this.#world.nowMs - this.#beatAtMs > HOLD_MS + OVERDUE_MS;
    if (this.wire !== undefined && isOverdue) {
      this.wire.isOpen = false;
    }
    if (this.wire?.isOpen !== true) {
      this.wire = this.#world.connect();
      this.isBeating = false;
    }
    if (!this.isBeating) {
      this.beat();
    }
    this.#start();
    this.#work();
  }

  change(settings: Partial<Settings>): void {
    this.settings = { ...this.settings, ...settings };
    this.#isChanged = true;
    this.isBeating = false;
  }

  beat(): void {
    this.isBeating = true;
    this.#beatAtMs = this.#world.nowMs;
    const request = {
      groupId: "g",
      memberId: this.id,
      memberEpoch: this.epoch,
      partitions: listsOf(new Set([...this.working.keys(), ...this.assigned.keys()])),
      maxWaitMs: HOLD_MS,
      settings: this.epoch === 0 || this.#isChanged ? this.settings : null,
    };
    const { wire, settings } = this;
    const beat = ++this.#lastBeat;
    const receive = (act: () => void): void =>
      this.#whileOn(wire, () => {
        // Answers may overtake each other. What came before the last one says nothing any more.
        if (beat > this.#answeredBeat) {
          this.#answeredBeat = beat;
          this.isBeating = beat < this.#lastBeat;
          act();
        }
      });
    this.#world.heartbeat(this, request).then(
      (answer) =>
        receive(() => {
          this.#isChanged &&= this.settings !== settings;
          this.#adopt(answer);
        }),
      (error: unknown) => receive(() => this.#refused(error)),
    );
  }

  /** Says goodbye, and is gone. */
  leave(isRestarting: boolean): void {
    this.#work();
    const members = [{ memberId: this.id, instanceId: null }];
    this.#world.leave(this, { groupId: "g", members, isRestarting });
    this.isGone = true;
  }

  /** An answer counts only on the connection that it was asked on. */
  #whileOn(wire: Wire | undefined, receive: () => void): void {
    if (!this.isGone && wire === this.wire && wire?.isOpen === true) {
      receive();
    }
  }

  #adopt({ memberEpoch, partitions }: ResponseOf<"consumerGroupHeartbeat">): void {
    this.epoch = memberEpoch;
    this.assigned = new Map(
      partitions.flatMap((list) => namesIn([list]).map((name) => [name, list.epoch] as const)),
    );
  }

  #refused(error: unknown): void {
    if (isMillraceError(error) && error.code === "UNKNOWN_MEMBER_ID") {
      this.epoch = 0;
      this.assigned = new Map();
      this.working.clear();
    }
  }

  /** Takes in what is new, and asks where to begin. */
  #start(): void {
    for (const [name, since] of this.assigned) {
      const work = this.working.get(name);
      if (work !== undefined && work.since !== since) {
        // Another member had it in between.
        this.working.delete(name);
      }
      if (work === undefined) {
        this.working.set(name, { since, position: undefined });
      }
    }
    const starting = [...this.working].filter(([, { position }]) => position === undefined);
    if (starting.length > 0 && this.#world.random.chance(0.5)) {
      const partitions = starting.map(([name]) => partitionOf(name));
      const { wire } = this;
      this.#world.fetch(this, { groupId: "g", partitions, withProgress: false }).then(
        (answer) => this.#whileOn(wire, () => this.#begin(answer, new Map(starting))),
        () => undefined,
      );
    }
  }

  #begin({ partitions }: ResponseOf<"offsetFetch">, asked: ReadonlyMap<string, Work>): void {
    for (const { topicId, partition, offset } of partitions) {
      const name = partitionName(topicId, partition);
      const work = this.working.get(name);
      if (work !== undefined && work === asked.get(name)) {
        work.position ??= Math.max(0, offset);
      }
    }
  }

  /** Works on some records, commits, and gives up what it shall not have. */
  #work(): void {
    const { random } = this.#world;
    const done = [...this.working].filter(([, { position }]) => position !== undefined);
    for (const [, work] of done) {
      work.position = (work.position ?? 0) + random.below(3);
    }
    const releasing = [...this.working.keys()].filter(
      (name) => !this.assigned.has(name) && random.chance(this.#haste),
    );
    if (releasing.length > 0 || random.chance(0.2)) {
      this.#commit(done);
    }
    for (const name of releasing) {
      this.working.delete(name);
    }
    if (releasing.length > 0) {
      this.beat();
    }
  }

  #commit(done: readonly (readonly [string, Work])[]): void {
    const partitions = done.map(([name, { since, position }]) => ({
      ...partitionOf(name),
      epoch: since,
      offset: position ?? 0,
      leaderEpoch: 0,
      metadata: null,
      progress: null,
    }));
    const { wire } = this;
    this.#world.commit(this, { groupId: "g", memberId: this.id, partitions }).then(
      (answer) => this.#whileOn(wire, () => this.#committed(answer, new Map(done))),
      () => undefined,
    );
  }

  #committed({ partitions }: ResponseOf<"offsetCommit">, done: ReadonlyMap<string, Work>): void {
    for (const { topicId, partition, errorCode } of partitions) {
      const name = partitionName(topicId, partition);
      if (
        errorName(errorCode) === "FENCED_MEMBER_EPOCH" &&
        this.working.get(name) === done.get(name)
      ) {
        this.working.delete(name);
      }
    }
  }
}

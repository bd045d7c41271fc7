// Members, their connections and the broker between them, in virtual time. Everything that happens is an event of the seed.

import { createModelRuntime, type ModelRuntime } from "@millrace/models/coordinator";
import { errorName, isMillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { Prng } from "@millrace/simulation";
import { Client, type Settings, type Surroundings } from "./client.js";
import { config, Host } from "./host.js";
import { namesIn, partitionName, topicIdOf } from "./names.js";
import { Observer } from "./observer.js";
import { plant } from "./planted-bugs.js";
import { Wire } from "./wire.js";

/** When the broker last read a request of a member, and saw that connection close. */
interface Contact {
  readonly wire: Wire;
  heardAtMs: number;
  closedAtMs: number | undefined;
}

const defaults: Settings = {
  topics: ["a", "b"],
  pattern: null,
  instanceId: null,
  assignor: null,
  sessionTimeoutMs: 0,
  rebalanceTimeoutMs: 0,
};

export class World implements Surroundings {
  readonly random: Prng;
  /** How likely a message is to arrive in one step. */
  readonly speed: number;
  readonly runtime: ModelRuntime;
  readonly host: Host;
  readonly clients: Client[] = [];
  readonly wires: Wire[] = [];
  readonly observer = new Observer();
  readonly faults = new Map<string, number>();
  /** Answers on their way. */
  readonly answers: (() => void)[] = [];
  commitCount = 0;
  fetchCount = 0;
  problem: string | undefined;
  readonly #contacts = new Map<string, Contact>();
  readonly #removable = new Set<string>();
  #lastWire = 0;
  #lastClient = 0;

  constructor(random: Prng, bug: string | undefined) {
    this.random = random;
    this.speed = random.pick([0.9, 0.7, 0.3]);
    this.runtime = createModelRuntime(random.uint32());
    this.host = new Host(this.runtime, { plant: (machine) => plant(machine, bug) });
  }

  get nowMs(): number {
    return this.runtime.clock.monotonicMs();
  }

  saw(fault: string): void {
    this.faults.set(fault, (this.faults.get(fault) ?? 0) + 1);
  }

  // Surroundings of the clients

  connect(): Wire {
    const wire = new Wire(++this.#lastWire);
    this.wires.push(wire);
    return wire;
  }

  heartbeat(
    client: Client,
    request: RequestOf<"consumerGroupHeartbeat">,
  ): Promise<ResponseOf<"consumerGroupHeartbeat">> {
    return this.#call(client, (wire) => {
      this.#heard(client, wire);
      return this.host.groups.heartbeat(request, wire);
    });
  }

  commit(client: Client, request: RequestOf<"offsetCommit">): Promise<ResponseOf<"offsetCommit">> {
    return this.#call(client, async (wire) => {
      this.#heard(client, wire);
      const answer = await this.host.groups.commit(request, wire);
      for (const [index, { topicId, partition, errorCode }] of answer.partitions.entries()) {
        if (errorCode === 0) {
          const offset = request.partitions[index]?.offset ?? 0;
          this.observer.answeredCommit(partitionName(topicId, partition), offset);
          this.commitCount++;
        } else {
          this.saw(`commit refused: ${errorName(errorCode)}`);
        }
      }
      return answer;
    });
  }

  fetch(client: Client, request: RequestOf<"offsetFetch">): Promise<ResponseOf<"offsetFetch">> {
    return this.#call(client, async () => {
      const names = (request.partitions ?? []).map(({ topicId, partition }) =>
        partitionName(topicId, partition),
      );
      const least = names.map((name) => this.observer.committedOffset(name));
      const answer = await this.host.groups.fetchOffsets(request);
      for (const [index, { offset }] of answer.partitions.entries()) {
        if (offset < (least[index] ?? -1)) {
          this.problem ??= `${client.id} shall begin ${names[index] ?? ""} at ${offset}; ${least[index] ?? ""} was committed`;
        }
      }
      this.fetchCount++;
      return answer;
    });
  }

  leave(client: Client, request: RequestOf<"leaveGroup">): void {
    this.#call(client, () => this.host.groups.leave(request)).catch(() => undefined);
  }

  #call<Answer>(client: Client, serve: (wire: Wire) => Promise<Answer>): Promise<Answer> {
    const wire = client.wire as Wire;
    return new Promise((resolve, reject) => {
      wire.send(() => {
        serve(wire).then(
          (answer) => this.answers.push(() => resolve(answer)),
          (error: Error) => {
            this.saw(`request refused: ${isMillraceError(error) ? error.code : String(error)}`);
            this.answers.push(() => reject(error));
          },
        );
      });
    });
  }

  // What the broker may know of a member

  #heard({ id }: Client, wire: Wire): void {
    const known = this.#contacts.get(id);
    if (known === undefined || wire.connection >= known.wire.connection) {
      this.#contacts.set(id, { wire, heardAtMs: this.nowMs, closedAtMs: undefined });
    }
  }

  /** The broker reads the end of a connection. */
  end(wire: Wire): void {
    for (const contact of this.#contacts.values()) {
      if (contact.wire === wire) {
        contact.closedAtMs ??= this.nowMs;
      }
    }
    wire.end();
    this.wires.splice(this.wires.indexOf(wire), 1);
  }

  /** An operator removes the member, or it is replaced by its successor. */
  allowRemoval({ id }: Client): void {
    this.#removable.add(id);
  }

  mayBeRemoved({ id, settings }: Client): boolean {
    const contact = this.#contacts.get(id);
    const timeoutMs = settings.sessionTimeoutMs || config.sessionTimeoutMs;
    const graceMs = settings.instanceId === null ? config.disconnectGraceMs : timeoutMs;
    return (
      this.#removable.has(id) ||
      contact === undefined ||
      this.nowMs - contact.heardAtMs >= timeoutMs ||
      (contact.closedAtMs !== undefined && this.nowMs - contact.closedAtMs >= graceMs)
    );
  }

  // Events

  /** Every answer that is on its way arrives. */
  async receiveAll(): Promise<void> {
    for (const answer of this.answers.splice(0)) {
      answer();
    }
    await microtasks();
  }

  /** Lets the event loop turn, with whatever is due, and looks whether all is well. */
  async turn(advanceMs = 0): Promise<void> {
    const { clock } = this.runtime;
    clock.advance(advanceMs);
    for (let round = 0; round < 2; round++) {
      clock.settle();
      await microtasks();
    }
    clock.settle();
    const { clients, nowMs } = this;
    const { state } = this.host;
    const mayBeRemoved = (client: Client): boolean => this.mayBeRemoved(client);
    this.problem ??= this.observer.problem({ state, nowMs, clients, mayBeRemoved });
  }

  /** Who has what, in a line. */
  summary(): string {
    const group = this.host.state.groups.get("g");
    return [...(group?.holdings ?? [])]
      .map(([id, { epoch, partitions, releasing }]) => {
        const gives = releasing.length === 0 ? "" : ` gives up ${namesIn(releasing).join(" ")}`;
        return `${id}@${epoch}: ${namesIn(partitions).join(" ")}${gives}`;
      })
      .join("; ");
  }

  join(settings: Partial<Settings>): Client {
    const client = new Client(this, `m${++this.#lastClient}`, { ...defaults, ...settings });
    this.clients.push(client);
    return client;
  }

  setTopic(name: string, partitionCount: number): void {
    const topic = { name, topicId: topicIdOf(name), partitionCount, isInternal: false };
    this.host.topics.set(name, topic);
  }

  async crash(kept: number): Promise<void> {
    this.host.log.changeLeader(kept);
    for (const wire of [...this.wires]) {
      this.end(wire);
    }
    this.answers.length = 0;
    this.observer.newLeader();
    await this.host.lead();
    this.#contacts.clear();
    for (const { id } of this.clients) {
      this.#contacts.set(id, { wire: new Wire(0), heardAtMs: this.nowMs, closedAtMs: undefined });
    }
    await this.turn();
  }
}

/** Long enough for any chain of promises here. */
async function microtasks(): Promise<void> {
  for (let step = 0; step < 8; step++) {
    await Promise.resolve();
  }
}

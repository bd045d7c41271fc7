// Looks at the coordinator's state after every event, and says which promise is broken.

import type { GroupState } from "@millrace/groups";
import type { Client } from "./client.js";
import { config } from "./host.js";
import { namesIn, partitionOf } from "./names.js";

/** What happened may have happened this much earlier. */
const LOOKS_EVERY_MS = 1_100;

/** What a member has. */
interface Held {
  readonly epoch: number;
  /** By partition: the epoch since which it has it, and when it was told to give it up. */
  readonly partitions: ReadonlyMap<
    string,
    { readonly since: number; readonly toldAtMs: number | undefined }
  >;
}

export interface Facts {
  readonly state: GroupState;
  readonly nowMs: number;
  readonly clients: readonly Client[];
  /** Why a member may be missing: it was removed on request, or nothing was heard of it for long enough. */
  mayBeRemoved(client: Client): boolean;
}

export class Observer {
  #held = new Map<string, Held>();
  /** By "member epoch": what it had when last seen there. The log may take it back to that epoch. */
  readonly #heldAt = new Map<string, Held>();
  /** "member partition epoch" of what was rightly taken away: from a member that took too long, or was removed. */
  readonly #takenAway = new Set<string>();
  /** Clients that are members no more, rightly, and do not know it yet. */
  readonly #removed = new Set<Client>();
  /** The last epoch of clients that were rightly removed while the answer to their join was on its way. */
  readonly #removedWhileJoining = new Map<Client, number>();
  /** The highest offset whose commit was answered, by partition. */
  readonly #committed = new Map<string, number>();

  answeredCommit(name: string, offset: number): void {
    this.#committed.set(name, Math.max(offset, this.committedOffset(name)));
  }

  /** What a fetch that is sent now must find at least. */
  committedOffset(name: string): number {
    return this.#committed.get(name) ?? -1;
  }

  /** Another broker loaded the log: it knows only what was committed, and gives all members time. */
  newLeader(): void {
    this.#held = new Map();
    this.#heldAt.clear();
  }

  /** In words, when something is wrong. */
  problem(facts: Facts): string | undefined {
    const group = facts.state.groups.get("g");
    const before = this.#held;
    const restored = this.#restored(facts);
    const now = new Map<string, Held>();
    for (const [memberId, { epoch, partitions, releasing }] of group?.holdings ?? []) {
      const held = new Map<string, { since: number; toldAtMs: number | undefined }>();
      for (const list of partitions) {
        for (const name of namesIn([list])) {
          held.set(name, { since: list.epoch, toldAtMs: undefined });
        }
      }
      for (const list of releasing) {
        for (const name of namesIn([list])) {
          const toldAtMs =
            restored.get(memberId)?.partitions.get(name)?.toldAtMs ??
            before.get(memberId)?.partitions.get(name)?.toldAtMs ??
            facts.nowMs;
          held.set(name, { since: list.epoch, toldAtMs });
        }
      }
      now.set(memberId, { epoch, partitions: held });
      this.#heldAt.set(`${memberId} ${epoch}`, { epoch, partitions: held });
    }
    this.#held = now;
    this.#noteTakenAway(before, now, facts.nowMs);
    this.#noteTakenAway(restored, now, facts.nowMs);
    this.#noteRemovedWhileJoining(before, facts);
    return (
      twoOwners(now) ??
      this.#needlesslyMoved(facts, before, now) ??
      facts.clients.map((client) => this.#lossOf(client, facts)).find(Boolean) ??
      this.#lostOffset(facts)
    );
  }

  /** Members that the log took back to an earlier epoch, with what they had then: those deadlines hold again. */
  #restored({ state }: Facts): ReadonlyMap<string, Held> {
    const restored = new Map<string, Held>();
    for (const [memberId, { epoch }] of state.groups.get("g")?.holdings ?? []) {
      const earlier = this.#heldAt.get(`${memberId} ${epoch}`);
      if (earlier !== undefined && epoch < (this.#held.get(memberId)?.epoch ?? 0)) {
        restored.set(memberId, earlier);
      }
    }
    return restored;
  }

  /** A removal is judged when it happens: a request that arrives later does not make it wrong. */
  #noteRemovedWhileJoining(before: ReadonlyMap<string, Held>, facts: Facts): void {
    for (const client of facts.clients) {
      const was = before.get(client.id);
      if (this.#held.has(client.id)) {
        this.#removedWhileJoining.delete(client);
      } else if (was !== undefined && client.epoch === 0 && facts.mayBeRemoved(client)) {
        this.#removedWhileJoining.set(client, was.epoch);
      }
    }
  }

  #noteTakenAway(
    before: ReadonlyMap<string, Held>,
    now: ReadonlyMap<string, Held>,
    nowMs: number,
  ): void {
    for (const [memberId, { partitions }] of before) {
      const held = now.get(memberId);
      for (const [name, { since, toldAtMs = Number.POSITIVE_INFINITY }] of partitions) {
        const isOverdue = nowMs - toldAtMs >= config.rebalanceTimeoutMs - LOOKS_EVERY_MS;
        if (held === undefined || (isOverdue && held.partitions.get(name)?.since !== since)) {
          this.#takenAway.add(`${memberId} ${name} ${since}`);
        }
      }
    }
  }

  /** A member was told to give up what it shall have. */
  #needlesslyMoved(
    { state }: Facts,
    before: ReadonlyMap<string, Held>,
    now: ReadonlyMap<string, Held>,
  ): string | undefined {
    for (const [memberId, { epoch, partitions }] of now) {
      const was = before.get(memberId);
      if (was === undefined || epoch < was.epoch) {
        // New, or the log took something back.
        continue;
      }
      const target = new Set(namesIn(state.groups.get("g")?.targets.get(memberId) ?? []));
      for (const [name, { toldAtMs }] of partitions) {
        const isNews = toldAtMs !== undefined && was.partitions.get(name)?.toldAtMs === undefined;
        if (isNews && target.has(name)) {
          return `${memberId} was told to give up ${name}, which it shall have`;
        }
      }
    }
    return undefined;
  }

  /** The client works on something that the coordinator took away. */
  #lossOf(client: Client, facts: Facts): string | undefined {
    const held = this.#held.get(client.id);
    if (client.isGone || client.epoch === 0 || held !== undefined) {
      this.#removed.delete(client);
    }
    if (client.isGone || client.epoch === 0) {
      return undefined;
    }
    if (held === undefined) {
      const isJudged =
        this.#removed.has(client) || client.epoch <= (this.#removedWhileJoining.get(client) ?? 0);
      if (!isJudged && !facts.mayBeRemoved(client)) {
        return `${client.id} was removed, though it was heard and is connected`;
      }
      this.#removed.add(client);
      return undefined;
    }
    for (const [name, { since }] of client.working) {
      const isTaken = this.#takenAway.has(`${client.id} ${name} ${since}`);
      if (held.partitions.get(name)?.since !== since && !isTaken) {
        return `${client.id} still works on ${name}, which it has since epoch ${since}, but it was taken away`;
      }
    }
    return undefined;
  }

  #lostOffset({ state }: Facts): string | undefined {
    for (const [name, offset] of this.#committed) {
      const { topicId, partition } = partitionOf(name);
      const found = state.groups.get("g")?.offsets.get(topicId)?.get(partition)?.offset ?? -1;
      if (found < offset) {
        return `${name} was committed up to ${offset}, and is at ${found} now`;
      }
    }
    return undefined;
  }
}

function twoOwners(held: ReadonlyMap<string, Held>): string | undefined {
  const owners = new Map<string, string>();
  for (const [memberId, { partitions }] of held) {
    for (const name of partitions.keys()) {
      const other = owners.get(name);
      if (other !== undefined) {
        return `${name} belongs to ${other} and to ${memberId}`;
      }
      owners.set(name, memberId);
    }
  }
  return undefined;
}

// Looks at all nodes after each event, and at each message that leaves: what Raft promises, by the names that the paper gives.

import { type Letter, type ModelBatch, type ModelNode, nextState } from "@millrace/models/raft";
import type { Output } from "@millrace/raft";

export class Observer {
  /** By term: who led it. */
  readonly #leaders = new Map<number, string>();
  /** By voter and term: who got the vote. */
  readonly #votes = new Map<string, string>();
  /** By offset and epoch of the last entry: what all entries until then come to. */
  readonly #prefixes = new Map<string, string>();
  /** By offset: the state of all nodes there. */
  readonly #states = new Map<number, string>();
  /** Nodes share batches: what came before one was compared already. */
  readonly #walked = new WeakMap<ModelBatch, { before: string; after: string }>();
  readonly #seen = new WeakMap<ModelNode, { log: unknown; applied: unknown }>();
  /** By process: what it last said to be committed. */
  readonly #committed = new WeakMap<object, number>();
  /** By term: what its leader committed. */
  readonly #committedIn = new Map<number, number>();
  #committedOffset = 0;
  #problem: string | undefined;

  /** Entries that some node knows to be committed. */
  get committedOffset(): number {
    return this.#committedOffset;
  }

  get leaderCount(): number {
    return this.#leaders.size;
  }

  /** A node has done a step, and nothing else yet. */
  stepped(node: ModelNode, { role, committedOffset }: Output): void {
    const { nodeId, directoryId } = node.self;
    if (committedOffset > node.log.endOffset) {
      this.#fail(`node ${nodeId} committed ${committedOffset}, and its log ends before it`);
    }
    const process = node.raft ?? node;
    if (committedOffset < (this.#committed.get(process) ?? 0)) {
      this.#fail(`monotone commit: node ${nodeId} went back to ${committedOffset}`);
    }
    this.#committed.set(process, committedOffset);
    if (role?.role === "leader") {
      const earlier = this.#leaders.get(role.term);
      if (earlier !== undefined) {
        this.#fail(`election safety: ${earlier} and ${directoryId} lead term ${role.term}`);
      }
      this.#leaders.set(role.term, directoryId);
      this.#lookForCommitted(node, role.term);
    }
    if (node.raft?.role === "leader") {
      this.#committedIn.set(node.raft.term, committedOffset);
    }
  }

  sent({ from, to, message }: Letter): void {
    if (message.kind === "voteAnswer" && message.isGranted && !message.isPreVote) {
      this.#vote(from.directoryId, to.directoryId, message.term);
    }
    if (message.kind === "vote" && !message.isPreVote) {
      this.#vote(from.directoryId, from.directoryId, message.term);
    }
  }

  /** What does not hold, in words. */
  problem(nodes: readonly ModelNode[]): string | undefined {
    for (const node of nodes) {
      const seen = this.#seen.get(node);
      if (seen?.log !== node.log.state || seen.applied !== node.applied) {
        this.#seen.set(node, { log: node.log.state, applied: node.applied });
        this.#lookAt(node);
      }
    }
    return this.#problem;
  }

  #lookAt({ nodeId, log, applied }: ModelNode): void {
    const { endOffset, epoch, state } = log.snapshot;
    this.#compare(this.#prefixes, `${endOffset}@${epoch}`, state, `log matching: node ${nodeId}`);
    let prefix = state;
    for (const batch of log.batches) {
      // What a full disk may take back, no other node has seen.
      if (batch.endOffset > log.writtenOffset) {
        break;
      }
      const known = this.#walked.get(batch);
      const after = known?.before === prefix ? known.after : nextState(prefix, batch);
      if (known?.before !== prefix) {
        const place = `${batch.endOffset}@${batch.epoch}`;
        this.#compare(this.#prefixes, place, after, `log matching: node ${nodeId}`);
        this.#walked.set(batch, { before: prefix, after });
      }
      prefix = after;
      if (batch.endOffset <= applied.offset) {
        const what = `state-machine safety: node ${nodeId}`;
        this.#compare(this.#states, batch.endOffset, prefix, what);
      }
    }
    const { offset } = applied;
    this.#compare(this.#states, offset, applied.state, `state-machine safety: node ${nodeId}`);
    this.#committedOffset = Math.max(this.#committedOffset, offset);
  }

  /** Leader completeness: whoever leads has all that was committed in earlier terms. */
  #lookForCommitted({ nodeId, log }: ModelNode, term: number): void {
    const earlier = [...this.#committedIn].filter(([other]) => other < term);
    const committedOffset = Math.max(0, ...earlier.map(([, offset]) => offset));
    let { endOffset, state } = log.snapshot;
    for (const batch of log.batches) {
      if (endOffset >= committedOffset) {
        break;
      }
      endOffset = batch.endOffset;
      state = nextState(state, batch);
    }
    const committed = this.#states.get(committedOffset) ?? state;
    const isOther = endOffset === committedOffset && state !== committed;
    if (endOffset < committedOffset || isOther) {
      this.#fail(
        `leader completeness: node ${nodeId} leads term ${term} without all entries before ${committedOffset}`,
      );
    }
  }

  #vote(voter: string, candidate: string, term: number): void {
    this.#compare(this.#votes, `${voter}@${term}`, candidate, `two votes of ${voter}`);
  }

  #compare<Key>(known: Map<Key, string>, key: Key, value: string, what: string): void {
    const before = known.get(key);
    known.set(key, before ?? value);
    if (before !== undefined && before !== value) {
      this.#fail(`${what} differs at ${key}: ${value}, and was ${before} elsewhere`);
    }
  }

  #fail(problem: string): void {
    this.#problem ??= problem;
  }
}

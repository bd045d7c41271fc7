// Nodes with disks, the messages between them, and a clock that moves on request. Everything that happens is an event of the
// seed.

import type { Letter, ModelNode, ModelSnapshot } from "@millrace/models/raft";
import type { Output, Voter } from "@millrace/raft";
import type { Prng } from "@millrace/simulation";
import { Observer } from "./observer.js";

export class World {
  readonly random: Prng;
  readonly observer = new Observer();
  readonly faults = new Map<string, number>();
  /** Oldest first, of all connections. */
  mail: readonly Letter[] = [];
  /** What may arrive at any time, or never. */
  late: readonly Letter[] = [];
  /** On their way. */
  snapshots: readonly { readonly node: ModelNode; readonly snapshot: ModelSnapshot }[] = [];
  nodes: readonly ModelNode[];
  /** "1>2": nothing gets from node 1 to node 2. */
  readonly cuts = new Set<string>();
  /** Until when a node's process stands still. */
  readonly pausedUntilMs = new Map<number, number>();
  /** Their processes are about to stop. */
  readonly stopping = new Set<ModelNode>();
  /** Until when a node's reads from disk take. */
  readonly slowUntilMs = new Map<number, number>();
  /** How likely a disk or a message is to get on in one step. */
  readonly diskSpeed: number;
  readonly mailSpeed: number;
  nowMs = 0;
  isHealing = false;
  /** A message carries at most one of these numbers of batches. Small ones split a log at rare places. */
  messageSizes: readonly [number, ...number[]] = [1, 1, 3];
  /** No entry names them, so all nodes know them from the beginning. A snapshot has to say who they are, whoever made it. */
  readonly #firstVoters: readonly Voter[];
  #lastDirectory = 0;
  #lastValue = 0;
  readonly #NodeClass: typeof ModelNode;

  constructor(random: Prng, NodeClass: typeof ModelNode) {
    this.random = random;
    this.#NodeClass = NodeClass;
    this.diskSpeed = random.pick([1, 0.5, 0.15]);
    this.mailSpeed = random.pick([1, 0.7, 0.3]);
    const voterCount = random.pick([1, 1, 2, 3, 3, 3, 3, 4, 4, 5]);
    const identities = [1, 2, 3, 4, 5].map((nodeId) => this.#identity(nodeId));
    this.#firstVoters = identities.slice(0, voterCount);
    this.nodes = identities.map((self) => this.#node(self));
    for (const node of this.nodes) {
      node.start(this.nowMs);
    }
  }

  get problem(): string | undefined {
    return this.observer.problem(this.nodes);
  }

  /** Those whose processes run. */
  get living(): readonly ModelNode[] {
    return this.nodes.filter(({ raft }) => raft !== undefined);
  }

  saw(what: string): void {
    this.faults.set(what, (this.faults.get(what) ?? 0) + 1);
  }

  node(nodeId: number): ModelNode {
    return this.nodes.find((node) => node.nodeId === nodeId) as ModelNode;
  }

  isPaused({ nodeId }: ModelNode): boolean {
    return (this.pausedUntilMs.get(nodeId) ?? 0) > this.nowMs;
  }

  nextValue(): string {
    return `v${++this.#lastValue}`;
  }

  /** An empty disk in place of the node's own: another voter, or none. */
  replaceDisk(old: ModelNode): ModelNode {
    const node = this.#node(this.#identity(old.nodeId));
    this.nodes = this.nodes.map((one) => (one === old ? node : one));
    return node;
  }

  /** What is ready to leave leaves. */
  post(node: ModelNode): boolean {
    const hadMail = node.outbox.length > 0;
    const letter = node.send(this.random.pick(this.messageSizes));
    if (letter !== undefined) {
      this.observer.sent(letter);
      this.mail = [...this.mail, letter];
    }
    return hadMail;
  }

  /** False when it has to wait, or was lost on the way. */
  deliver(letter: Letter): boolean {
    const receiver = this.node(letter.to.nodeId);
    if (this.isPaused(receiver)) {
      return false;
    }
    this.mail = this.mail.filter((one) => one !== letter);
    if (this.cuts.has(`${letter.from.nodeId}>${letter.to.nodeId}`)) {
      return false;
    }
    receiver.receive(letter, this.nowMs);
    return true;
  }

  /** The oldest letter of a connection. */
  nextLetter(): Letter | undefined {
    const { mail, random } = this;
    const any = mail[random.below(Math.max(1, mail.length))];
    return mail.find(({ from, to }) => from === any?.from && to.nodeId === any.to.nodeId);
  }

  crash(node: ModelNode): void {
    const { flushedOffset, writtenOffset } = node.log;
    node.crash(flushedOffset + this.random.below(writtenOffset - flushedOffset + 1));
    this.pausedUntilMs.delete(node.nodeId);
    this.stopping.delete(node);
  }

  /** Enough to tell one run from another. */
  marks(): number[] {
    return this.nodes.flatMap(({ raft, log, applied }) => [
      raft?.term ?? -1,
      applied.offset,
      log.flushedOffset,
      log.endOffset,
    ]);
  }

  /** Who is what, in a line. */
  summary(): string {
    return this.nodes
      .map((node) => {
        const { nodeId, raft, log, applied } = node;
        const role = raft === undefined ? "down" : `${raft.role}@${raft.term}`;
        const state = `${role}${this.isPaused(node) ? " paused" : ""}`;
        const marks = [
          log.snapshot.endOffset,
          applied.offset,
          log.flushedOffset,
          log.writtenOffset,
          log.endOffset,
        ];
        return `${nodeId} ${state} ${marks.join("/")}`;
      })
      .join(", ");
  }

  #identity(nodeId: number): Voter {
    return { nodeId, directoryId: `disk-${++this.#lastDirectory}` };
  }

  #node(self: Voter): ModelNode {
    const { random } = this;
    const voters = this.#firstVoters;
    // As many elections as a longer run has otherwise.
    const timing = { heartbeatMs: 50, electionMinMs: 250, electionMaxMs: 500 };
    const onStep = (node: ModelNode, output: Output): void => this.observer.stepped(node, output);
    return new this.#NodeClass({ self, voters, random, timing, onStep });
  }
}

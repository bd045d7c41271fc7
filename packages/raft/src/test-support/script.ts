// Plays a script: lines that begin with ">" are commands, all others are what came of them, and are
// written again. Time passes only on command, and all that is random is the node's id: the lower it
// is, the sooner its election timeout ends.

import { type Letter, ModelNode } from "@millrace/models/raft";
import type { Voter } from "../types.js";
import { describeLetter, describeLog, describeStep } from "./describe.js";

const voter = (nodeId: number): Voter => ({ nodeId, directoryId: `disk-${nodeId}` });

export function play(script: string): string {
  const stage = new Stage();
  const lines: string[] = [];
  for (const line of script.split("\n")) {
    if (line.startsWith("> ")) {
      lines.push(line, ...stage.do(line.slice(2)).map((output) => `    ${output}`));
    } else if (!line.startsWith("    ")) {
      lines.push(line);
    }
  }
  return lines.join("\n");
}

class Stage {
  readonly #nodes = new Map<number, ModelNode>();
  readonly #cuts = new Set<string>();
  readonly #delays = new Set<string>();
  readonly #stuckDisks = new Set<number>();
  readonly #frozen = new Set<number>();
  #mail: readonly Letter[] = [];
  #nowMs = 0;
  #lines: string[] = [];
  #isLoud = false;

  readonly #commands: Readonly<Record<string, (...words: string[]) => void>> = {
    /** nodes 1,2,3 4: the first are voters. */
    nodes: (voters = "", ...others) => {
      const ids = voters.split(",").map(Number);
      for (const nodeId of [...ids, ...others.map(Number)]) {
        this.#create(nodeId, ids.includes(nodeId) ? ids : []);
      }
    },
    /** log 1 1 1 2: the terms of the entries on the disk of node 1, which is down. */
    log: (node, ...epochs) => {
      const { log } = this.#node(node);
      for (const [index, epoch] of epochs.entries()) {
        log.lead(Number(epoch), `${index} of ${epoch}`);
      }
      log.write();
      log.flush();
      this.#node(node).stored = { term: Number(epochs.at(-1) ?? 0), votedFor: null };
    },
    /** term 7 1 2: these nodes, which are down, have heard of term 7. */
    term: (term, ...nodes) => {
      for (const node of nodes) {
        this.#node(node).stored = { term: Number(term), votedFor: null };
      }
    },
    /** knows 1 2 5: the log of node 1 says that node 2 once had five entries. */
    knows: (node, other, offset) => {
      this.#node(node).log.storedOffsets.set(this.#node(other).self.directoryId, Number(offset));
    },
    start: (...nodes) => {
      for (const node of nodes) {
        this.#node(node).start(this.#nowMs);
      }
    },
    /** The process ends, and its connections break. */
    kill: (node) => {
      this.#node(node).crash();
      for (const other of this.#nodes.values()) {
        other.step({ peerLost: Number(node) }, this.#nowMs);
      }
    },
    /** The power goes: connections stay open, and silent. */
    crash: (node) => this.#node(node).crash(),
    /** Another disk in its place. */
    replace: (node) => {
      this.#node(node).crash();
      this.#create(Number(node), [], `new-disk-${node}`);
    },
    /** The disk as it was when it had this many entries. */
    rewind: (node, endOffset) => {
      this.#node(node).crash();
      this.#node(node).log.truncateTo(Number(endOffset));
    },
    /** The log is damaged, the vote is not: the node begins with an empty log. */
    lose: (node) => {
      const loser = this.#node(node);
      loser.crash();
      loser.log.truncateTo(0);
      loser.stored = { term: loser.stored.term + 1, votedFor: null, hasLostLog: true };
    },
    cut: (...links) => {
      for (const link of links) {
        this.#cuts.add(link);
      }
    },
    /** What is sent from now on waits on the way. */
    delay: (link = "") => this.#delays.add(link),
    mend: () => {
      this.#cuts.clear();
      this.#delays.clear();
    },
    /** The node's disk does nothing more, until it is freed. */
    block: (node) => this.#stuckDisks.add(Number(node)),
    free: (node) => this.#stuckDisks.delete(Number(node)),
    /** The disk is full: it takes back what is not written. */
    refuse: (node) => {
      this.#node(node).log.takeBackPending();
      this.#node(node).logMoved(this.#nowMs);
    },
    /** The process stands still. What is sent to it waits. */
    freeze: (node) => this.#frozen.add(Number(node)),
    thaw: (node) => this.#frozen.delete(Number(node)),
    /** append 1 3: a leader's new entries. */
    append: (node, count = "1") => {
      for (let index = 0; index < Number(count); index++) {
        this.#node(node).propose(`at ${this.#nowMs}`, this.#nowMs);
      }
    },
    voters: (node, ids = "") => {
      const next = ids.split(",").map((nodeId) => this.#node(nodeId).self);
      const leader = this.#node(node);
      const why = leader.raft?.whyNotVoters(next);
      if (why === undefined) {
        leader.propose("voters", this.#nowMs, next);
      } else {
        this.#lines.push(`no: ${why}`);
      }
    },
    compact: (node) => {
      const { log, applied } = this.#node(node);
      log.compact(applied.offset, applied.state);
      this.#node(node).logMoved(this.#nowMs);
    },
    resign: (node) => this.#node(node).step({ resign: true }, this.#nowMs),
    /** The leader lets another voter lead, and goes on running. */
    yield: (node) => this.#node(node).step({ handOver: true }, this.#nowMs),
    /** From now on each message is shown. */
    loud: () => {
      this.#isLoud = true;
    },
    quiet: () => {
      this.#isLoud = false;
    },
    /** The clock moves. Nothing else does. */
    wait: (ms) => {
      this.#nowMs += Number(ms);
    },
    /** The node looks at the clock. */
    wake: (node) => this.#node(node).step({ time: true }, this.#nowMs),
    /** Everything goes on, for as long as that. */
    run: (ms) => this.#run(Number(ms), () => false),
    /** The same, until the node leads. */
    elect: (node) => this.#run(10_000, () => this.#node(node).raft?.role === "leader"),
    /** The same, until the node has begun a term. */
    stand: (node) => {
      const { term } = this.#node(node).stored;
      this.#run(10_000, () => (this.#node(node).raft?.term ?? 0) > term);
    },
    show: () => {
      this.#lines.push(...[...this.#nodes.values()].map(describeLog));
    },
  };

  do(command: string): readonly string[] {
    this.#lines = [];
    const [name = "", ...words] = command.split(" ");
    const run = this.#commands[name];
    if (run === undefined) {
      throw new Error(`no command "${name}"`);
    }
    run(...words);
    return this.#lines;
  }

  #node(nodeId: string | undefined): ModelNode {
    const node = this.#nodes.get(Number(nodeId));
    if (node === undefined) {
      throw new Error(`no node "${nodeId}"`);
    }
    return node;
  }

  #create(nodeId: number, voters: readonly number[], directoryId = `disk-${nodeId}`): void {
    const draw = nodeId / 10;
    const random = { float: () => draw, below: () => 0, fill: (target: Uint8Array) => target };
    const node = new ModelNode({
      self: { nodeId, directoryId },
      voters: voters.map(voter),
      random,
      onStep: (one, output) => this.#lines.push(...describeStep(one, output)),
    });
    this.#nodes.set(nodeId, node);
  }

  #run(ms: number, isOver: () => boolean): void {
    const untilMs = this.#nowMs + ms;
    while (!isOver()) {
      // What has arrived comes before the look at the clock.
      while (!isOver() && this.#getOn());
      const nextMs = Math.min(...this.#awake.map(({ wakeAtMs }) => wakeAtMs));
      if (nextMs > untilMs) {
        this.#nowMs = untilMs;
        return;
      }
      this.#nowMs = Math.max(this.#nowMs, nextMs);
      for (const node of this.#awake.filter(({ wakeAtMs }) => wakeAtMs <= this.#nowMs)) {
        node.step({ time: true }, this.#nowMs);
      }
    }
  }

  get #awake(): readonly ModelNode[] {
    return [...this.#nodes.values()].filter(({ nodeId }) => !this.#frozen.has(nodeId));
  }

  /** Disks and messages move; false when there is nothing left to do. */
  #getOn(): boolean {
    let hasMoved = false;
    for (const node of this.#awake) {
      hasMoved = this.#useDisk(node) || hasMoved;
      while (node.outbox.length > 0) {
        this.#post(node.send());
        hasMoved = true;
      }
      const source = this.#nodes.get(node.snapshotFrom ?? -1);
      if (source !== undefined) {
        node.fetched(source.log.snapshot, this.#nowMs);
        hasMoved = true;
      }
    }
    const arriving = this.#mail.filter(
      ({ from, to }) =>
        !this.#frozen.has(to.nodeId) && !this.#delays.has(`${from.nodeId}>${to.nodeId}`),
    );
    this.#mail = this.#mail.filter((letter) => !arriving.includes(letter));
    for (const letter of arriving) {
      this.#nodes.get(letter.to.nodeId)?.receive(letter, this.#nowMs);
    }
    return hasMoved || arriving.length > 0;
  }

  #useDisk(node: ModelNode): boolean {
    const { log, unstored, nodeId } = node;
    const isIdle = unstored.length === 0 && log.flushedOffset === log.endOffset;
    if (isIdle || node.raft === undefined || this.#stuckDisks.has(nodeId)) {
      return false;
    }
    node.store(this.#nowMs);
    log.write();
    node.logMoved(this.#nowMs);
    log.flush();
    node.logMoved(this.#nowMs);
    return true;
  }

  #post(letter: Letter | undefined): void {
    if (letter === undefined) {
      return;
    }
    const isCut = this.#cuts.has(`${letter.from.nodeId}>${letter.to.nodeId}`);
    if (this.#isLoud) {
      this.#lines.push(`${describeLetter(letter)}${isCut ? "   (lost)" : ""}`);
    }
    this.#mail = isCut ? this.#mail : [...this.#mail, letter];
  }
}

// What a node can become: each state is kept once, and each step of the real core from it is taken once. Scenes of several nodes
// are made of these, so that the search does little more than look things up.
//
// Time is nothing here: any node's patience may end at any moment. Votes are stored at once: had the power failed before, no other
// node would know of them.

import { type Letter, type ModelNode, nextState } from "@millrace/models/raft";
import type { Message } from "@millrace/raft";
import { loadAltered } from "../sim/raft/altered-core.js";

/** Private fields become ordinary ones, so that nodes can be copied and compared. */
const { ModelNode: OpenNode } = await loadAltered((_, text) =>
  text.replaceAll(/#(?=[a-z])/gi, "_"),
);

/** What does not last from one step to the next, or means nothing without time. */
const passing = new Set([
  "_options",
  "_facts",
  "_fetched",
  "_reported",
  "effects",
  "outgoing",
  "timing",
]);

const voters = [1, 2, 3].map((nodeId) => ({ nodeId, directoryId: `disk-${nodeId}` }));

export interface NodeState {
  readonly number: number;
  readonly node: ModelNode;
  readonly nodeId: number;
  readonly term: number;
  readonly isLeader: boolean;
  readonly isFlushed: boolean;
  /** By offset: what the entries until there come to. */
  readonly prefixes: readonly string[];
  /** By offset: the term of the entry that ends there. */
  readonly epochs: readonly number[];
  readonly appliedOffset: number;
  readonly steps: Map<string, Step>;
}

export interface Step {
  readonly to: NodeState;
  /** Numbers of letters. */
  readonly letters: readonly number[];
  /** The term that the node has begun to lead. */
  readonly leads: number | undefined;
  /** The core refused to go on. */
  readonly error: string | undefined;
}

const states = new Map<string, NodeState>();
const lettersByText = new Map<string, number>();
export const letters: Letter[] = [];
let leads: number | undefined;

export const firstStates: readonly NodeState[] = voters.map((self) => {
  const random = { float: () => 0, below: () => 0, fill: (target: Uint8Array) => target };
  const timing = { heartbeatMs: 0, electionMinMs: 0, electionMaxMs: 1 };
  const onStep: ConstructorParameters<typeof ModelNode>[0]["onStep"] = (_, { role }) => {
    leads = role?.role === "leader" ? role.term : leads;
  };
  const node = new OpenNode({ self, voters, random, timing, onStep });
  node.start(0);
  node.outbox = [];
  return stateOf(node);
});

/** With `isSafe` no power fails any more: then it makes no difference when a log is flushed, and it is at once. */
export function stepOf(
  from: NodeState,
  { name, isSafe }: { readonly name: string; readonly isSafe: boolean },
  happen: (node: ModelNode) => void,
): Step {
  const key = `${name}${isSafe ? "!" : ""}`;
  const known = from.steps.get(key);
  if (known !== undefined) {
    return known;
  }
  const node = copyOf(from.node);
  leads = undefined;
  let error: string | undefined;
  try {
    happen(node);
    while (node.unstored.length > 0) {
      node.store(0);
    }
    if (isSafe && node.log.flushedOffset < node.log.endOffset) {
      flush(node);
    }
  } catch (reason) {
    error = String(reason);
  }
  const sent: number[] = [];
  while (node.outbox.length > 0) {
    const letter = node.send();
    if (letter !== undefined) {
      sent.push(numberOf(letter));
    }
  }
  const step = { to: stateOf(node), letters: sent, leads, error };
  from.steps.set(key, step);
  return step;
}

/** The others promise their votes: nothing that Raft keeps safe depends on promises. */
export function standForElection(node: ModelNode): void {
  const term = (node.raft?.term ?? 0) + 1;
  const message: Message = { kind: "voteAnswer", term, isPreVote: true, isGranted: true };
  node.step({ time: true }, 0);
  node.outbox = [];
  for (const from of voters.filter(({ nodeId }) => nodeId !== node.nodeId)) {
    node.receive({ from, to: node.self, message, batches: [] }, 0);
  }
}

export function flush(node: ModelNode): void {
  node.log.write();
  node.log.flush();
  node.logMoved(0);
}

export function restart(node: ModelNode): void {
  node.crash();
  node.start(0);
  node.outbox = [];
}

function numberOf(letter: Letter): number {
  const text = JSON.stringify(letter);
  const number = lettersByText.get(text) ?? letters.push(letter) - 1;
  lettersByText.set(text, number);
  return number;
}

function stateOf(node: ModelNode): NodeState {
  const text = JSON.stringify(node, (key, value: unknown) => {
    if (passing.has(key)) {
      return undefined;
    }
    return value instanceof Map ? [...value.keys()] : value;
  });
  const known = states.get(text);
  if (known !== undefined) {
    return known;
  }
  const { log, raft, nodeId, applied } = node;
  const prefixes = [""];
  for (const batch of log.batches) {
    prefixes.push(nextState(prefixes.at(-1) ?? "", batch));
  }
  const state: NodeState = {
    number: states.size,
    node,
    nodeId,
    term: raft?.term ?? 0,
    isLeader: raft?.role === "leader",
    isFlushed: log.flushedOffset === log.endOffset,
    prefixes,
    epochs: [-1, ...log.batches.map(({ epoch }) => epoch)],
    appliedOffset: applied.offset,
    steps: new Map(),
  };
  states.set(text, state);
  return state;
}

/** Instances of classes are copied, with all that they hold. Everything else never changes. */
function copyOf<Value>(value: Value): Value {
  if (value instanceof Map) {
    return new Map(value) as Value;
  }
  if (Array.isArray(value)) {
    return (value.some(isInstance) ? value.map(copyOf) : value) as Value;
  }
  if (!isInstance(value)) {
    return value;
  }
  const copy = Object.create(Object.getPrototypeOf(value) as object) as Record<string, unknown>;
  for (const [key, field] of Object.entries(value as object)) {
    copy[key] = copyOf(field);
  }
  return copy as Value;
}

function isInstance(value: unknown): boolean {
  return (
    typeof value === "object" &&
    value !== null &&
    !Array.isArray(value) &&
    Object.getPrototypeOf(value) !== Object.prototype
  );
}

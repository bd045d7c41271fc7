// What may happen to nodes, by how often it does.

import type { Letter } from "@millrace/models/raft";
import { changeVoters, mayLose } from "./membership.js";
import { crashWithNewVoters, depose, quarrel } from "./quarrels.js";
import { type Event, noticeLoss, separate, toLeader, toNode, work } from "./work.js";
import type { World } from "./world.js";

const propose = toLeader((node, world) => node.propose(world.nextValue(), world.nowMs));

const write = toNode((node, { random, nowMs }) => {
  const pending = node.log.endOffset - node.log.writtenOffset;
  if (pending === 0) {
    return false;
  }
  node.log.write(1 + random.below(pending));
  node.logMoved(nowMs);
  return undefined;
});

const flush = toNode((node, { nowMs }) => {
  if (node.log.flushedOffset === node.log.writtenOffset) {
    return false;
  }
  node.log.flush();
  node.logMoved(nowMs);
  return undefined;
});

const store = toNode((node, { nowMs }) => {
  const isBusy = node.unstored.length > 0;
  node.store(nowMs);
  return isBusy;
});

const refuseWrite = toNode((node, { nowMs }) => {
  if (node.log.writtenOffset === node.log.endOffset) {
    return false;
  }
  node.log.takeBackPending();
  node.logMoved(nowMs);
  return undefined;
});

const toLetter =
  (happen: (letter: Letter, world: World) => boolean | undefined): Event =>
  (world) => {
    const letter = world.nextLetter();
    return letter !== undefined && happen(letter, world) !== false;
  };

const deliver = toLetter((letter, world) => world.deliver(letter));

const lose = toLetter((letter, world) => {
  world.mail = world.mail.filter((one) => one !== letter);
  return undefined;
});

const repeat = toLetter((letter, world) => {
  world.mail = [...world.mail, letter];
  return undefined;
});

/** Out of its turn. */
const reorder: Event = (world) => {
  const letter = world.mail[world.random.below(Math.max(1, world.mail.length))];
  return letter !== undefined && world.mail[0] !== letter && world.deliver(letter);
};

/** All that is on the way arrives much later. */
const delay: Event = (world) => {
  world.late = [...world.late, ...world.mail];
  world.mail = [];
  return world.late.length > 0;
};

const arriveLate: Event = (world) => {
  const letter = world.late[world.random.below(Math.max(1, world.late.length))];
  world.late = world.late.filter((one) => one !== letter);
  return letter !== undefined && world.deliver(letter);
};

const cutOneWay: Event = ({ cuts, random }) => {
  const [from, to] = [1 + random.below(5), 1 + random.below(5)];
  cuts.add(`${from}>${to}`);
  return from !== to;
};

const cutOff = toNode(({ nodeId }, { cuts, nodes }) => {
  for (const other of nodes) {
    cuts.add(`${nodeId}>${other.nodeId}`);
    cuts.add(`${other.nodeId}>${nodeId}`);
  }
  return undefined;
});

const split: Event = (world) => {
  const part = world.nodes.filter(() => world.random.chance(0.5));
  const rest = world.nodes.filter((node) => !part.includes(node));
  separate(world, part, rest);
  return part.length > 0 && rest.length > 0;
};

const reconnect: Event = ({ cuts, nodes, random }) => {
  const hadCuts = cuts.size > 0;
  // Sometimes one node only.
  const [back] = random.chance(0.5) ? [nodes[random.below(nodes.length)]?.nodeId] : [];
  for (const link of cuts) {
    if (back === undefined || link.includes(String(back))) {
      cuts.delete(link);
    }
  }
  return hadCuts;
};

const crash = toNode((node, world) => {
  // Its last words may arrive when it is back.
  while (world.random.chance(0.5) && world.post(node));
  world.crash(node);
  if (world.random.chance(0.7)) {
    noticeLoss(node, world);
  }
  return undefined;
});

/** The power goes while a message's entries take the place of others. */
const crashWithinAppend: Event = (world) => {
  const letter = world.mail.find(({ batches }) => batches.length > 0);
  if (letter === undefined) {
    return false;
  }
  const receiver = world.node(letter.to.nodeId);
  receiver.diesBeforeAppend = receiver.raft !== undefined;
  const hasArrived = world.deliver(letter);
  receiver.diesBeforeAppend = false;
  return hasArrived && receiver.raft === undefined;
};

/** Its reads from disk take long: what it has to send is sent later. */
const readSlowly = toNode(({ nodeId }, { slowUntilMs, random, nowMs }) => {
  slowUntilMs.set(nodeId, nowMs + random.below(1_500));
  return undefined;
});

const timeFlies: Event = (world) => {
  world.nowMs += world.random.below(800);
  return true;
};

const powerCut: Event = (world) => {
  for (const node of world.living) {
    world.crash(node);
  }
  return true;
};

const restart: Event = ({ nodes, random, nowMs }) => {
  const [first, ...others] = nodes.filter(({ raft }) => raft === undefined);
  if (first !== undefined) {
    random.pick([first, ...others]).start(nowMs);
  }
  return first !== undefined;
};

const pause = toNode(({ nodeId }, { pausedUntilMs, random, nowMs }) => {
  pausedUntilMs.set(nodeId, nowMs + random.below(1_500));
  return undefined;
});

const replaceDisk = toNode((node, world) => {
  if (!mayLose(world, node.self)) {
    return false;
  }
  world.crash(node);
  world.replaceDisk(node).start(world.nowMs);
  return undefined;
});

const compact = toNode((node, world) => {
  const { log, applied } = node;
  if (applied.offset <= log.snapshot.endOffset) {
    return false;
  }
  log.compact(applied.offset, applied.state);
  node.logMoved(world.nowMs);
  return undefined;
});

/** It may have become old on its way. */
const snapshotArrives = toNode((node, world) => {
  const fetched = world.snapshots.find((one) => one.node === node);
  const other = world.nodes[world.random.below(world.nodes.length)];
  const snapshot = fetched?.snapshot ?? other?.log.snapshot;
  world.snapshots = world.snapshots.filter((one) => one !== fetched);
  if (snapshot === undefined || snapshot.endOffset === 0) {
    return false;
  }
  node.fetched(snapshot, world.nowMs);
  return undefined;
});

const resign = toLeader((node, world) => {
  node.step({ resign: true }, world.nowMs);
  world.stopping.add(node);
  return undefined;
});

const stop: Event = (world) => {
  const [node] = world.stopping;
  if (node === undefined) {
    return false;
  }
  world.stopping.delete(node);
  world.crash(node);
  noticeLoss(node, world);
  node.start(world.nowMs);
  return true;
};

/** An event of weight 2 happens twice as often as one of weight 1. */
export const events: readonly {
  readonly name: string;
  readonly weight: number;
  readonly isFault?: true;
  readonly event: Event;
}[] = [
  { name: "all went on", weight: 400, event: work },
  { name: "entry proposed", weight: 60, event: propose },
  { name: "entries written", weight: 15, event: write },
  { name: "entries flushed", weight: 15, event: flush },
  { name: "term and vote stored", weight: 15, event: store },
  { name: "message arrived", weight: 40, event: deliver },
  { name: "voters changed", weight: 80, event: toLeader(changeVoters) },
  { name: "snapshot taken", weight: 12, event: compact },
  { name: "snapshot fetched", weight: 30, event: snapshotArrives },
  { name: "node started", weight: 50, event: restart },
  { name: "links mended", weight: 30, event: reconnect },
  { name: "late message arrived", weight: 40, event: arriveLate },
  { name: "message lost", weight: 15, isFault: true, event: lose },
  { name: "message repeated", weight: 10, isFault: true, event: repeat },
  { name: "message overtook others", weight: 10, isFault: true, event: reorder },
  { name: "messages delayed", weight: 4, isFault: true, event: delay },
  { name: "one-way cut", weight: 8, isFault: true, event: cutOneWay },
  { name: "cluster split", weight: 5, isFault: true, event: split },
  { name: "node cut off", weight: 5, isFault: true, event: cutOff },
  { name: "leader given up", weight: 10, isFault: true, event: depose },
  { name: "seconds passed", weight: 5, isFault: true, event: timeFlies },
  { name: "disk refused a write", weight: 8, isFault: true, event: refuseWrite },
  { name: "power failed", weight: 8, isFault: true, event: crash },
  { name: "power failed within an append", weight: 4, isFault: true, event: crashWithinAppend },
  { name: "power failed everywhere", weight: 2, isFault: true, event: powerCut },
  { name: "reads stood still", weight: 5, isFault: true, event: readSlowly },
  { name: "two leaders changed voters", weight: 6, isFault: true, event: quarrel },
  { name: "power failed with new voters", weight: 8, isFault: true, event: crashWithNewVoters },
  { name: "process stood still", weight: 5, isFault: true, event: pause },
  { name: "disk replaced", weight: 3, isFault: true, event: replaceDisk },
  { name: "leadership handed over", weight: 4, isFault: true, event: resign },
  { name: "process stopped", weight: 10, event: stop },
];

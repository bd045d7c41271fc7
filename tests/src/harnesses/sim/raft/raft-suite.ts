// The Raft suite: what it plants, and which events it claims to have seen.

import type { Suite } from "../suite.js";
import { events } from "./events.js";
import { raftBugs } from "./planted-bugs.js";
import { runRaftSeed } from "./raft-seed.js";

export const raftSuite: Suite = {
  name: "raft",
  unit: "entries",
  bugs: raftBugs,
  plantedSeedsMax: 1_500,
  rareBugs: {
    "votes-for-older-logs": 474,
    "counts-votes-of-earlier-terms": 107,
    "takes-another-disk-for-the-voter": 312,
    "follows-a-leader-of-an-earlier-term": 472,
    "sends-what-a-full-disk-takes-back": 127,
    "changes-voters-before-an-entry-of-its-term": 819,
    "changes-several-voters": 816,
    "tells-new-voters-before-the-disk": 1_129,
    "counts-new-voters-before-the-disk": 728,
  },
  requiredFaults: events.map(({ name }) => name),
  faultsSeenWithin: 200,
  run: runRaftSeed,
};

// How a leader is found: this node's responses to candidates, and its own candidacy.

import type { VoteRequest } from "./candidacy.js";
import { isSameVoter, isUpToDate, placeAt } from "./log-view.js";
import type { State } from "./state.js";
import type { Response } from "./tally.js";
import type { Message, TermAndVote, Voter } from "./types.js";

type VoteResponse = Extract<Message, { kind: "voteAnswer" }>;

export function answerVote(state: State, from: Voter, vote: VoteRequest): void {
  const isGranted = (vote.isTransfer || !hearsOther(state, from)) && grants(state, from, vote);
  const term = isGranted ? vote.term : state.term;
  const { isPreVote } = vote;
  const log = placeAt(state.log, state.log.writtenOffset);
  state.send(from, { kind: "voteAnswer", term, isPreVote, isGranted, log });
}

/** Other nodes must not start an election while this node has a live leader. */
function hearsOther({ following, leadership, nowMs, timing }: State, { nodeId }: Voter): boolean {
  const isHeard =
    following !== undefined &&
    following.leaderId !== nodeId &&
    nowMs - following.heardAtMs < timing.electionMinMs;
  return isHeard || leadership !== undefined;
}

function grants(state: State, from: Voter, vote: VoteRequest): boolean {
  if (!vote.isPreVote && vote.term > state.term) {
    state.beginTerm(vote.term, `node ${from.nodeId} asks for votes`);
  }
  const { log, ballot, term, hasAllItHad } = state;
  if (!isUpToDate(vote.log, placeAt(log, log.writtenOffset)) || !hasAllItHad) {
    return false;
  }
  if (vote.isPreVote) {
    return vote.term > term;
  }
  if (vote.term < term || !ballot.mayVoteFor(from)) {
    return false;
  }
  ballot.vote(from);
  state.waitForElection();
  return true;
}

/**
 * Before a new term is begun, others are asked whether they would vote. So a node that they do not
 * need disturbs none.
 */
export function askAround(state: State, reason: string): void {
  if (!state.mayLead || state.nowMs < state.holdsBackUntilMs) {
    state.waitForElection();
    state.stepDown(reason);
    return;
  }
  state.stand(reason);
  state.outgoing.push(...state.candidacy.askAround(state.log, state.term));
  standIfWanted(state);
}

function standIfWanted(state: State): void {
  if (state.candidacy.wouldBeElected(state.log)) {
    stand(state, { reason: "a majority would vote for this node", isTransfer: false });
  }
}

export function stand(
  state: State,
  { reason, isTransfer }: { readonly reason: string; readonly isTransfer: boolean },
): void {
  state.ballot.begin(state.nextTerm(), state.self);
  state.stand(reason);
  state.outgoing.push(...state.candidacy.askForVotes(state.log, state.term, isTransfer));
}

export function count(state: State, from: Voter, answer: VoteResponse): void {
  const { role, term, candidacy, log } = state;
  if (role !== "candidate") {
    return;
  }
  // A refusal has the voter's own term.
  if (answer.isPreVote && (!answer.isGranted || answer.term === term + 1)) {
    candidacy.promise(from, judge(state, from, answer));
    standIfWanted(state);
  } else if (!answer.isPreVote && answer.term === term) {
    candidacy.vote(from, judge(state, from, answer));
    if (candidacy.isElected(log)) {
      state.lead("a majority voted for this node");
    }
  }
}

/** Compares the voter's log with what this node's log says of it. */
function judge(state: State, from: Voter, { isGranted, log }: VoteResponse): Response {
  const storedOffset = state.log.storedOffsets?.get(from.directoryId) ?? -1;
  const isSetBack = log !== undefined && log.endOffset < storedOffset;
  if (isSetBack && isGranted && state.setBackVoters.get(from.nodeId) !== storedOffset) {
    state.setBackVoters.set(from.nodeId, storedOffset);
    state.effects.alarm = `the disk of node ${from.nodeId} is an old copy: it had the metadata log up to offset ${storedOffset}, and now up to ${log.endOffset}. Its vote counts only when all voters run, so start the others. Only if they are permanently lost, stop this node and run \`millrace cluster recover\` on its data directory.`;
  }
  const own = placeAt(state.log, state.log.writtenOffset);
  return { isGranted, isSetBack, mayBeAhead: log === undefined || !isUpToDate(own, log) };
}

/** A candidate counts its own vote once the disk has it. */
export function hasStored(state: State, stored: TermAndVote): void {
  const { ballot, self } = state;
  ballot.stored(stored);
  if (stored.votedFor !== null && isSameVoter(stored.votedFor, self)) {
    const { term } = stored;
    count(state, self, { kind: "voteAnswer", term, isPreVote: false, isGranted: true });
  }
}

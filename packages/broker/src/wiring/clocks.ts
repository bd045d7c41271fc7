// Asks the other brokers for their time, and logs the clocks that are wrong.

import { clockProblems } from "../fitness/clock-problems.js";
import type { Part, PartContext } from "./part.js";

const REVIEW_INTERVAL_MS = 1_000;
/** A broker whose clock jumps tells the others at once, so these surveys only follow the drift. */
const SURVEY_INTERVAL_MS = 60_000;
/** While a clock is wrong, a probe that was lost must not decide for long. */
const DOUBT_INTERVAL_MS = 5_000;

export function clocksPart({ fitness, nodeId, runtime: { logger } }: PartContext): Part {
  const { clock, links } = fitness;
  let surveyedAtMs = clock.monotonicMs();
  let loggedCount = 0;
  const survey = (): void => {
    surveyedAtMs = clock.monotonicMs();
    links.probeAll();
  };
  const review = (): void => {
    links.reviewClocks();
    const problems = clockProblems(nodeId, clock.report);
    if (problems.length > loggedCount) {
      logger.warn(
        { reason: problems.map(({ message }) => message).join(" ") },
        "a clock may be wrong",
      );
    } else if (problems.length === 0 && loggedCount > 0) {
      logger.info({}, "no clock is in doubt any more");
    }
    loggedCount = problems.length;
    const intervalMs = problems.length > 0 ? DOUBT_INTERVAL_MS : SURVEY_INTERVAL_MS;
    if (clock.monotonicMs() - surveyedAtMs >= intervalMs) {
      survey();
    }
  };
  clock.onJump = survey;
  return {
    timers: [{ name: "clocks", intervalMs: REVIEW_INTERVAL_MS, run: review }],
    drain() {
      clock.onJump = () => {};
    },
  };
}

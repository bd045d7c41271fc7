// A bug planted in the log that keeps the schedules.

import { SCHEDULE_TIME_HEADER, SCHEDULED_TOPIC } from "@millrace/protocol";
import { logging, type Planted } from "../cluster/planted-bugs.js";

export const scheduleBugs: Readonly<Record<string, Planted>> = {
  // The leader repeats a write that has taken effect.
  "starts-a-run-twice": {
    changeBroker: logging(
      (log) => {
        const append = log.append.bind(log);
        return {
          append(batch, options) {
            const copy = Buffer.from(batch);
            if (copy.includes(SCHEDULE_TIME_HEADER)) {
              append(copy, options);
            }
            return append(batch, options);
          },
        };
      },
      (topic) => topic === SCHEDULED_TOPIC,
    ),
  },
};

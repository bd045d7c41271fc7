// The bugs of the suite "handlers" that are planted in a consumer.

import { Agenda, LoopConsumer } from "@millrace/client-consumer";
import type { Consumer } from "millrace";
import { type Bug, wrapping } from "../positions/planted-bugs.js";

export const STALE_PROGRESS = "commits-stale-progress";
export const MOVES_TOO_FAR = "moves-past-a-running-record";

/** A task that moves on counts its next record as processed before the handler has it. */
export const moveTooFar: Bug = wrapping(Agenda.prototype, "moveOn", (args, call) => {
  const [task, record] = args as Parameters<Agenda["moveOn"]>;
  call(args);
  task.partitionState.processed(record.offset + 1);
});

/**
 * The consumer's run leaves a copy of its progress when it ends. The last commit takes that copy,
 * although handlers that `close` has given up have changed the output since.
 */
export function withStaleProgress(consumer: Consumer): void {
  const core = LoopConsumer.coreOf(consumer);
  const runSoundly = core.run.bind(core);
  core.run = (createRun) =>
    runSoundly((context) => {
      const run = createRun(context);
      const execute = run.execute.bind(run);
      const progress = run.progress.bind(run);
      const freeze = (): void => {
        const copies = new Map(
          Array.from(core.subscription.states(), (state) => [
            state,
            { at: state.processedPosition, copy: progress(state) },
          ]),
        );
        run.progress = (state) => {
          const { at, copy } = copies.get(state) ?? {};
          return at === state.processedPosition && copy !== undefined ? copy : progress(state);
        };
      };
      run.execute = () => execute().finally(freeze);
      return run;
    });
}

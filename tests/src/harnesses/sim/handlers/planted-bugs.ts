// The bug of the suite "handlers" that is planted in a consumer.

import { LoopConsumer } from "@millrace/client-consumer";
import type { Consumer } from "millrace";

export const STALE_PROGRESS = "commits-stale-progress";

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

// Handlers start after the start-up hooks, so a hook that waits for a handler never ends. Such a hook
// looks like a slow one, whose handlers must not run yet. The start therefore only warns.

import { logger } from "./create-client.js";

const SLOW_HOOK_WARNING_MS = 10_000;

const OPTION = 'give MillraceModule or MillraceTransport the option startHandlers: "beforeHooks"';
const REMEDIES = {
  onModuleInit: `move that wait to onApplicationBootstrap, and ${OPTION}`,
  onApplicationBootstrap: OPTION,
};

/** Runs all hooks of one name, and warns if they take long while one of `waiters` returns true. */
export async function warnIfSlow(
  hook: "onModuleInit" | "onApplicationBootstrap",
  waiters: ReadonlySet<() => boolean>,
  runHooks: () => Promise<void>,
): Promise<void> {
  // The timer keeps the process alive, which could otherwise end in silence while a hook waits.
  const timer = setTimeout(() => {
    if ([...waiters].some((isWaiting) => isWaiting())) {
      logger.warn(
        `the handlers have waited ${SLOW_HOOK_WARNING_MS / 1000} s for the ${hook} hooks. If a hook waits for a handler, ${REMEDIES[hook]}. If it is merely slow, "afterHooks" ends this warning`,
      );
    }
  }, SLOW_HOOK_WARNING_MS);
  await runHooks().finally(() => clearTimeout(timer));
}

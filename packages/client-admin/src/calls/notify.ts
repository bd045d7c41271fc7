// Calls the listeners that a user passes to a long admin call.

import { describeError } from "@millrace/client-core";
import type { AdminContext } from "./call.js";

/**
 * The call does not wait for a listener's promise. Its rejection is logged, because it would
 * otherwise end the process.
 * @throws what the listener throws synchronously
 */
export function notify<Event>(
  { client }: AdminContext,
  name: string,
  listener: ((event: Event) => unknown) | undefined,
  event: Event,
): void {
  Promise.resolve(listener?.(event)).catch((error: unknown) => {
    const fields = { callback: name, error: describeError(error) };
    client.runtime.logger.error(fields, `${name} failed; the admin call goes on`);
  });
}

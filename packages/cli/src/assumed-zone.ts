// A date without a zone is local time. The same script can run in another zone, so the CLI says so.

import { formatMoment, localMomentOf } from "@millrace/client-core/internal";
import type { CommandContext } from "./context.js";

/** Returns an option's parser that also prints the zone that it assumed. */
export const notingZone =
  <Value>({ terminal }: CommandContext, parse: (text: string) => Value) =>
  (text: string): Value => {
    const value = parse(text);
    const atMs = localMomentOf(text, Date.now());
    if (atMs !== undefined) {
      terminal.note(`${text.trim()} has no time zone, so it means ${formatMoment(atMs)}.`);
    }
    return value;
  };

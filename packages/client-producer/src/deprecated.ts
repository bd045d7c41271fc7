import { numberFrom, withDefault } from "@millrace/client-core";
import { duration } from "@millrace/client-core/internal";

/** @internal @deprecated Each `close` checks its own options. */
export const closeOptions = { timeoutMs: withDefault(duration(numberFrom(0, 0x7fffffff)), 30_000) };

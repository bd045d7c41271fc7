// Earlier names of exported types.

import type { OptionHints } from "./options/options.js";

/** @deprecated Use `OptionHints`. */
export type Habits = OptionHints;

// Earlier names of exported types.

import type { DeadLetterProducer } from "./processing/dead-letters.js";

/** @deprecated Use `DeadLetterProducer`. */
export type DeadLetterOutlet = DeadLetterProducer;

// The page imports this first. Its bundle skips the runtime's entry, which does the same.

import { defineDisposeSymbols } from "@millrace/runtime";

defineDisposeSymbols();

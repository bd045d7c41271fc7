// The entries for browsers import this first. A bundler skips the runtime's entry, which does the same.

import { defineDisposeSymbols } from "@millrace/runtime";

defineDisposeSymbols();

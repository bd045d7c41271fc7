// One command as the catalogue lists it.

import type { Command } from "commander";
import type { CommandContext } from "./context.js";

export interface CatalogueEntry {
  /** One word, or group and word. */
  readonly path: readonly [string] | readonly [string, string];
  readonly summary: string;
  /** In no list: for programs. */
  readonly isHidden?: boolean;
  load(): Promise<(context: CommandContext) => Command>;
}

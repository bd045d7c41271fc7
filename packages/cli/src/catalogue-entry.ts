// One command as the catalogue lists it.

import type { Definition } from "./command.js";

export interface CatalogueEntry {
  /** One word, or group and word. */
  readonly path: readonly [string] | readonly [string, string];
  readonly summary: string;
  /** In no list: for programs. */
  readonly isHidden?: boolean;
  load(): Promise<Definition>;
}

// The base of the three kinds of a queue's pages: parked jobs, removals and failures.

import type { QueuePage } from "@millrace/protocol";

export class ChangedPages {
  /** The pages whose change is not known to be stored, by number. A deleted page is empty. */
  protected readonly unstored: Map<number, QueuePage> = new Map();

  get changes(): QueuePage[] {
    return [...this.unstored.values()];
  }

  /** Forgets those of the changes that are still the newest. */
  stored(changes: readonly QueuePage[]): void {
    for (const page of changes.filter((it) => this.unstored.get(it.number) === it)) {
      this.unstored.delete(page.number);
    }
  }
}

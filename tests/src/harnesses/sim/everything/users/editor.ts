// An editor revises a draft until compaction has removed its first revision, and then turns compaction
// off. From then on only the log shows that the history is short, on every replica and in every copy.

import type { Millrace } from "millrace";
import type { Run } from "../applications/application.js";
import { demand } from "../guarantees.js";
import { enableKeys } from "./bank.js";
import { User } from "./user.js";

export const DRAFTS = "drafts";
const FIRST = "first";
const LATER = "later".padEnd(500, ".");

export class Editor extends User {
  #isCompacting = true;

  protected async run(run: Run): Promise<void> {
    const client = this.connect(run);
    // A restore or a promotion can bring the earlier setting back.
    this.#isCompacting = true;
    if (await enableKeys(client, DRAFTS, run)) {
      await this.repeat(run.signal, 1_000, () => this.#work(client));
    }
  }

  /** Faults and promotions make some changes fail, and the next round repeats them. */
  async #work(client: Millrace): Promise<void> {
    const draft = client.key(DRAFTS, "draft");
    const { mayBeIncomplete, records, version } = await draft.read();
    const [oldest] = records;
    if (oldest === undefined || oldest.text() === FIRST) {
      const value = oldest === undefined ? FIRST : LATER;
      await draft.append({ value }, { expect: version }).catch(() => undefined);
      return;
    }
    demand("A key is linearizable", mayBeIncomplete, "a shortened history counts as complete");
    if (this.#isCompacting) {
      const set = { "cleanup.policy": "delete", "retention.ms": "-1" };
      const altered = client.admin().alterConfig({ topic: DRAFTS }, { set });
      this.#isCompacting = await altered.then(
        () => false,
        () => true,
      );
    }
  }
}

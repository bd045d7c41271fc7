// Two tables add names to one row of a compacted topic with `update`. No name may be lost or repeated.

import { isDefinite } from "millrace";
import type { Run } from "../applications/application.js";
import { demand, type Fork } from "../guarantees.js";
import { enableKeys } from "./bank.js";
import { User } from "./user.js";

export const GUESTS = "guests";
const GUARANTEE = "A key is linearizable";

export class GuestBook extends User {
  /** The time of each acknowledgement. */
  #signed = new Map<string, number>();
  readonly #refused = new Set<string>();

  override fork({ safeBeforeMs }: Fork): void {
    this.#signed = new Map([...this.#signed].filter(([, atMs]) => atMs < safeBeforeMs));
  }

  protected async run(run: Run): Promise<void> {
    const client = this.connect(run);
    if (!(await enableKeys(client, GUESTS, run))) {
      return;
    }
    const sign = async (options: { readonly keys?: string }): Promise<void> => {
      await using table = client.table<string[]>(GUESTS, options);
      await this.repeat(run.signal, 1_200, async () => {
        const name = this.next("guest");
        const due = [...this.#signed.keys()];
        const add = async (names: readonly string[] = []): Promise<string[]> => {
          await this.checker.watch(this.#judge([...names, name], due));
          return [...names, name];
        };
        await table.update("book", add).then(
          () => this.#signed.set(name, this.simulation.nowMs),
          (error: unknown) => isDefinite(error) && this.#refused.add(name),
        );
      });
    };
    await Promise.all([sign({ keys: "book" }), sign({})]);
  }

  /** It takes some time, so that the two tables conflict. */
  async #judge(names: readonly string[], due: readonly string[]): Promise<void> {
    const wrong = names.filter((name, at) => names.indexOf(name) !== at || this.#refused.has(name));
    const missing = due.filter((name) => !names.includes(name));
    demand(
      GUARANTEE,
      wrong.length + missing.length === 0,
      `the book lacks [${missing}], and must not have [${wrong}]`,
    );
    await this.simulation.sleep(this.simulation.random.below(400));
  }
}

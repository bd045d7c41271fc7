// Posts the events of an order over HTTP. All of them have the order's number as `Idempotency-Key`.

import type { Result } from "../../ledger/entries.js";
import type { Run } from "../applications/application.js";
import { User } from "./user.js";

export const CARTS = "carts";
const POST_TIMEOUT_MS = 3_000;

interface Post {
  readonly order: string;
  readonly body: string;
}

export class Webhooks extends User {
  protected async run(run: Run): Promise<void> {
    const { random } = this.simulation;
    await this.repeat(run.signal, 1_500, async () => {
      const order = this.next("order");
      for (const event of ["created", "paid"].slice(random.below(2))) {
        const post = { order, body: `${order} ${event}` };
        const { kind } = await this.#post(run, post);
        if (kind !== "acknowledged" || random.below(3) === 0) {
          await this.#post(run, post);
        }
      }
    });
  }

  /** The sender reads only the status, and means the same record by the same request. */
  #post({ site }: Run, { body, order }: Post): Promise<Result> {
    const { simulation } = this;
    const broker = site.machines[simulation.random.below(site.machines.length)]?.name;
    const url = `http://${broker}:9092/v1/topics/${CARTS}?key=${order}`;
    const options = { method: "POST", headers: { "idempotency-key": order }, body };
    const response = Promise.race([
      simulation
        .node(this.name)
        .request(url, options)
        .catch(() => undefined),
      simulation.sleep(POST_TIMEOUT_MS),
    ]);
    const result = response.then((it) => resultOfStatus(it?.status));
    return this.ledger.send({ topic: CARTS, value: body, id: body }, result);
  }
}

function resultOfStatus(status: number | undefined): Result {
  if (status === 200) {
    return { kind: "acknowledged" };
  }
  return { kind: status !== undefined && (status < 500 || status === 503) ? "refused" : "unknown" };
}

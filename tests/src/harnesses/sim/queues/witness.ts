// Watches the requests of a queue's workers, and reports a broken promise. It can also plant a bug
// between a worker and the brokers.

import { ClusterClient } from "@millrace/client-core";
import type { RequestOf, ResponseOf } from "@millrace/protocol";
import { queueActions } from "@millrace/protocol";
import type { Simulation } from "@millrace/simulation";

type Request = ClusterClient["request"];
type Acknowledgement = RequestOf<"queueAcknowledge">;

export const replacing =
  (action: number, by: number) =>
  (request: Acknowledgement): Acknowledgement => ({
    ...request,
    partitions: request.partitions.map((entry) => ({
      ...entry,
      records: entry.records.map((each) =>
        each.action === action ? { ...each, action: by } : each,
      ),
    })),
  });

const bugs: Readonly<Record<string, (request: Acknowledgement) => Acknowledgement>> = {
  "an-acceptance-is-forgotten": replacing(queueActions.accept, queueActions.release),
  "a-release-drops-the-record": replacing(queueActions.release, queueActions.reject),
};

export const witnessBugs: readonly string[] = Object.keys(bugs);

export class Witness {
  problem: string | undefined;
  readonly Client: typeof ClusterClient;
  /** When the acceptance of each record was answered, by partition and offset. */
  readonly #acceptedAtMs = new Map<string, number>();

  constructor(simulation: Simulation, bug: string | undefined) {
    const alter = bugs[bug ?? ""];
    const observe = (api: string, request: unknown, response: unknown, askedAtMs: number): void => {
      if (api === "queueAcknowledge") {
        const body = response as ResponseOf<"queueAcknowledge">;
        this.#acknowledged(request as Acknowledgement, body, simulation.nowMs);
      } else if (api === "queueFetch") {
        this.#fetched(response as ResponseOf<"queueFetch">, askedAtMs);
      }
    };
    this.Client = class extends ClusterClient {
      override request: Request = async (target, api, body, options) => {
        const askedAtMs = simulation.nowMs;
        const sent = api === "queueAcknowledge" && alter ? alter(body as Acknowledgement) : body;
        const response = await super.request(target, api, sent as typeof body, options);
        observe(api, body, response.body, askedAtMs);
        return response;
      };
    };
  }

  /** Forgets the acceptances that a restore or a disaster may have lost. */
  forgetSince(timeMs: number): void {
    for (const [key, acceptedAtMs] of this.#acceptedAtMs) {
      if (acceptedAtMs >= timeMs) {
        this.#acceptedAtMs.delete(key);
      }
    }
  }

  #acknowledged(
    request: Acknowledgement,
    response: ResponseOf<"queueAcknowledge">,
    nowMs: number,
  ): void {
    for (const [index, { partition, records }] of request.partitions.entries()) {
      const { errorCode, lost = [] } = response.partitions[index] ?? {};
      for (const { action, offset } of errorCode === 0 ? records : []) {
        const key = `${partition}@${offset}`;
        if (
          action === queueActions.accept &&
          !lost.includes(offset) &&
          !this.#acceptedAtMs.has(key)
        ) {
          this.#acceptedAtMs.set(key, nowMs);
        }
      }
    }
  }

  #fetched({ partitions }: ResponseOf<"queueFetch">, askedAtMs: number): void {
    for (const { acquired, partition } of partitions) {
      for (const { first, last } of acquired) {
        for (let offset = first; offset <= last; offset++) {
          const acceptedAtMs = this.#acceptedAtMs.get(`${partition}@${offset}`) ?? askedAtMs;
          if (acceptedAtMs < askedAtMs) {
            this.problem ??= `record ${partition}@${offset} was accepted at ${acceptedAtMs} ms, and returned to a fetch of ${askedAtMs} ms`;
          }
        }
      }
    }
  }
}

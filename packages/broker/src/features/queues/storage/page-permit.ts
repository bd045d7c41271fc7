// Decides whether this node's queues may store a kind of pages. The first queue that needs them raises
// `metadata.version`.

import {
  allBrokersSupport,
  failurePagesMark,
  hasMark,
  parkedJobsMark,
} from "@millrace/controller/internal";
import type { Needs } from "../../../broker-services.js";

type Services = Needs<"controller" | "runtime">;
type Kind = "failurePages" | "parkedJobs";

const RETRY_MS = 5_000;

const kinds = {
  parkedJobs: {
    mark: parkedJobsMark,
    command: "enableParkedJobs",
    problem: "a full queue cannot park its delayed jobs yet",
  },
  failurePages: {
    mark: failurePagesMark,
    command: "enableFailurePages",
    problem: "a queue cannot store more than its last 128 failures yet",
  },
} as const;

export type PagePermits = Readonly<Record<Kind, PagePermit>>;

export class PagePermit {
  readonly #services: Services;
  readonly #kind: Kind;
  #askedAtMs = Number.NEGATIVE_INFINITY;

  constructor(services: Services, kind: Kind) {
    this.#services = services;
    this.#kind = kind;
  }

  get isGiven(): boolean {
    return hasMark(this.#services.controller.image, kinds[this.#kind].mark);
  }

  /** Asks the controller, unless a broker runs an older release. */
  request(): void {
    const { controller, runtime } = this.#services;
    const { command, problem } = kinds[this.#kind];
    const nowMs = runtime.clock.monotonicMs();
    if (nowMs >= this.#askedAtMs + RETRY_MS && allBrokersSupport(controller.image, this.#kind)) {
      this.#askedAtMs = nowMs;
      controller
        .submit(command, {})
        .catch((error: unknown) => runtime.logger.warn({ error }, problem));
    }
  }
}

// The workers of a queue. Each job is done or dead, and none returns after its acceptance.

import { Witness } from "../../queues/witness.js";
import { DEAD, JOBS, Workers } from "../../queues/workers.js";
import type { Site } from "../../site.js";
import { countValues, demand, demandSoon, type Fork } from "../guarantees.js";
import { Application, type Context, type Run } from "./application.js";

export class Packers extends Application {
  readonly #witness: Witness;
  readonly #crews: Workers[] = [];

  constructor(context: Context) {
    super(context, "packers");
    this.#witness = new Witness(context.simulation, undefined);
  }

  override fork({ isOneMoment, safeBeforeMs }: Fork): void {
    this.#witness.forgetSince(isOneMoment ? safeBeforeMs : 0);
  }

  override async check(site: Site): Promise<void> {
    const dead = countValues(await site.records(DEAD));
    for (const { value } of await site.records(JOBS)) {
      const isDone = this.#crews.some(({ done }) => done.has(value ?? ""));
      // A disaster can keep the end of a job and lose its dead letter.
      const mayBeDead = dead.has(value) || !this.checker.isCovered(JOBS, value);
      demandSoon("A queue finishes every job", isDone || mayBeDead, `${value} is not finished`);
    }
  }

  protected async run({ signal, site }: Run): Promise<void> {
    const workers = new Workers({
      simulation: this.simulation,
      bootstrap: site.host.urls,
      Client: this.#witness.Client,
      areLocksSafe: false,
    });
    this.#crews.push(workers);
    const kill = workers.harass(this.simulation.nowMs + 1);
    await this.repeat(signal, 200, () => {
      const problem = this.#witness.problem ?? workers.problem;
      demand("A queue finishes every job", problem === undefined, `${problem}`);
    });
    await kill;
    await workers.stop();
  }
}

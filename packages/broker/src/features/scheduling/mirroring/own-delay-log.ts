// This cluster's schedule, as a mirror changes it through the leaders of its partitions.

import type { RequestOf, ResponseOf } from "@millrace/protocol";
import { SCHEDULED_TOPIC } from "@millrace/protocol";
import type { StoredCut } from "../../../cuts/stored-cut.js";
import { demandFeature } from "../../../util/missing-feature.js";
import type { Switch } from "../../feature-state.js";
import type { DelayLogEnd } from "../copies/delay-changes.js";
import type { SchedulingShares } from "../scheduler/schedulers.js";

type Request = RequestOf<"followSchedule">;
type Response = ResponseOf<"followSchedule">;
type Services = Pick<Switch, "broker" | "own"> & { readonly broker: SchedulingShares };

type StepWith<Name extends Request["step"], Field extends keyof Request> = Pick<Request, Field> & {
  readonly step: Name;
};

type Step =
  | StepWith<"add", "cutNumber" | "records" | "tokens">
  | StepWith<"remove", "cutNumber" | "tokens">
  | StepWith<"listDue", "runs" | "untilMs">
  | StepWith<"handOver", "end">;

/** On the wire one map has the fields of all steps. */
const wireDefaults = { cutNumber: null, records: [], tokens: [], untilMs: 0, runs: [], end: null };

export class OwnDelayLog {
  readonly #services: Services;
  readonly #topicIds: readonly string[];

  /** @param topicIds the topics whose delayed records it changes */
  constructor(services: Services, topicIds: readonly string[]) {
    this.#services = services;
    this.#topicIds = topicIds;
  }

  /** The numbers of its partitions; none before the cluster's first delayed record. */
  get partitions(): number[] {
    const topic = this.#services.broker.controller.image.topicsByName.get(SCHEDULED_TOPIC);
    return topic?.isInternal === true ? topic.partitions.map(({ partition }) => partition) : [];
  }

  /** Adds the new records. Returns those of the finished `tokens` that wait here. */
  async add(
    partition: number,
    { records, tokens }: Pick<Request, "records" | "tokens">,
    cutNumber: number,
  ): Promise<readonly string[]> {
    if (records.length > 0) {
      await demandFeature(this.#services.broker.schedulers, "delayed records").prepare();
    }
    const hasWork = this.partitions.length > 0 && records.length + tokens.length > 0;
    return hasWork
      ? (await this.#ask(partition, { step: "add", cutNumber, records, tokens })).tokens
      : [];
  }

  /** Removes the copies that the cut knows as finished. */
  async removeFinished({ schedule }: StoredCut): Promise<void> {
    for (const partition of this.partitions) {
      const tokens = schedule[partition]?.finished ?? [];
      if (tokens.length > 0) {
        await this.#ask(partition, { step: "remove", tokens, cutNumber: null });
      }
    }
  }

  /** Leaves exactly the copies that waited at the cut; without a cut, none. */
  async resetTo(cut: StoredCut | undefined): Promise<void> {
    for (const partition of this.partitions) {
      const tokens = cut?.schedule[partition]?.finished ?? [];
      await this.#ask(partition, { step: "remove", tokens, cutNumber: cut?.number ?? -1 });
    }
  }

  /** Also moves the schedules past `runs`. */
  listDue(partition: number, untilMs: number, runs: Request["runs"]): Promise<Response> {
    return this.#ask(partition, { step: "listDue", untilMs, runs });
  }

  /** As the old source: removes the records that the promoted mirror delivers. */
  async handOver(ends: readonly DelayLogEnd[]): Promise<void> {
    for (const partition of this.partitions) {
      const end = ends[partition];
      if (end) {
        await this.#ask(partition, { step: "handOver", end });
      }
    }
  }

  async #ask(partition: number, step: Step): Promise<Response> {
    const { broker, own } = this.#services;
    const { image } = broker.controller;
    const leader = image.topicsByName.get(SCHEDULED_TOPIC)?.partitions[partition]?.leader ?? -1;
    const request = { ...wireDefaults, ...step, partition, topicIds: this.#topicIds };
    return (await own.request(leader, "followSchedule", request)).body;
  }
}

// The seeds with a whole service. Several readers share each client, and deploys close them at any
// moment with any options, while brokers come and go. In the end each record must be done, each output
// stored once, and only the invalid records may be dead letters.

import type { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import type { Site } from "../site.js";
import { pick } from "./plan.js";
import { withStaleProgress } from "./planted-bugs.js";
import {
  drawCloseOptions,
  drawInput,
  hasLetters,
  isInvalid,
  isMember,
  lettersOf,
  outputOf,
  type PlannedInput,
  type PlannedReader,
  SERVICE_PARTITIONS,
  type ServicePlan,
} from "./service-plan.js";
import { RECEIPTS, ServiceProcess, type WholeService } from "./service-process.js";
import { ServiceReader, WATCHED_KEY } from "./service-readers.js";
import type { WorkLedger } from "./work-ledger.js";

const EVENT_COUNT = 12;
const INPUTS_PER_EVENT = 5;
/** Everything must be done when nothing more has been finished for this long. */
const SILENCE_MS = 90_000;
const keyed = { "key.index": "true" };
const calmEvents = ["deploy", "deploy beside a slow broker"] as const;
const faults = ["kill", "restart a broker", "deploy without a broker"] as const;

export const serviceEvents = [...calmEvents, ...faults];

export interface ServiceScenarioOptions {
  readonly plan: ServicePlan;
  readonly ledger: WorkLedger;
  /** The scenario adds each record that it sends. */
  readonly inputs: PlannedInput[];
  readonly hasStaleProgress: boolean;
}

export class ServiceScenario {
  readonly #inputs: PlannedInput[];
  readonly #simulation: Simulation;
  readonly #site: Site;
  readonly #service: WholeService;
  readonly #hasStaleProgress: boolean;
  readonly #sender: Millrace;
  readonly #processes: ServiceProcess[] = [];

  constructor(simulation: Simulation, site: Site, options: ServiceScenarioOptions) {
    const bootstrap = site.host.urls;
    this.#simulation = simulation;
    this.#site = site;
    this.#service = { ...options, bootstrap };
    this.#inputs = options.inputs;
    this.#hasStaleProgress = options.hasStaleProgress;
    this.#sender = new Millrace({ bootstrap, runtime: simulation.node("sender").runtime() });
  }

  async run(): Promise<void> {
    const { ledger, plan } = this.#service;
    const { random } = this.#simulation;
    await this.#createTopics();
    this.#startProcess();
    this.#startProcess();
    for (let count = 0; count < EVENT_COUNT; count++) {
      await this.#simulation.sleep(random.below(4_000));
      await this.#send();
      await this.#simulation.sleep(random.below(2_000));
      const event = pick(random, plan.hasFaults ? serviceEvents : calmEvents);
      ledger.count(event);
      this.#apply(event);
    }
    for (const [problem, example] of await this.#lastingProblems()) {
      ledger.report(problem, example);
    }
  }

  async #createTopics(): Promise<void> {
    const { ledger, plan } = this.#service;
    const topics = plan.readers.flatMap((reader) => {
      ledger.count(`reader ${reader.kind}`);
      return [
        { name: reader.name, partitions: SERVICE_PARTITIONS, config: keyed },
        ...(hasLetters(reader)
          ? [{ name: outputOf(reader), config: keyed }, { name: lettersOf(reader) }]
          : []),
      ];
    });
    await this.#site.admin.createTopics([...topics, { name: RECEIPTS }]);
  }

  async #send(): Promise<void> {
    const records = this.#service.plan.readers.flatMap((reader) =>
      Array.from({ length: INPUTS_PER_EVENT }, () => {
        const input = drawInput(this.#simulation.random, reader, this.#inputs.length);
        const { id } = input;
        this.#inputs.push(input);
        const key = reader.kind === "watch" ? WATCHED_KEY : `${id}`;
        return { topic: reader.name, key, value: isInvalid(input) ? "{" : `${id}` };
      }),
    );
    await this.#sender.producer().send(records);
  }

  #startProcess(): void {
    const machine = this.#simulation.node(`service-${this.#processes.length + 1}`);
    const process = new ServiceProcess(this.#service, machine);
    this.#processes.push(process);
    for (const reader of this.#service.plan.readers) {
      void new ServiceReader(process, reader, ({ untyped }) => {
        if (this.#hasStaleProgress) {
          withStaleProgress(untyped);
        }
      }).read();
    }
  }

  #apply(event: (typeof serviceEvents)[number]): void {
    const { random } = this.#simulation;
    const process = this.#processes.find(({ isServing }) => isServing) as ServiceProcess;
    if (event === "restart a broker" || event === "deploy without a broker") {
      const downMs = pick(random, [1_000, 15_000]);
      pick(random, this.#site.host.hosts).crash({ powerLoss: true }, downMs);
    } else if (event === "deploy beside a slow broker") {
      pick(random, this.#site.machines).pause(pick(random, [150, 400]));
    }
    if (event === "kill") {
      process.machine.crash();
    } else if (event !== "restart a broker") {
      void process.stop(drawCloseOptions(random));
    }
    if (!process.isServing) {
      this.#startProcess();
    }
  }

  /** Waits until nothing is wrong, or until nothing gets better any more. */
  async #lastingProblems(): Promise<[string, string][]> {
    let fewest = Number.POSITIVE_INFINITY;
    for (let sinceMs = this.#simulation.nowMs; ;) {
      await this.#simulation.sleep(10_000);
      const problems: [string, string][] = [];
      for (const reader of this.#service.plan.readers.filter(isMember)) {
        problems.push(...(await this.#problemsOf(reader)));
      }
      sinceMs = problems.length < fewest ? this.#simulation.nowMs : sinceMs;
      fewest = Math.min(fewest, problems.length);
      if (problems.length === 0 || this.#simulation.nowMs - sinceMs > SILENCE_MS) {
        return problems;
      }
    }
  }

  async #problemsOf(reader: PlannedReader): Promise<[string, string][]> {
    const hasOutput = reader.kind === "sends" || reader.kind === "appends";
    const outputs = hasOutput ? await this.#read(outputOf(reader)) : [];
    const letters = hasLetters(reader) ? await this.#read(lettersOf(reader)) : [];
    const problemOf = (input: PlannedInput): string | undefined => {
      const isBuried = letters.some(({ key }) => key === `${input.id}`);
      const outputCount = outputs.filter(({ value }) => value === `${input.id}`).length;
      if (hasLetters(reader) && isInvalid(input)) {
        return isBuried ? undefined : "an invalid record has no dead letter";
      }
      if (isBuried) {
        return "a sound record became a dead letter";
      }
      if (hasOutput && outputCount !== 1) {
        return outputCount === 0 ? "an output was lost" : "an output was stored twice";
      }
      return this.#service.ledger.verdictOn(input);
    };
    return this.#inputs.flatMap((input): [string, string][] => {
      const problem = input.reader === reader ? problemOf(input) : undefined;
      return problem === undefined ? [] : [[problem, `record ${input.id} of ${reader.name}`]];
    });
  }

  async #read(topic: string): ReturnType<Site["records"]> {
    await this.#site.endOffsets(topic);
    return await this.#site.records(topic);
  }
}

// The cluster that owns the queue, and the callers that use it.

import type { Simulation } from "@millrace/simulation";
import { SimObjectStore } from "@millrace/simulation";
import type { Planted } from "../cluster/planted-bugs.js";
import { punctualMachine } from "../everything/machines.js";
import { Site } from "../site.js";
import { Application, CLERK, QUEUE } from "./application.js";
import { BulkRetries } from "./bulk-retries.js";
import { Caller } from "./caller.js";
import { Chores, quickRetention, withChoreBug } from "./chores.js";
import { overlookingDelayedJobs, UNIQUE_BUG } from "./planted-bug.js";

const CALLERS = 3;
const THINK_MS = [0, 5, 100, 600, 1_200];
/** The time after a cluster's return in which clients reconnect, and workers claim their jobs. */
const RECOVERY_MS = 4_000;
/** The time in which workers claim their jobs from a new leader. */
const CLAIM_MS = 2_000;

export interface Plan {
  readonly nodes: number;
  readonly partitions: number;
  readonly hasResults: boolean;
  readonly keepsIds: boolean;
  readonly hasAcls: boolean;
  readonly bug?: string | undefined;
}

export class World {
  readonly simulation: Simulation;
  readonly app: Application;
  readonly retries: BulkRetries;
  readonly chores: Chores;
  readonly store: SimObjectStore;
  readonly #plan: Plan;
  site!: Site;
  #sites = 0;
  #calling: Promise<void>[] = [];
  #isCalling = false;

  constructor(simulation: Simulation, plan: Plan) {
    this.simulation = simulation;
    this.app = new Application(simulation, plan.hasResults);
    this.retries = new BulkRetries(simulation, plan.bug);
    this.chores = new Chores(simulation);
    this.store = new SimObjectStore(simulation.node("bucket").runtime());
    this.#plan = plan;
  }

  async start(): Promise<void> {
    const { keepsIds, nodes, partitions } = this.#plan;
    this.site = await this.startSite(this.newSiteName(), nodes);
    await this.enforceAcls(this.site);
    const config = keepsIds ? {} : { "deduplication.window.ms": 0 };
    await this.site.admin.createTopic(QUEUE, { partitions, config });
    await this.withCaller(({ queue }) => queue.ready());
    await this.chores.create(this.site);
    this.startApplication();
  }

  newSiteName(): string {
    return `site${++this.#sites}`;
  }

  startSite(name: string, nodes = 1): Promise<Site> {
    for (let number = 1; number <= nodes; number++) {
      punctualMachine(this.simulation, `${name}-${number}`);
    }
    const broker = { ...quickRetention, "remote.storage.url": "s3://bucket/prod" };
    const planted = this.#notingHandOvers();
    return Site.start(this.simulation, name, { nodes, broker, planted, objectStore: this.store });
  }

  /** A broker that has returned gets its partitions back by itself, some time after the outage. */
  #notingHandOvers(): Planted {
    return {
      changeBroker: (parts) => {
        const leadersNow = (): number[] =>
          parts.controller.image.topicsByName.get(QUEUE)?.partitions.map((it) => it.leader) ?? [];
        let leaders = leadersNow();
        parts.controller.subscribe(() => {
          const before = leaders;
          leaders = leadersNow();
          if (before.some((leader, partition) => leader !== leaders[partition])) {
            const fromMs = this.simulation.nowMs;
            this.app.history.addOutage({ fromMs, toMs: fromMs + CLAIM_MS }, true);
          }
        });
        return this.#plan.bug === UNIQUE_BUG
          ? overlookingDelayedJobs(parts)
          : withChoreBug(parts, this.#plan.bug);
      },
    };
  }

  async enforceAcls({ admin }: Site): Promise<void> {
    if (!this.#plan.hasAcls) {
      return;
    }
    const rule = { effect: "allow", patternType: "literal", principal: CLERK.username } as const;
    const all = { ...rule, operation: "all", resourceType: "everything", name: "" } as const;
    await admin.users.create("root", "the superuser's password");
    await admin.users.create(CLERK.username, CLERK.password);
    await admin.acls.add([
      { ...all, principal: "ANONYMOUS" },
      { ...all, principal: "root" },
      { ...rule, operation: "read", resourceType: "topic", name: "*" },
      { ...rule, operation: "write", resourceType: "topic", name: QUEUE },
      { ...rule, operation: "describe", resourceType: "group", name: QUEUE },
    ]);
    await admin.acls.enforce();
  }

  startApplication(): void {
    const { app, site } = this;
    const callers = Array.from({ length: CALLERS }, () => new Caller(app, site));
    if (this.#plan.hasAcls) {
      callers.push(new Caller(app, site, { auth: CLERK, refusal: "GROUP_AUTHORIZATION_FAILED" }));
    }
    app.startWorkers(site);
    this.retries.start(site);
    this.chores.start(site);
    this.#isCalling = true;
    this.#calling = callers.map((caller) => this.#call(caller));
  }

  async stopCallers(): Promise<void> {
    this.#isCalling = false;
    await Promise.all([...this.#calling, this.retries.stop(), this.chores.stop()]);
  }

  async withCaller<T>(
    work: (caller: Caller) => Promise<T>,
    caller = new Caller(this.app, this.site),
  ): Promise<T> {
    const result = await work(caller);
    await caller.client.close();
    return result;
  }

  async outage(work: () => Promise<void>): Promise<void> {
    const fromMs = this.simulation.nowMs;
    const hasWorkers = this.#isCalling;
    await work();
    await this.simulation.sleep(hasWorkers ? RECOVERY_MS : 0);
    this.app.history.addOutage({ fromMs, toMs: this.simulation.nowMs }, hasWorkers);
  }

  async #call(caller: Caller): Promise<void> {
    while (this.#isCalling) {
      await caller.act();
      await this.simulation.sleep(this.app.pick(THINK_MS));
    }
    await caller.client.close();
  }
}

// Two clusters, a store and all applications. The steps of a seed act on them.

import { Producer } from "@millrace/client-producer";
import type { Simulation } from "@millrace/simulation";
import type { Planted } from "../cluster/planted-bugs.js";
import type { Site } from "../site.js";
import { Alarms } from "./applications/alarms.js";
import type { Application, Context } from "./applications/application.js";
import { Auditor } from "./applications/auditor.js";
import { Billing } from "./applications/billing.js";
import { COUNTS, Counts } from "./applications/counts.js";
import { Couriers } from "./applications/couriers.js";
import { HttpReader } from "./applications/http-reader.js";
import { Packers } from "./applications/packers.js";
import { RECEIPTS, Receipts } from "./applications/receipts.js";
import { Schemas } from "./applications/schemas.js";
import { Timers } from "./applications/timers.js";
import { Transfers } from "./applications/transfers.js";
import { KEYS, Writer } from "./applications/writer.js";
import { Checker } from "./checker.js";
import { checkCopy, checkHealth, checkReplicas } from "./cluster-checks.js";
import { Clusters } from "./clusters.js";
import { demand, demandSoon, type Fork } from "./guarantees.js";
import type { Plan } from "./plan.js";
import { Storms } from "./storm.js";
import { ACCOUNTS, Bank } from "./users/bank.js";
import { CLAIMS, Claims, ENFORCED } from "./users/claims.js";
import { Debouncer, REINDEX } from "./users/debouncer.js";
import { DRAFTS, Editor } from "./users/editor.js";
import { GUESTS, GuestBook } from "./users/guest-book.js";
import { Mailers } from "./users/mailers.js";
import { OFFERS, Offers } from "./users/offers.js";
import { PrintShop, printTopics } from "./users/print-shop.js";
import { NUDGES, Reminders } from "./users/reminders.js";
import { ITEMS, Splitter } from "./users/splitter.js";
import { STATEMENTS_DEAD } from "./users/statements.js";
import { CARTS, Webhooks } from "./users/webhooks.js";

/** The topic that operators delete, widen, trim and restore. */
export const EVENTS = "events";

const tiered = {
  "remote.storage.enable": "true",
  "local.retention.bytes": "1",
  "segment.bytes": "800",
};
const compacted = { "cleanup.policy": "compact", "segment.ms": "3000" };
const userTopics = [
  ACCOUNTS,
  STATEMENTS_DEAD,
  CARTS,
  ITEMS,
  REINDEX,
  OFFERS,
  NUDGES,
  CLAIMS,
  ...printTopics,
];
const shopTopics = [
  "orders",
  "debits",
  "credits",
  RECEIPTS,
  "jobs",
  "jobs-dead",
  "invoices",
  "orders-dead",
  "reminders",
  "timers",
  "typed",
  "totals",
];
/** The other topics have one partition. */
const withTwoPartitions = ["orders", "debits", ACCOUNTS];
/** An immediate promotion keeps the delayed records that are this much older than its records. */
const DELAYED_LAG_MS = 10_000;

export class World {
  readonly simulation: Simulation;
  readonly checker: Checker;
  readonly clusters: Clusters;
  readonly storms: Storms;
  /** The topics without compaction. */
  readonly topics: readonly string[];
  readonly events: { readonly writer: Writer; readonly reader: HttpReader };
  readonly producers: Application[];
  readonly consumers: Application[];
  readonly plan: Plan;
  /** Only a world with users has it. */
  printShop: PrintShop | undefined;
  timers: Timers | undefined;
  /** Only the full world has these two. */
  #orders: Writer | undefined;
  #counts: Counts | undefined;

  constructor(options: Pick<Context, "simulation" | "log">, plan: Plan, planted: Planted) {
    const context: Context = {
      ...options,
      checker: new Checker(options.simulation, options.log),
    };
    this.simulation = context.simulation;
    this.checker = context.checker;
    this.clusters = new Clusters(context, planted);
    this.storms = new Storms(this.simulation, this.clusters);
    this.topics = [
      EVENTS,
      "alarms",
      ...(plan.size === "full" ? shopTopics : []),
      ...(plan.hasUsers ? userTopics : []),
    ];
    this.plan = plan;
    this.events = {
      writer: new Writer(context, EVENTS, 400),
      reader: new HttpReader(context, EVENTS),
    };
    this.producers = [
      this.events.writer,
      new Writer(context, "settings", 700),
      new Alarms(context, "alarms"),
    ];
    this.consumers = [this.events.reader];
    this.checker.history("settings").isCompacted = true;
    this.checker.ledger.compacted("settings");
    if (plan.size === "full") {
      this.#addShop(context);
    }
    if (plan.hasUsers) {
      this.#addUsers(context);
    }
  }

  get applications(): Application[] {
    return [...this.producers, ...this.consumers];
  }

  async start(): Promise<void> {
    const { activeNodes, isOld, standbyNodes, tieredTopics } = this.plan;
    await this.clusters.startActive(activeNodes, isOld);
    const { active } = this.clusters;
    await Promise.all([
      ...this.topics.map((name) =>
        active.admin.createTopic(name, {
          partitions: withTwoPartitions.includes(name) ? 2 : 1,
          config: {
            ...(tieredTopics.includes(name === ACCOUNTS ? "debits" : name) && tiered),
            ...(name === CLAIMS && ENFORCED),
          },
        }),
      ),
      ...this.#compactedTopics.map((name) =>
        active.admin.createTopic(name, { partitions: 1, config: compacted }),
      ),
    ]);
    this.#startApplications(active);
    await this.clusters.startStandby(standbyNodes);
  }

  async stop(applications: readonly Application[] = this.applications): Promise<void> {
    await Promise.all(applications.map((application) => application.stop()));
  }

  /** Checks what a restored or promoted cluster has, and starts the stopped applications there. */
  async moveTo(site: Site, fork: Fork): Promise<void> {
    await this.checker.fork(site, fork);
    this.#noteRollback(fork);
    if (!fork.isOneMoment) {
      this.checker.tornAtMs = this.simulation.nowMs;
    }
    for (const application of this.applications) {
      application.fork(fork);
    }
    this.clusters.active = site;
    this.#startApplications(site);
  }

  /** Waits until the standby has every topic and record of the time of the call. */
  async awaitMirror({ withGroups = false }: { withGroups?: boolean } = {}): Promise<void> {
    const { active, standby } = this.clusters;
    const ends = new Map<string, number[]>();
    for (const topic of [...this.topics, ...this.#compactedTopics]) {
      ends.set(topic, await active.endOffsets(topic));
    }
    await this.checker.eventually(async () => {
      const [mirror] = await standby.admin.mirrors.list();
      for (const { cause, message, subject } of mirror?.problems ?? []) {
        await this.#remedy(cause, subject);
        demandSoon("The cluster heals", false, `the mirror is ${cause}: ${message}`);
      }
      // A killed member stays in its group at the old source until its session ends.
      const busy = mirror?.notes?.find((note) => note.includes("has members here"));
      demandSoon("The cluster heals", !withGroups || busy === undefined, `${busy}`);
      const names = (await standby.admin.listTopics()).map(({ name }) => name);
      for (const [topic, wanted] of ends) {
        const found = names.includes(topic) ? await standby.endOffsets(topic) : [];
        const isThere = wanted.every((end, partition) => (found[partition] ?? -1) >= end);
        demandSoon(
          "A mirror equals its source",
          isThere,
          `${topic} ends at ${found}, not ${wanted}`,
        );
      }
    });
  }

  /** Stops the applications when they have done their work, and checks every guarantee. */
  async finish(): Promise<void> {
    const { checker, clusters } = this;
    const { active, standby } = clusters;
    await this.stop(this.producers);
    // Everything must catch up in silence, because a further write would wake what was forgotten.
    await checker.audit(active);
    await this.#awaitCopies();
    // One more order for each key makes the stream application show its state.
    const orders = this.#orders;
    if (orders !== undefined) {
      const producer = new Producer({ client: active.client });
      await Promise.all(Array.from({ length: KEYS }, () => orders.send(producer)));
    }
    await checker.audit(active);
    for (const history of checker.histories) {
      history.check(await active.records(history.topic));
    }
    for (const application of this.applications) {
      await checker.eventually(() => application.check(active));
    }
    await this.stop();
    await this.#awaitCopies();
    const restored = await clusters.restore(await clusters.backUp(), EVENTS);
    await checkCopy(active, restored, EVENTS);
    restored.retire();
    const mayUndoTrim = this.plan.steps.some((step) => step.startsWith("promote --now"));
    for (const topic of this.topics) {
      const trimmedTo = mayUndoTrim && topic === EVENTS ? checker.history(topic).starts.get(0) : 0;
      await checker.eventually(() => checkCopy(active, standby, topic, trimmedTo));
    }
    // A result that is repeated comes after the first.
    for (const application of this.applications) {
      await application.check(active);
    }
    const [unsafe = ""] = clusters.unsafeMoves;
    demand("The balancer never shrinks an ISR", unsafe === "", unsafe);
    await clusters.restoreAny();
  }

  /** Waits until the mirror and all replicas have what is written. */
  async #awaitCopies(): Promise<void> {
    await this.awaitMirror();
    for (const site of this.clusters.both) {
      await this.checker.eventually(() => checkHealth(site));
      for (const topic of this.topics) {
        await this.checker.eventually(() => checkReplicas(site, topic));
      }
    }
  }

  get #compactedTopics(): string[] {
    return this.plan.hasUsers ? ["settings", GUESTS, DRAFTS] : ["settings"];
  }

  #addUsers(context: Context): void {
    this.producers.push(
      new Webhooks(context, "webhooks"),
      new Splitter(context, "splitter"),
      new Debouncer(context, "debouncer"),
      new Offers(context, "offers"),
      new Bank(context, "bank"),
      new Editor(context, "editor"),
      new GuestBook(context, "guest-book"),
      new Reminders(context, "reminders"),
      // Older brokers refuse to enforce a schema.
      new Claims(context, "claims"),
    );
    this.printShop = new PrintShop(context, this.storms);
    this.producers.push(this.printShop.customers);
    this.consumers.push(new Mailers(context, "mailers"), this.printShop);
  }

  #addShop(context: Context): void {
    this.#orders = new Writer(context, "orders", 300);
    this.#counts = new Counts(context, COUNTS);
    this.timers = new Timers(context, "timers");
    this.producers.push(
      this.#orders,
      new Writer(context, "jobs", 600),
      new Receipts(context, RECEIPTS),
      new Transfers(context, "transfers"),
      this.timers,
      new Schemas(context, "schemas"),
    );
    this.consumers.push(
      new Billing(context, "billing"),
      new Packers(context),
      new Couriers(context, "couriers"),
      new Auditor(context, "auditor"),
      new HttpReader(context, "orders"),
      this.#counts,
    );
  }

  /** Tells the ledger what the operator has given up. A planned promotion gives up nothing. */
  #noteRollback({ guarantee, isOneMoment, lacksDelayed, safeBeforeMs }: Fork): void {
    const lagMs = lacksDelayed ? Number.POSITIVE_INFINITY : DELAYED_LAG_MS;
    if (Number.isFinite(safeBeforeMs)) {
      this.checker.ledger.rolledBack({
        sinceMs: safeBeforeMs,
        delayedSinceMs: safeBeforeMs - (isOneMoment ? 0 : lagMs),
        isTorn: !isOneMoment,
        isReversed: guarantee !== "A restore equals a power cut",
      });
    }
  }

  #startApplications(site: Site): void {
    for (const application of this.applications) {
      application.start(site);
    }
  }

  /** Follows docs/operate/mirrors.md for the topics that an operator has trimmed, deleted or reset. */
  async #remedy(cause: string, subject: string): Promise<void> {
    const topic = subject.replace(/-\d+$/, "");
    const isReset = topic.startsWith(`${COUNTS}.`) && (this.#counts?.resetAtMs ?? 0) > 0;
    // A reset before a reversal leaves the old source with other topics of the same names.
    const causes = ["trimmed", "deleted", "recreated", ...(isReset ? ["conflict"] : [])];
    if (causes.includes(cause) && (topic === EVENTS || topic === NUDGES || isReset)) {
      const { admin } = this.clusters.standby;
      // A reset has replaced all topics of the application, and the mirror names them one by one.
      const all = isReset ? (await admin.listTopics()).map(({ name }) => name) : [];
      await admin.deleteTopics(isReset ? all.filter((it) => it.startsWith(`${COUNTS}.`)) : [topic]);
    }
  }
}

// Keeps a schedule, and sends, repeats, reschedules and cancels delayed records by their record ids.

import { Admin } from "@millrace/client-admin";
import { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { Transactions } from "@millrace/client-producer/transactions";
import type { Clock } from "@millrace/runtime";
import type { Site } from "../../site.js";
import { demand, demandSoon, type Fork } from "../guarantees.js";
import { effectOf, resultOf } from "../results.js";
import { Application, type Run } from "./application.js";

const topic = "alarms";
const RECORDS = "A delayed record arrives once";
const RUNS = "A schedule's run arrives once";
const SCHEDULE = { id: "clock", topic, everyMs: 1_500, value: "run" };
/** Longer than any seed. */
const FAR_MS = 86_400_000;

interface Alarm {
  readonly recordId: string;
  /** Undefined where a fault leaves it open. */
  state: "waiting" | "released" | "cancelled" | undefined;
  /** The time of the response that settled `state`. */
  knownAtMs: number;
}

interface Clients {
  readonly admin: Admin;
  readonly clock: Clock;
  readonly producer: Producer;
  readonly transactions: Transactions;
}

export class Alarms extends Application {
  readonly #alarms: Alarm[] = [];
  /** The time since which the schedule must exist. */
  #scheduledAtMs: number | undefined;

  override fork({ isOneMoment, safeBeforeMs }: Fork): void {
    const isSafe = (timeMs: number): boolean => isOneMoment && timeMs < safeBeforeMs;
    for (const alarm of this.#alarms.filter(({ knownAtMs }) => !isSafe(knownAtMs))) {
      alarm.state = undefined;
    }
    if (!isSafe(this.#scheduledAtMs ?? safeBeforeMs)) {
      this.#scheduledAtMs = undefined;
    }
  }

  override async check(site: Site): Promise<void> {
    const records = await site.records(topic);
    const runs = records.filter(({ value }) => value === SCHEDULE.value).map((it) => it.runAt ?? 0);
    demand(RUNS, !runs.includes(0), "a run lacks its time");
    demand(RUNS, new Set(runs).size === runs.length, `a run is repeated among ${runs}`);
    if (this.#scheduledAtMs !== undefined) {
      const ageMs = site.client.runtime.clock.nowMs() - Math.max(...runs);
      demandSoon(RUNS, ageMs < 2 * SCHEDULE.everyMs, `the last run is ${ageMs} ms old`);
      this.#scheduledAtMs = undefined;
    }
    // The later checks compare logs that stand still.
    await site.admin.schedules.delete(SCHEDULE.id);
    const { records: waiting } = await site.admin.scheduled.list({ topic, limit: 1_000 });
    for (const { recordId, state } of this.#alarms) {
      const arrivals = records.filter(({ value }) => value === recordId).length;
      const waits = waiting.filter((it) => it.recordId === recordId).length;
      const detail = `${recordId} is ${state}, arrived ${arrivals} times and waits ${waits} times`;
      demand(RECORDS, arrivals <= 1 && waits <= 1, detail);
      const isRight =
        arrivals === Number(state === "released") && waits === Number(state === "waiting");
      demandSoon(RECORDS, state === undefined || isRight, detail);
    }
  }

  protected async run({ runtime, signal, site }: Run): Promise<void> {
    const client = new ClusterClient({ runtime, bootstrap: site.address });
    const admin = new Admin({ client });
    const clients = {
      admin,
      clock: runtime.clock,
      producer: new Producer({ client }),
      transactions: new Transactions(client),
    };
    const keepSchedule = async (): Promise<void> => {
      if (this.#scheduledAtMs === undefined) {
        const upserted = effectOf(admin.schedules.upsert(SCHEDULE));
        const { kind } = await this.checker.ledger.schedule(SCHEDULE, upserted);
        this.#scheduledAtMs = kind === "acknowledged" ? this.simulation.nowMs : undefined;
      }
    };
    await Promise.all([
      this.repeat(signal, 1_000, keepSchedule),
      this.repeat(signal, 1_000, () => this.#step(clients)),
    ]);
  }

  async #step(clients: Clients): Promise<void> {
    const waiting = this.#alarms.filter(({ state }) => state === "waiting");
    let alarm = waiting[this.simulation.random.below(waiting.length + 2)];
    if (alarm === undefined) {
      const recordId = `alarm-${this.#alarms.length}`;
      alarm = { recordId, state: undefined, knownAtMs: 0 };
      this.#alarms.push(alarm);
      const sent = clients.producer.send({ topic, recordId, value: recordId, delayMs: FAR_MS });
      const sending = { topic, id: recordId, value: recordId, delayMs: FAR_MS };
      const { kind } = await this.checker.ledger.send(sending, resultOf(sent));
      alarm.state = kind === "acknowledged" ? "waiting" : undefined;
    } else {
      const [state, change] = this.#change(alarm, clients);
      if (state === "cancelled") {
        void this.checker.ledger.cancel({ topic, value: alarm.recordId }, effectOf(change));
      }
      const isFound = await change.catch(() => undefined);
      demand(RECORDS, isFound !== false, `${alarm.recordId} is not found by its id`);
      alarm.state = isFound ? state : undefined;
    }
    alarm.knownAtMs = this.simulation.nowMs;
  }

  /** Starts a random change. Returns the state after it, and whether the brokers knew the record. */
  #change(
    { recordId }: Alarm,
    { admin, clock, producer, transactions }: Clients,
  ): [Alarm["state"], Promise<boolean>] {
    const name = { topic, recordId };
    switch (this.simulation.random.below(5)) {
      case 0: {
        const again = producer.send({ ...name, value: recordId, delayMs: 0 });
        const sending = { topic, id: recordId, value: recordId, delayMs: 0 };
        void this.checker.ledger.send(sending, resultOf(again));
        return ["waiting", again.then(({ duplicate }) => duplicate === true)];
      }
      case 1:
        return ["waiting", admin.scheduled.reschedule(name, { delayMs: FAR_MS })];
      case 2: {
        // A delay would count from a broker's clock, which may be wrong.
        const deliverAt = clock.nowMs() + 1_000;
        return ["released", admin.scheduled.reschedule(name, { deliverAt })];
      }
      case 3:
        return ["cancelled", admin.scheduled.cancel(name)];
      default:
        return ["cancelled", transactions.run((tx) => tx.cancel(name)).then(() => true)];
    }
  }
}

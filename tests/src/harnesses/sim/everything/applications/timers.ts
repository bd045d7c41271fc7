// Sends delayed records, and cancels some by their ids, also after a restore or a promotion.

import { Admin } from "@millrace/client-admin";
import { ClusterClient } from "@millrace/client-core";
import { isDefinite, Producer } from "@millrace/client-producer";
import type { Site } from "../../site.js";
import { demand, demandSoon, type Fork } from "../guarantees.js";
import { effectOf, resultOf } from "../results.js";
import { Application, type Run } from "./application.js";

const TOPIC = "timers";
const GUARANTEE = "A delayed record arrives once";
const SOON_MS = 6_000;
/** Longer than any seed. */
const FAR_MS = 86_400_000;

interface Timer {
  readonly value: string;
  readonly deliverAt: number;
  readonly isFar: boolean;
  id?: string;
  /** How often the record must arrive; undefined where a fault leaves that open. */
  expected?: 0 | 1 | undefined;
  /** The time of the response that settled `expected`. */
  knownAtMs: number;
}

/** The times that clocks showed while they were set back by `byMs`. */
interface SetBack {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly byMs: number;
}

/** The source of a planned promotion gives its records away while the application still runs there. */
const hasHandedOver = (admin: Admin): Promise<boolean> =>
  admin.mirrors.list().then(
    (mirrors) => mirrors.some(({ state }) => state === "blocked"),
    () => true,
  );

export class Timers extends Application {
  readonly #timers: Timer[] = [];
  /** The records that a disaster may have delivered twice. */
  #repeatable = new Set<Timer>();
  readonly #setBacks: SetBack[] = [];

  /** A record that was due before a clock was set back gets its timestamp from that clock. */
  clockWasBehind(setBack: SetBack): void {
    this.#setBacks.push(setBack);
  }

  override fork({ isOneMoment, safeBeforeMs }: Fork): void {
    for (const timer of this.#timers) {
      if (!isOneMoment || timer.knownAtMs >= safeBeforeMs) {
        timer.expected = undefined;
      }
    }
    this.#repeatable = isOneMoment ? this.#repeatable : new Set(this.#timers);
  }

  override async check(site: Site): Promise<void> {
    for (const timer of this.#timers.filter(({ expected, isFar }) => isFar && expected === 1)) {
      await this.#cancel(site.admin, timer);
    }
    const records = await site.records(TOPIC);
    for (const timer of this.#timers) {
      const { deliverAt, expected, value } = timer;
      const arrived = records.filter((record) => record.value === value);
      const detail = `${value} arrived ${arrived.length} times, not ${expected}`;
      const isEarly = arrived.some(({ timestamp }) => this.#latestTimeOf(timestamp) < deliverAt);
      demand(GUARANTEE, !isEarly, `${value} arrived early`);
      demand(GUARANTEE, arrived.length <= (expected ?? 1) || this.#repeatable.has(timer), detail);
      demandSoon(GUARANTEE, arrived.length >= (expected ?? 0), detail);
    }
  }

  protected async run({ runtime, signal, site }: Run): Promise<void> {
    const { random } = this.simulation;
    const client = new ClusterClient({ runtime, bootstrap: site.address });
    const [producer, admin] = [new Producer({ client }), new Admin({ client })];
    const cancelOne = (): unknown => {
      const timer = this.#timers[random.below(this.#timers.length + 1)];
      return timer && this.#cancel(admin, timer);
    };
    await Promise.all([
      this.repeat(signal, 700, () => this.#send(producer, runtime.clock.nowMs())),
      this.repeat(signal, 1_500, cancelOne),
    ]);
  }

  /** Returns the latest true time at which a broker can have given that timestamp. */
  #latestTimeOf(timestamp: number): number {
    const setBack = this.#setBacks.find((it) => it.fromMs <= timestamp && timestamp <= it.untilMs);
    return timestamp + (setBack?.byMs ?? 0);
  }

  async #send(producer: Producer, nowMs: number): Promise<void> {
    const { random } = this.simulation;
    const isFar = random.below(4) === 0;
    const deliverAt = Math.ceil(nowMs) + (isFar ? FAR_MS : random.below(SOON_MS));
    const value = `timer-${this.#timers.length}`;
    const timer: Timer = { value, deliverAt, isFar, knownAtMs: 0 };
    this.#timers.push(timer);
    const sent = producer.send({ topic: TOPIC, value, deliverAt });
    const sending = { topic: TOPIC, value, delayMs: deliverAt - nowMs };
    void this.checker.ledger.send(sending, resultOf(sent));
    const { id } = await sent.catch((error) => {
      timer.expected = isDefinite(error) ? 0 : undefined;
      return { id: undefined };
    });
    if (id !== undefined) {
      this.checker.means(`the delayed record's id ${id}`, value);
      Object.assign(timer, { id, expected: 1, knownAtMs: this.simulation.nowMs });
    }
  }

  async #cancel(admin: Admin, timer: Timer): Promise<void> {
    const { expected, id, isFar, value } = timer;
    if (id === undefined) {
      return;
    }
    const cancelled = admin.scheduled.cancel(id);
    void this.checker.ledger.cancel({ topic: TOPIC, value }, effectOf(cancelled));
    const isCancelled = await cancelled.catch(() => undefined);
    if (isCancelled === false) {
      const mayBeGone = !isFar || expected !== 1 || (await hasHandedOver(admin));
      demand(GUARANTEE, mayBeGone, `the id ${id} does not cancel ${value}`);
    } else if (expected === 0) {
      demand(GUARANTEE, !isCancelled, `the id ${id} of the cancelled ${value} cancels again`);
    } else {
      timer.expected = isCancelled ? 0 : undefined;
      timer.knownAtMs = this.simulation.nowMs;
    }
  }
}

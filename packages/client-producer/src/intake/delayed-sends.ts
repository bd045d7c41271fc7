// The calls of `send` with a delayed record. A delayed record is wrapped in a record of
// `__millrace_scheduled`, its envelope, which is then sent like any other record.
// The envelope of a unique job goes to its queue's leader instead.

import {
  delayedIdOf,
  isMillraceError,
  type MillraceError,
  reasonOf,
  tokenOf,
} from "@millrace/protocol";
import { argumentError, deliveryError } from "../batches/delivery-errors.js";
import type { RecordMetadata } from "../producer-record.js";
import type { Enclosed, Envelopes } from "./envelopes.js";
import { asRefusal, type RecordIntake } from "./record-intake.js";
import type { Schedule } from "./record-times.js";
import { type DelayedCall, refuseAll, SingleCall } from "./send-calls.js";
import type { UniqueSends } from "./unique-sends.js";

export class DelayedSends {
  readonly #envelopes: Envelopes;
  readonly #intake: RecordIntake;
  readonly #unique: UniqueSends;
  readonly #isDurable: boolean;
  readonly #enclosing = new Map<DelayedCall, Promise<void>>();
  readonly #confirming = new Set<Promise<void>>();

  /** `isDurable`: the producer waits for all replicas. */
  constructor(envelopes: Envelopes, intake: RecordIntake, unique: UniqueSends, isDurable: boolean) {
    this.#unique = unique;
    this.#envelopes = envelopes;
    this.#intake = intake;
    this.#isDurable = isDurable;
  }

  get isIdle(): boolean {
    return this.#enclosing.size === 0;
  }

  submit(call: DelayedCall): void {
    if (this.#isDurable) {
      this.#enclosing.set(call, this.#enclose(call));
    } else {
      refuseAll(call, argumentError('a delayed record needs a producer with acks: "all"'));
    }
  }

  /** Takes a call back, with its envelope. Returns false if that is in a batch already. */
  withdraw(call: DelayedCall): boolean {
    const sender = call.delayed.schedule?.effect === "unique" ? this.#unique : this.#intake;
    return this.#enclosing.delete(call) || (call.sent !== undefined && sender.withdraw(call.sent));
  }

  /** Resolves when the calls so far have passed their envelopes to the intake, or are refused. */
  async whenEnclosed(): Promise<void> {
    await Promise.all(this.#enclosing.values());
  }

  /** Resolves when the calls whose envelopes are stored have settled. */
  async whenConfirmed(): Promise<void> {
    await Promise.all(this.#confirming);
  }

  close(error: (topic: string) => MillraceError): void {
    for (const call of this.#enclosing.keys()) {
      refuseAll(call, error(call.topic));
    }
    this.#enclosing.clear();
  }

  /** Settles the call of a record with an id, which is a duplicate if an earlier record has that id. */
  async #confirm(
    call: DelayedCall,
    enclosed: Enclosed,
    { sent, stored }: Record<"sent" | "stored", RecordMetadata>,
  ): Promise<void> {
    try {
      const first = await this.#envelopes.firstOf(enclosed, stored.offset);
      if (first === undefined) {
        call.resolve({ ...sent, duplicate: false });
      } else if (first === "unchecked") {
        call.resolve({ ...sent, duplicate: false, unchecked: true });
      } else {
        const { deliverAt: timestamp, differs, partition } = first;
        // The first record was not delayed, or the sender's token excludes its key.
        const id =
          timestamp < 0 ? undefined : delayedIdOf({ ...first, partition: stored.partition });
        call.resolve({
          ...sent,
          partition,
          timestamp,
          id,
          duplicate: true,
          ...(differs && { differs }),
        });
      }
    } catch (cause) {
      const code = isMillraceError(cause) ? cause.code : "CLOSED";
      call.reject(
        deliveryError({
          code,
          message: reasonOf(cause),
          cause,
          topic: call.topic,
          definite: false,
        }),
      );
    }
  }

  #track(confirming: Promise<void>): void {
    this.#confirming.add(confirming);
    void confirming.then(() => this.#confirming.delete(confirming));
  }

  #sendUnique(call: DelayedCall, enclosed: Enclosed): Promise<RecordMetadata> {
    return new Promise((resolve, reject) => {
      call.sent = new SingleCall(enclosed.envelope, resolve, reject);
      this.#unique.submit(call.sent, enclosed);
    });
  }

  async #enclose(call: DelayedCall): Promise<void> {
    const { delayed: record, topic } = call;
    const schedule = record.schedule as Schedule;
    try {
      const enclosed = await this.#envelopes.enclose(record, schedule);
      const { envelope, partition } = enclosed;
      const resolve = (stored: RecordMetadata): void => {
        const { isDelay, timeMs } = schedule;
        const timestamp = isDelay ? stored.timestamp + timeMs : timeMs;
        const token = tokenOf(envelope.key as Uint8Array);
        const id = stored.offset < 0 ? undefined : delayedIdOf({ ...stored, token });
        const sent = { ...stored, topic, partition, offset: -1, timestamp, id };
        if (record.recordId === undefined) {
          call.resolve(sent);
        } else {
          this.#track(this.#confirm(call, enclosed, { sent, stored }));
        }
      };
      const reject = (error: MillraceError): void => {
        this.#envelopes.doubt(topic);
        call.reject(error);
      };
      if (!this.#enclosing.delete(call)) {
        return;
      }
      if (schedule.effect === "unique") {
        this.#track(this.#sendUnique(call, enclosed).then(call.resolve, reject));
      } else {
        call.sent = new SingleCall(envelope, resolve, reject);
        this.#intake.submit(call.sent);
      }
    } catch (error) {
      if (this.#enclosing.delete(call)) {
        refuseAll(call, asRefusal(topic, error));
      }
    }
  }
}

// The one way by which sends reach the user's `tracing`: those of producers, of transactions and of
// transactional runs.

import { onAbort, SLOW_CALLBACK_WARNING_MS, slowCallback, warnerOf } from "@millrace/client-core";
import {
  Producer,
  type ProducerConstructorOptions,
  type ProducerRecord,
  type RecordMetadata,
  type SendOptions,
  type SentRecords,
} from "@millrace/client-producer";
import { reasonOf } from "@millrace/protocol";
import { atMostEvery, type ClientRuntime, type Timer } from "@millrace/runtime";
import type { RecordsToSend, TracedClient, Tracing } from "./tracing.js";

const CALLBACK = { name: "tracing.traceSend", consequence: "its send waits" };

export type SendTracer = <T>(
  records: RecordsToSend,
  send: (records: RecordsToSend) => Promise<T>,
  isDeadLetter?: boolean,
) => Promise<T>;

/** The tracer warns if `traceSend` takes long before or after the send itself. Its own error fails no send. */
export function createSendTracer(
  tracing: Tracing,
  client: TracedClient,
  { clock, logger }: ClientRuntime,
): SendTracer {
  const warnOnce = warnerOf(logger);
  const isWarningDue = atMostEvery(clock, SLOW_CALLBACK_WARNING_MS);
  const warn = (): void => {
    if (isWarningDue()) {
      logger.warn({ callback: CALLBACK.name }, slowCallback(CALLBACK));
    }
  };
  return async (records, send, isDeadLetter = false) => {
    let timer: Timer | undefined = clock.setTimer(SLOW_CALLBACK_WARNING_MS, warn);
    let sent: ReturnType<typeof send> | undefined;
    let hasFailed = false;
    const watchedSend: typeof send = (traced) => {
      timer?.cancel();
      // After the tracer's failure the records have left without it.
      sent =
        (hasFailed ? sent : undefined) ??
        send(traced).finally(() => {
          timer?.cancel();
          timer &&= clock.setTimer(SLOW_CALLBACK_WARNING_MS, warn);
        });
      return sent;
    };
    try {
      return await tracing.traceSend(records, watchedSend, { ...client, isDeadLetter });
    } catch (error) {
      hasFailed = true;
      // If the send itself has failed, the tracer has passed on that failure in its own way.
      await sent?.catch(() => Promise.reject(error));
      warnOnce(
        `${CALLBACK.name} has failed: ${reasonOf(error)}`,
        "the records are sent all the same",
      );
      return await watchedSend(records);
    } finally {
      timer?.cancel();
      timer = undefined;
    }
  };
}

type Sent = Promise<RecordMetadata | SentRecords>;

/** A producer that hands its calls of `send` to a tracing system first. */
export class TracedProducer extends Producer {
  readonly #trace: SendTracer;
  readonly #isDeadLetter: boolean;

  constructor(options: ProducerConstructorOptions, trace: SendTracer, isDeadLetter: boolean) {
    super(options);
    this.#trace = trace;
    this.#isDeadLetter = isDeadLetter;
  }

  override send(record: ProducerRecord, options?: SendOptions): Promise<RecordMetadata>;
  override send(records: readonly ProducerRecord[], options?: SendOptions): Promise<SentRecords>;
  override send(input: RecordsToSend, options?: SendOptions): Sent {
    let sent: Sent | undefined;
    const send = (records: RecordsToSend): Sent => {
      sent = super.send(records, options);
      return sent;
    };
    const traced = this.#trace(input, send, this.#isDeadLetter);
    const signal = options?.signal;
    if (typeof signal?.addEventListener !== "function") {
      return traced;
    }
    return new Promise((resolve, reject) => {
      // The signal ends the wait for the tracer too. Under an aborted signal, nothing is sent.
      const skipTracer = (): void => resolve(sent ?? send(input));
      traced.finally(onAbort(signal, skipTracer)).then(resolve, reject);
      if (signal.aborted) {
        skipTracer();
      }
    });
  }
}

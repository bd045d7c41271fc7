import { MillraceError } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import type { RecordFailure } from "../consumer-events.js";
import { inTime } from "../test-support/in-time.js";
import type { DeadLetter, DeadLetterProducer } from "./dead-letters.js";

class Grave implements DeadLetterProducer {
  readonly letters: DeadLetter[] = [];
  prepare = async (): Promise<void> => {};
  send = async (letter: DeadLetter): Promise<void> => {
    this.letters.push(letter);
  };
  get values(): string[] {
    return this.letters.map(({ value }) => new TextDecoder().decode(value ?? undefined));
  }
}

describe("a handler that fails", () => {
  it("makes a warning at its first and its last attempt, with its own part of the stack", () =>
    inTime({ outlet: new Grave() }, async ({ consumer, lines, log, sleep }) => {
      log.append(["a"]);
      async function payInvoice(): Promise<void> {
        await sleep(1);
        throw new TypeError("no amount");
      }
      const retry = { attempts: 4, backoffMs: 10 };
      const running = consumer.run(payInvoice, { retry, timeoutMs: 100, deadLetter: "dead" });
      await sleep(1_000);
      const failures = lines.filter(({ message }) => message === "a record failed");
      expect(failures.map(({ level }) => level)).toEqual(["warn", "debug", "debug", "warn"]);
      for (const { fields } of failures) {
        const [text, ...frames] = String(fields["error"]).split("\n");
        expect(text).toBe("TypeError: no amount");
        expect(frames).toEqual([expect.stringContaining("payInvoice")]);
      }
      await consumer.close();
      await running;
    }));

  it("is told with its record, attempts and error, and whether it was the last time", () => {
    const outlet = new Grave();
    return inTime({ outlet }, async ({ consumer, log, sleep }) => {
      log.append(["a", "b"]);
      const failures: RecordFailure[] = [];
      consumer.on("failed", (failure) => failures.push(failure));
      const error = new Error("no");
      const running = consumer.run(
        (record) => {
          if (record.text() === "b") {
            throw error;
          }
        },
        { retry: { attempts: 2, backoffMs: 10 }, deadLetter: "dead" },
      );
      await sleep(1_000);
      const partitionState = { topic: "t", partition: 0, offset: 1, error };
      expect(failures).toEqual([
        { ...partitionState, attempts: 1, isFinal: false },
        { ...partitionState, attempts: 2, isFinal: true },
      ]);
      expect(outlet.values).toEqual(["b"]);
      await consumer.close();
      await running;
    });
  });

  it("is called as soon as the dead-letter topic could be created: until then the broker may be away, or its disk full", () => {
    const outlet = new Grave();
    let attempts = 0;
    outlet.prepare = async () => {
      if (++attempts < 100) {
        // Whoever created the topic had tried for long, and gave up.
        throw new MillraceError(
          attempts % 2 === 0 ? "CONNECTION_FAILED" : "KAFKA_STORAGE_ERROR",
          "no",
          {
            retriable: false,
          },
        );
      }
    };
    return inTime({ outlet }, async ({ consumer, log, sleep }) => {
      log.append(["a"]);
      const seen: (string | null)[] = [];
      const running = consumer.run((record) => void seen.push(record.text()), {
        deadLetter: "dead",
      });
      await sleep(50_000);
      expect(seen).toEqual([]);
      expect(consumer.health().partitions).toMatchObject([{ state: "stalled", reason: "no" }]);
      await sleep(100_000);
      expect(seen).toEqual(["a"]);
      await consumer.close();
      await running;
    });
  });

  it("serves other records while the dead letter of one cannot be written", () => {
    const outlet = new Grave();
    const { send } = outlet;
    let isAway = true;
    outlet.send = (letter) =>
      isAway ? Promise.reject(new MillraceError("CONNECTION_FAILED", "away")) : send(letter);
    return inTime({ outlet }, async ({ consumer, log, sleep }) => {
      log.append(["bad", "b", "c"]);
      const seen: (string | null)[] = [];
      const running = consumer.run(
        (record) => {
          seen.push(record.text());
          if (record.text() === "bad") {
            throw new Error("no");
          }
        },
        { concurrency: 1, orderBy: "key", deadLetter: "dead" },
      );
      await sleep(5_000);
      expect(seen).toEqual(["bad", "b", "c"]);
      expect(consumer.health().partitions).toMatchObject([{ state: "stalled", reason: "away" }]);
      expect(consumer.processedPosition("t", 0)).toBe(0);
      isAway = false;
      await sleep(120_000);
      expect([outlet.values, consumer.processedPosition("t", 0)]).toEqual([["bad"], 3]);
      await consumer.close();
      await running;
    });
  });

  it("is not called again for an error that no attempt can mend, as its user says", () => {
    const outlet = new Grave();
    return inTime({ outlet }, async ({ consumer, log, sleep }) => {
      log.append(["a"]);
      let calls = 0;
      const running = consumer.run(
        () => {
          calls++;
          throw new TypeError("no such customer");
        },
        {
          retry: { attempts: 9, isRetriable: (error) => !(error instanceof TypeError) },
          deadLetter: "dead",
        },
      );
      await sleep(60_000);
      expect([calls, outlet.values]).toEqual([1, ["a"]]);
      await consumer.close();
      await running;
    });
  });

  it("leaves a dead letter with a time of its own, so that retention keeps old records, too", () => {
    const outlet = new Grave();
    return inTime({ outlet }, async ({ cluster, consumer, log, sleep }) => {
      log.append(["a"]);
      const running = consumer.run(() => Promise.reject(new Error("no")), { deadLetter: "dead" });
      await sleep(1_000);
      const [letter] = outlet.letters;
      const nowMs = cluster.runtime.clock.nowMs();
      expect(nowMs - (letter?.timestamp ?? 0)).toBeLessThan(2_000);
      const header = letter?.headers.find(({ key }) => key === "__dlq.record.timestamp");
      expect(new TextDecoder().decode(header?.value ?? undefined)).toBe("0");
      await consumer.close();
      await running;
    });
  });

  it("may not write its dead letters to the topic that it reads", () =>
    inTime({ outlet: new Grave() }, async ({ consumer }) => {
      await expect(consumer.run(() => {}, { deadLetter: "t" })).rejects.toThrow("deadLetter:");
    }));
});

describe("a handler that hangs", () => {
  it("has a signal for each record, which says nothing any more when the record is done", () =>
    inTime({}, async ({ consumer, log, sleep }) => {
      log.append(["a", "b"]);
      const signals: AbortSignal[] = [];
      const running = consumer.run(
        (record, { signal }) => {
          signals.push(signal);
          return record.text() === "a" ? undefined : new Promise(() => {});
        },
        { concurrency: 2, orderBy: "key" },
      );
      await sleep(100);
      await consumer.close({ timeoutMs: 10 });
      await running;
      expect(signals.map(({ aborted }) => aborted)).toEqual([false, true]);
    }));

  it("has failed after timeoutMs, and its signal aborts", () => {
    const outlet = new Grave();
    return inTime({ outlet }, async ({ consumer, log, sleep }) => {
      log.append(["stuck", "next"]);
      const signals: AbortSignal[] = [];
      const done: string[] = [];
      const running = consumer.run(
        async (record, { signal }) => {
          if (record.text() === "stuck") {
            signals.push(signal);
            await new Promise((_, reject) => signal.addEventListener("abort", reject));
          }
          done.push(record.text() ?? "");
        },
        { timeoutMs: 5_000, retry: { attempts: 2, backoffMs: 10 }, deadLetter: "dead" },
      );
      await sleep(4_900);
      expect([signals.length, signals[0]?.aborted, done]).toEqual([1, false, []]);
      await sleep(5_300);
      expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
      expect([outlet.values, done]).toEqual([["stuck"], ["next"]]);
      await consumer.close();
      await running;
    });
  });

  it("shows in the consumer's health", () =>
    inTime({}, async ({ consumer, log, sleep }) => {
      log.append(["a"]);
      let release = (): void => {};
      const running = consumer.run(
        () =>
          new Promise<void>((resolve) => {
            release = resolve;
          }),
      );
      await sleep(300_000);
      const { busyMs, partitions } = consumer.health();
      expect(busyMs).toBeGreaterThan(290_000);
      expect(partitions).toMatchObject([{ partition: 0, busyMs }]);
      release();
      await sleep(1);
      expect(consumer.health().busyMs).toBe(0);
      await consumer.close();
      await running;
    }));

  it("has the log say what close() waits for, when it takes long or waits for close() itself", () =>
    inTime({}, async ({ consumer, lines, log, sleep }) => {
      log.append(["a"]);
      void consumer.run(() => consumer.close({ timeoutMs: 60_000 }));
      await sleep(10_000);
      expect(lines.map(({ message }) => message)).toEqual([expect.stringContaining("await")]);
    }));

  it("holds up close() no longer than its timeout, and hears that nobody waits", () =>
    inTime({}, async ({ cluster, consumer, log, sleep }) => {
      log.append(["a"]);
      let signal: AbortSignal | undefined;
      const running = consumer.run((_, context) => {
        signal = context.signal;
        return new Promise(() => {});
      });
      await sleep(1_000);
      const fromMs = cluster.runtime.clock.monotonicMs();
      await consumer.close({ timeoutMs: 2_000 });
      expect(cluster.runtime.clock.monotonicMs() - fromMs).toBeLessThan(3_000);
      expect(signal?.aborted).toBe(true);
      await running;
    }));
});

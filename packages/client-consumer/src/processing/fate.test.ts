import { expect, it } from "vitest";
import { fateOf, retryPolicy } from "./fate.js";
import { readRunOptions } from "./run-options.js";

const error = new Error("down");
const threw = { kind: "threw", error, isUnfit: false };
const unfit = { ...threw, isUnfit: true };
const released = { kind: "released", delayMs: 7 };
const interrupted = { kind: "interrupted", deliveryLimit: 5 };
const never = { attempts: 3, isRetriable: () => false };
const broken = () => {
  throw new Error("a bug");
};
const retryAfter = (delayMs: number) => ({ kind: "retry", delayMs });
const dead = { kind: "dead" };

it.each([
  [{ kind: "returned" }, 3, never, { kind: "done" }],
  [{ kind: "rejected", error }, 1, { attempts: 3 }, { kind: "dead", cause: error }],
  [{ ...interrupted, deliveries: 9 }, 2, { attempts: 3 }, retryAfter(0)],
  [{ ...interrupted, deliveries: 4 }, 3, { attempts: 3 }, retryAfter(0)],
  [{ ...interrupted, deliveries: 5 }, 3, { attempts: 3 }, dead],
  [threw, 1, undefined, { kind: "dead", cause: error }],
  [threw, 3, { attempts: 3, isRetriable: () => true }, dead],
  [threw, 1, never, dead],
  [unfit, 1, { attempts: 3 }, dead],
  [unfit, 1, { attempts: 3, isRetriable: () => true }, retryAfter(1_000)],
  [threw, 3, { attempts: 9 }, retryAfter(4_000)],
  [threw, 8, { attempts: 9 }, retryAfter(30_000)],
  [threw, 8, { attempts: 9, backoffMs: "29s" }, retryAfter(30_000)],
  [threw, 1, { attempts: 8, backoffMs: "1m" }, retryAfter(60_000)],
  [threw, 7, { attempts: 8, backoffMs: "1m" }, retryAfter(64 * 60_000)],
  [threw, 20, { attempts: 30, backoffMs: "1m" }, retryAfter(64 * 60_000)],
  [threw, 20, { attempts: 30, backoffMs: "1d" }, retryAfter((2 ** 31 - 1) / 2)],
  [threw, 2, { attempts: 3, backoffMs: (attempt) => `${attempt}h` }, retryAfter(7_200_000)],
  [threw, 2, { attempts: 3, backoffMs: () => 99.5, backoffMaxMs: 50 }, retryAfter(50)],
  [
    threw,
    1,
    { attempts: 3, backoffMs: () => -1 },
    { ...retryAfter(1_000), problem: expect.any(String) },
  ],
  [
    threw,
    1,
    { attempts: 3, backoffMs: broken },
    { ...retryAfter(1_000), problem: expect.any(String) },
  ],
  [threw, 1, { attempts: 3, isRetriable: broken }, { kind: "retry", problem: expect.any(String) }],
  [released, 9, undefined, retryAfter(7)],
  [released, 3, { attempts: 3 }, dead],
  [released, 2, never, retryAfter(7)],
  [{ ...released, error }, 1, never, { kind: "dead", cause: error }],
])("decides row %#", (outcome, attempts, retry, fate) => {
  const policy = retryPolicy(readRunOptions({ retry }).retry, { float: () => 0 });
  expect(fateOf(outcome, attempts, policy)).toMatchObject(fate);
});

it.each([
  [{ retry: { attempts: 10, backoffMs: "1m", backoffMaxMs: "1s" } }, /raise backoffMaxMs/],
  [{ holdAfterTimeout: true }, /add timeoutMs/],
  [{ compression: "gzip" }, /add transactional/],
])("refuses options that cannot do what they say: %j", (options, remedy) => {
  expect(() => readRunOptions(options)).toThrow(remedy);
});

it.each([
  { attempts: 10, backoffMs: "1m", backoffMaxMs: "1m" },
  { attempts: 10, backoffMs: "10s" },
  { attempts: 2, backoffMs: "1h" },
])("takes a backoff that grows or need not: %j", (retry) => {
  expect(readRunOptions({ retry }).retry).toMatchObject({ attempts: retry.attempts });
});

it.each([
  [{ isRetriable: () => Promise.resolve(false) }, 1_000, /isRetriable.*must be synchronous/],
  [{ isRetriable: () => Promise.reject(error) }, 1_000, /isRetriable.*must be synchronous/],
  [{ backoffMs: () => Promise.reject(error) }, 1_000, /backoffMs.*must be synchronous/],
  [{ isRetriable: broken, backoffMs: broken }, 1_000, /isRetriable.*backoffMs/s],
  [{ backoffMs: () => 2 ** 32 }, 2 ** 31 - 1, /24\.8 days/],
])("reports a function whose result cannot be used, case %#", (functions, delayMs, problem) => {
  const { retry } = readRunOptions({ retry: { attempts: 3, ...functions } });
  expect(fateOf(threw, 1, retryPolicy(retry, { float: () => 0 }))).toEqual({
    ...retryAfter(delayMs),
    problem: expect.stringMatching(problem),
  });
});

// The audit log, as records of an internal topic. A change never waits for its record, nor is it
// refused when there is no room for one: who repairs a cluster whose disks are full, or whose audit
// topic has no leader, must be able to. Events wait in memory meanwhile, and a broker that is
// killed takes them with it.

import { areAclsEnforced } from "@millrace/controller";
import {
  AUDIT_TOPIC,
  type AuditEvent,
  type NodeId,
  RecordBatchBuilder,
  type WireErrorName,
} from "@millrace/protocol";
import {
  createAbortController,
  createTextEncoder,
  type Logger,
  retry,
  stallReport,
} from "@millrace/runtime";
import type { InternalTopicServices } from "../partitions/internal-topic.js";
import { InternalProducer } from "../partitions/producers/internal-producer.js";
import { hostOf } from "../security/host.js";
import type { User } from "../security/login.js";
import type { LoginWatch } from "../security/logins.js";
import { wireErrorOf } from "../util/wire-error.js";
import { DailyLogins, MinuteLimit } from "./audited-logins.js";
import { byOutcome, type Outcome, outcomesIn } from "./outcomes.js";

const DAY_MS = 86_400_000;
/** The audit log is kept for a year, unless it grows beyond this. */
const topic = {
  name: AUDIT_TOPIC,
  partitions: 1,
  config: {
    "cleanup.policy": "delete",
    "retention.ms": String(365 * DAY_MS),
    "retention.bytes": String(1024 * 1024 * 1024),
    "segment.bytes": String(32 * 1024 * 1024),
    "max.message.bytes": String(1_048_588),
  },
};

/** Events that wait for the topic. */
const WAITING_MAX = 10_000;
/**
 * A batch of the largest events stays below the topic's largest, also when JSON writes each
 * character as six.
 */
const PER_BATCH_MAX = 20;
const TEXTS_PER_EVENT_MAX = 20;
const TEXT_LENGTH_MAX = 300;
/** Refused requests of all users in a minute: more would push out what was really changed. */
const REFUSALS_MAX = 100;
/** The limit for refused logins, which cost an unauthenticated client nothing. */
const REFUSED_LOGINS_MAX = 10;
const ANONYMOUS = { name: "ANONYMOUS", loginName: "ANONYMOUS" };
const RETRY_MS = 2_000;
const WRITING = { operation: "writing the audit log" };

/** The origin of a request. */
interface RequestOrigin {
  readonly isNode: boolean;
  readonly remoteAddress: string;
  readonly credentials: { readonly user: Pick<User, "name" | "loginName"> | undefined };
}

export interface AuditOptions extends InternalTopicServices {
  readonly nodeId: NodeId;
  /** Whether clients log in anyway. */
  readonly requiresLogin?: boolean | undefined;
}

const encoder = createTextEncoder();
const pieces = new RegExp(`.{1,${TEXT_LENGTH_MAX}}`, "gsu");
/** The whole text is kept, because an omission could hide a change. */
const inPieces = (text: string): readonly string[] =>
  (text.match(pieces) ?? []).map((piece, index) => (index === 0 ? piece : `...${piece}`));
const isLong = (text: string): boolean => text.length > TEXT_LENGTH_MAX;

export class Audit implements LoginWatch {
  readonly #options: AuditOptions;
  readonly #logger: Logger;
  readonly #producer: InternalProducer;
  readonly #waiting: AuditEvent[] = [];
  #leftOut = 0;
  readonly #refusals = new MinuteLimit(REFUSALS_MAX);
  readonly #refusedLogins = new MinuteLimit(REFUSED_LOGINS_MAX);
  readonly #logins = new DailyLogins();
  #writing: Promise<void> | undefined;
  readonly #closing = createAbortController();

  constructor(options: AuditOptions) {
    this.#options = options;
    this.#producer = new InternalProducer(options);
    this.#logger = options.runtime.logger.child({ component: "audit" });
  }

  /**
   * Runs the work of a request, and notes its outcome.
   * @param changes asked before the work: afterwards a deleted topic has no name
   * @param changesIn replaces `changes` if the work responds
   * @param bodyOf the response's body, where errors stand
   */
  watch<T>(
    work: () => T | Promise<T>,
    request: {
      readonly name: string;
      readonly asking: RequestOrigin;
      readonly changes: () => readonly string[];
      readonly changesIn?: ((answer: T) => readonly string[]) | undefined;
      readonly bodyOf: (answer: T) => unknown;
    },
  ): T | Promise<T> {
    const { asking, bodyOf, changesIn, name } = request;
    if (!this.#isOn || asking.isNode) {
      return work();
    }
    const requested = request.changes();
    const note = (changes: readonly string[], outcomes: readonly WireErrorName[]): void => {
      for (const outcome of byOutcome(changes, outcomes)) {
        this.#note({ name, asking, ...outcome });
      }
    };
    const done = (answer: T): T => {
      note(changesIn?.(answer) ?? requested, outcomesIn(bodyOf(answer)));
      return answer;
    };
    const fail = (error: unknown): never => {
      note(requested, [wireErrorOf(error).error]);
      throw error;
    };
    try {
      const answer = work();
      return answer instanceof Promise ? answer.then(done, fail) : done(answer);
    } catch (error) {
      return fail(error);
    }
  }

  loggedIn(user: User, remoteAddress: string): void {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    if (this.#isOn && this.#logins.isFirst(user, hostOf(remoteAddress), nowMs)) {
      this.#noteLogin({ changes: ["login"], error: "NONE", isRefused: false }, remoteAddress, user);
    }
  }

  loginRefused(name: string | undefined, remoteAddress: string): void {
    if (this.#isOn) {
      const changes = [name === undefined ? "login" : `login as ${name}`];
      const outcome = { changes, error: "SASL_AUTHENTICATION_FAILED", isRefused: true } as const;
      this.#noteLogin(outcome, remoteAddress, undefined);
    }
  }

  #noteLogin(outcome: Outcome, remoteAddress: string, user: User | undefined): void {
    const asking = { isNode: false, remoteAddress, credentials: { user } };
    this.#note({ name: "authenticate", asking, limit: this.#refusedLogins, ...outcome });
  }

  /** Without logins there is no user to record. */
  get #isOn(): boolean {
    const { controller, requiresLogin } = this.#options;
    return requiresLogin === true || areAclsEnforced(controller.image);
  }

  /** Tries once more to write what waits. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#writing;
  }

  #note({
    asking: { credentials, remoteAddress },
    changes,
    error,
    isRefused,
    limit = this.#refusals,
    name: request,
  }: Outcome & {
    readonly name: string;
    readonly asking: RequestOrigin;
    /** The rate limit for refused requests. */
    readonly limit?: MinuteLimit;
  }): void {
    const { nodeId, runtime } = this.#options;
    const { loginName, name: principal } = credentials.user ?? ANONYMOUS;
    const nowMs = runtime.clock.monotonicMs();
    const texts = changes.some(isLong) ? changes.flatMap(inPieces) : changes;
    const time = new Date(runtime.clock.nowMs()).toISOString();
    for (let first = 0; first < texts.length; first += TEXTS_PER_EVENT_MAX) {
      if (this.#waiting.length >= WAITING_MAX || (isRefused && limit.isExceeded(nowMs))) {
        this.#leftOut += 1;
        continue;
      }
      this.#waiting.push({
        time,
        principal,
        token: loginName === principal ? null : loginName,
        address: remoteAddress,
        nodeId,
        request,
        changes: texts.slice(first, first + TEXTS_PER_EVENT_MAX),
        error,
      });
    }
    this.#writing ??= this.#write().finally(() => {
      this.#writing = undefined;
    });
  }

  async #write(): Promise<void> {
    const { clock, stalls } = this.#options.runtime;
    const { signal } = this.#closing;
    const options = {
      clock,
      report: stallReport(stalls, WRITING, (error) => this.#logFailure(error)),
      pause: RETRY_MS,
      // A close ends the pause, and the next attempt is the last.
      wait: (delayMs: number) => clock.sleep(delayMs, signal),
      isRetriable: () => !signal.aborted,
    };
    try {
      while (this.#waiting.length > 0) {
        await retry(options, () => this.#writeBatch());
      }
    } catch (error) {
      this.#logFailure(error);
    }
  }

  async #writeBatch(): Promise<void> {
    const events = this.#waiting.slice(0, PER_BATCH_MAX);
    const leftOut = this.#leftOut;
    await this.#send(leftOut === 0 ? events : [...events, this.#gap(leftOut)]);
    this.#waiting.splice(0, events.length);
    this.#leftOut -= leftOut;
  }

  #logFailure(error: unknown): void {
    const fields = { error, events: this.#waiting.length };
    this.#logger.error(fields, "cannot write the audit log; its events wait in memory");
  }

  #gap(count: number): AuditEvent {
    const { nodeId, runtime } = this.#options;
    return {
      time: new Date(runtime.clock.nowMs()).toISOString(),
      principal: "",
      token: null,
      address: "",
      nodeId,
      request: "",
      changes: [`${count} more were left out`],
      error: "NONE",
    };
  }

  /**
   * Resolves when every replica in sync has it. A try that timed out may have worked: then events
   * are there twice.
   */
  async #send(events: readonly AuditEvent[]): Promise<void> {
    const builder = new RecordBatchBuilder();
    for (const event of events) {
      const value = encoder.encode(JSON.stringify(event));
      builder.append({ key: null, value, timestamp: Date.parse(event.time) });
    }
    const batch = builder.build({ compute: this.#options.runtime.compute });
    await this.#producer.send(topic, 0, batch);
  }
}

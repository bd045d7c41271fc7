// Serves requests on the leader of the registry's log: plans each one against the state, lets the
// state machine commit the plan, and answers once all that the plan has read is committed.

import { type Coordinator, type Shard, Store } from "@millrace/coordinator";
import type { Clock } from "@millrace/runtime";
import { Mutex, timeSlices } from "@millrace/runtime";
import { PlainText } from "./operations/call.js";
import { isChange, type OperationName, operations } from "./operations/operations.js";
import { RegistryError } from "./registry-error.js";
import type { Hashing } from "./state/fingerprint.js";
import type { RegistryRecord } from "./state/records.js";
import { type Commit, registryMachine } from "./state/registry-machine.js";
import { RegistryState } from "./state/registry-state.js";

/** A request yields to other work between its steps, after this long. */
const SLICE_MS = 5;

/** The parts of the runtime that the registry uses. */
export interface RegistryRuntime {
  /** Divides long requests into slices. */
  readonly clock: Pick<Clock, "defer" | "monotonicMs">;
  /** Hashes schemas. */
  readonly compute: Hashing;
}

/** A request of the REST API, without its transport. */
export interface RegistryRequest {
  /** The operation that the route names. */
  readonly operation: OperationName;
  /** The result of `subjectName` for the path's subject; empty if the path has none. */
  readonly subject: string;
  /** The other parameters of the path, and those of the query. */
  readonly parameters: ReadonlyMap<string, string>;
  /** The request body; empty if there is none. */
  readonly body: string;
  /** Decides about subjects that the path does not name: in lists, behind ids, in references. */
  readonly may: (operation: "describe" | "read", subject: string) => boolean;
  /** Names the range of new ids. Another name than before leaves a wide gap. Default: no change. */
  readonly idRange?: string | undefined;
}

/** The outcome of a request. */
export interface RegistryResponse {
  /** 0, or Confluent's `error_code`. */
  readonly errorCode: number;
  /** The response body, or the error's message. */
  readonly text: string;
}

interface Outcome {
  readonly response: RegistryResponse;
  readonly records: readonly RegistryRecord[];
}

async function plan(
  state: RegistryState,
  request: RegistryRequest,
  { clock, compute }: RegistryRuntime,
): Promise<Outcome> {
  const pause = timeSlices(clock, SLICE_MS);
  const { body, idRange, may, operation, parameters, subject } = request;
  try {
    const call = { state, hashing: compute, subject, parameters, body, idRange, may, pause };
    const { answer, records = [] } = await operations[operation](call);
    const text = answer instanceof PlainText ? answer.text : JSON.stringify(answer);
    return { response: { errorCode: 0, text }, records };
  } catch (error) {
    if (error instanceof RegistryError) {
      return { response: { errorCode: error.registryCode, text: error.reason }, records: [] };
    }
    throw error;
  }
}

/**
 * Returns an empty registry's response, or undefined if the request would write and needs a log.
 */
export async function answerWithoutLog(
  request: RegistryRequest,
  runtime: RegistryRuntime,
): Promise<RegistryResponse | undefined> {
  const empty = new RegistryState(new Store(), runtime.compute);
  const { records, response } = await plan(empty, request, runtime);
  return records.length === 0 ? response : undefined;
}

/** The schema registry on one shard. */
export class Registry {
  readonly #runtime: RegistryRuntime;
  readonly #machine: Coordinator<RegistryState, Commit, boolean>;
  #isLoaded = false;
  /** Each change is applied to the state before the next one is planned. */
  readonly #mutex = new Mutex();

  /** Adds the registry's state machine to a shard that has not loaded yet. */
  constructor(shard: Pick<Shard, "host">, runtime: RegistryRuntime) {
    this.#runtime = runtime;
    this.#machine = shard.host(registryMachine(runtime.compute));
  }

  /**
   * Serves a request. A refusal is a response.
   * @throws MillraceError as `Coordinator.submit`, such as `NOT_COORDINATOR`
   */
  async execute(request: RegistryRequest): Promise<RegistryResponse> {
    if (!this.#isLoaded) {
      // The shard refuses this while it loads, so no plan begins on a partial state.
      await this.#machine.submit({ rollbacks: 0, records: [] });
      this.#isLoaded = true;
    }
    for (;;) {
      const { committed, response } = await (isChange(request.operation)
        ? this.#mutex.run(() => this.#submit(request))
        : this.#submit(request));
      if (await committed) {
        return response;
      }
    }
  }

  /** Resolves once the plan is applied, so that the next change need not wait for the commit. */
  async #submit(
    request: RegistryRequest,
  ): Promise<{ readonly response: RegistryResponse; readonly committed: Promise<boolean> }> {
    const { state } = this.#machine;
    const { rollbacks } = state;
    const { records, response } = await plan(state, request, this.#runtime);
    return { response, committed: this.#machine.submit({ rollbacks, records }) };
  }
}

// Brings each request of the schema registry to the leader of its topic, from any node.

import { SCHEMAS_TOPIC, schemaIdRange } from "@millrace/controller";
import {
  array,
  boolean,
  forwardedUser,
  type Infer,
  integer,
  isMillraceError,
  map,
  nullable,
  oneOf,
  optional,
  text,
  tuple,
} from "@millrace/protocol";
import { retry, stallReport } from "@millrace/runtime";
import {
  answerWithoutLog,
  operationNames,
  Registry,
  RegistryError,
  type RegistryRequest,
  type RegistryResponse,
} from "@millrace/schema-registry";
import type { Needs } from "../../broker-services.js";
import type { ShardHost } from "../../coordinators/shard-host.js";
import { takenByUser } from "../../partitions/internal-topic.js";
import type { Caller } from "../../requests/caller.js";
import { forwardedUserOf } from "../../security/login.js";
import { VersionLeases } from "./version-leases.js";

type Services = Needs<
  "callers" | "clusterId" | "controller" | "freshMetadata" | "runtime" | "shards"
>;

/** How long a request waits for a new leader. Several clients do not retry by themselves. */
const FAILOVER_WAIT_MS = 10_000;
/** Holds a schema of 1 MiB with its JSON escapes, or with its descriptor. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;

const anyText = text(0x7fffffff);

const command = map({
  operation: oneOf(...operationNames),
  subject: anyText,
  parameters: array(tuple({ name: anyText, value: anyText })),
  body: anyText,
  /** The leader applies the user's ACLs to subjects that the path does not name. */
  user: nullable(forwardedUser),
  /** A broker asks for its own work, so no ACL applies. */
  isNode: optional(boolean, false),
});
type Command = Infer<typeof command>;

const response = map({ errorCode: integer(), text: anyText });

export type SchemaRequest = Omit<RegistryRequest, "may">;

type Requester = Pick<Caller, "isNode" | "isOpen"> & {
  readonly credentials: Pick<Caller["credentials"], "user">;
};

export class RegistryHost {
  readonly #broker: Services;
  readonly #host: ShardHost<{ readonly registry: Registry }, Command, RegistryResponse>;

  constructor(broker: Services) {
    this.#broker = broker;
    const leases = new VersionLeases(broker.runtime.clock);
    this.#host = broker.shards.add({
      subject: "schemas",
      topic: SCHEMAS_TOPIC,
      partitions: 1,
      config: { "max.message.bytes": String(BATCH_BYTES_MAX) },
      // Up to 0.8.0, a deletion superseded the record with the range of ids, and did not repeat it.
      replaysAll: true,
      machines: (shard, leaderEpoch) => {
        if (leaderEpoch > 0) {
          leases.takeOver();
        }
        return { registry: new Registry(shard, broker.runtime) };
      },
      commands: {
        request: command,
        response: () => response,
        partitionOf: () => 0,
        execute: ({ registry }, given) => {
          const request = this.#requestOf(given);
          return leases.around(request, () => registry.execute(request));
        },
      },
    });
  }

  /**
   * Returns the response body.
   * @throws RegistryError the registry's refusal
   * @throws MillraceError a retriable error while the topic has no leader
   */
  execute(request: SchemaRequest, caller: Requester): Promise<string> {
    return this.#execute(request, caller);
  }

  /** Like `execute`, for the broker's own work, to which no ACL applies. */
  executeAsNode(request: SchemaRequest): Promise<string> {
    return this.#execute(request, undefined);
  }

  async #execute(request: SchemaRequest, caller: Requester | undefined): Promise<string> {
    const { errorCode, text: body } = await this.#answer(caller, {
      ...request,
      parameters: Array.from(request.parameters, ([name, value]) => ({ name, value })),
      user: forwardedUserOf(caller?.credentials.user),
      isNode: caller?.isNode ?? true,
    });
    if (errorCode !== 0) {
      throw new RegistryError(errorCode, body);
    }
    return body;
  }

  async #answer(caller: Requester | undefined, given: Command): Promise<RegistryResponse> {
    const { controller, freshMetadata, runtime } = this.#broker;
    const topic = () => controller.image.topicsByName.get(SCHEMAS_TOPIC);
    if (topic() === undefined) {
      await freshMetadata.whenCurrent();
    }
    if (topic()?.isInternal === false) {
      throw takenByUser(SCHEMAS_TOPIC);
    }
    // Only a write creates the topic, because that raises `metadata.version` permanently.
    const answer = topic() ? undefined : await answerWithoutLog(this.#requestOf(given), runtime);
    if (answer !== undefined) {
      return answer;
    }
    if (!given.operation.startsWith("delete")) {
      return await this.#submitWithRetries(caller, given);
    }
    // A repeated deletion could remove a second "latest" version, so only a read is repeated.
    await this.#submitWithRetries(caller, { ...given, operation: "listTypes" });
    return await this.#host.submit(given);
  }

  #submitWithRetries(caller: Requester | undefined, given: Command): Promise<RegistryResponse> {
    const { clock, stalls } = this.#broker.runtime;
    const deadlineMs = clock.monotonicMs() + FAILOVER_WAIT_MS;
    const isAwaited = (): boolean => caller?.isOpen !== false && clock.monotonicMs() < deadlineMs;
    return retry(
      {
        clock,
        pause: 50,
        report: stallReport(stalls, { operation: "reaching the schema registry's leader" }),
        isRetriable: (error) => isMillraceError(error) && error.retriable && isAwaited(),
      },
      () => this.#host.submit(given),
    );
  }

  #requestOf({ body, isNode, operation, parameters, subject, user }: Command): RegistryRequest {
    const identity = { isNode, credentials: { user: user ?? undefined } };
    const access = this.#broker.callers.access(identity, {});
    return {
      operation,
      subject,
      body,
      parameters: new Map(parameters.map(({ name, value }) => [name, value])),
      idRange: schemaIdRange(this.#broker.controller.image, this.#broker.clusterId),
      may: (wanted, name) => access.may(wanted, "subject", name),
    };
  }
}

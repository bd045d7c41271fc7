// All connections of a broker: clients, and nodes of the cluster, which have their own connection
// slots and budgets. Unauthenticated connections are counted separately. These are all new
// connections where logins are required, and otherwise those beyond `connections.max`, which may
// only be nodes. They take no client's connection slot. When too many are pending, the oldest one
// is closed.

import { changesUser, endsToken } from "@millrace/controller";
import { isMillraceError, MillraceError, OPERATOR_QUERY, reasonOf } from "@millrace/protocol";
import type { AcceptedConnection, ConnectionEvents, Logger } from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import type { NativeOperations } from "../handlers/native-operations.js";
import { ByteBudget, type ConnectionBudgets } from "../requests/byte-budget.js";
import type { User } from "../security/login.js";
import { RepeatedWarnings, UnauthenticatedLogger } from "../util/repeated-warnings.js";
import type { BaseConnection, ConnectionOptions } from "./base-connection.js";
import { ClientConnection } from "./connection.js";
import { FairScheduler } from "./fair-scheduler.js";
import { Peer } from "./peer.js";

/** The number of slots for unauthenticated connections. */
export const UNAUTHENTICATED_MAX = 1_000;
/** The slots beyond those of clients, for the commands of an operator. */
export const OPERATOR_SEATS = 8;
const UNPROVEN_NODES_MAX = 64;

/** A user who changes their own password gets the response first. */
const LAST_ANSWER_MS = 100;

export interface ConnectionsOptions {
  readonly broker: BrokerServices;
  readonly operations: NativeOperations;
  readonly logger: Logger;
  /** HTTP streams and long polls take the slots of clients too. */
  readonly streamCount: () => number;
  /** While true requests are answered with BROKER_NOT_AVAILABLE. */
  readonly isStopping: () => boolean;
}

export class Connections {
  readonly #options: ConnectionsOptions;
  readonly #turns: FairScheduler;
  readonly #budgets: ConnectionBudgets;
  readonly #nodeBudgets: ConnectionBudgets;
  /** In the order in which they came. */
  readonly #connections = new Set<BaseConnection>();
  readonly #unauthenticated = new Set<BaseConnection>();
  readonly #operators = new Set<BaseConnection>();
  readonly #warnings: RepeatedWarnings;
  #acceptedCount = 0;
  #isEndingLogins = false;

  constructor(options: ConnectionsOptions) {
    const { config, responses, runtime } = options.broker;
    this.#options = options;
    this.#turns = new FairScheduler(runtime.clock);
    this.#warnings = new RepeatedWarnings(runtime.clock);
    this.#budgets = { requests: new ByteBudget(config["queued.max.request.bytes"]), responses };
    this.#nodeBudgets = {
      requests: new ByteBudget(config["queued.max.request.bytes"]),
      responses: new ByteBudget(config["queued.max.response.bytes"]),
    };
    options.broker.controller.subscribe((records) => {
      if (!this.#isEndingLogins && records.some((one) => changesUser(one) || endsToken(one))) {
        this.#isEndingLogins = true;
        runtime.clock.setTimer(LAST_ANSWER_MS, () => {
          this.#isEndingLogins = false;
          this.#endLogins();
        });
      }
    });
  }

  /** Iterates over the clients, without nodes and unauthenticated connections. */
  *[Symbol.iterator](): Generator<BaseConnection, void, undefined> {
    for (const connection of this.#connections) {
      if (!connection.isNode && !this.#unauthenticated.has(connection)) {
        yield connection;
      }
    }
  }

  get size(): number {
    return this.#connections.size;
  }

  /** Bytes of clients' requests without a response. */
  get queuedBytes(): number {
    return this.#budgets.requests.usedBytes;
  }

  /**
   * Returns why no connection slot is free for one more client, and names the limit.
   * @param path the target of its upgrade request
   */
  seatProblem(path?: string): string | undefined {
    if (path?.endsWith(OPERATOR_QUERY) === true && this.#operators.size < OPERATOR_SEATS) {
      return undefined;
    }
    const { capacity, config } = this.#options.broker;
    const streamCount = this.#options.streamCount();
    const max = config["connections.max"];
    const count = this.#connections.size - this.#unauthenticated.size + streamCount;
    // Counting the nodes is only worth it near a bound.
    const nodeCount = (): number => count - streamCount - [...this].length;
    const problem =
      count >= max && count - nodeCount() >= max
        ? `the broker's connections.max is ${max}`
        : capacity.seatProblem(count, nodeCount);
    return problem && `too many connections: ${problem}`;
  }

  /** `createKafkaClient` is present for a client that speaks Kafka's protocol. */
  accept(
    connection: AcceptedConnection,
    listenerName: string | undefined,
    createKafkaClient?: (options: ConnectionOptions) => BaseConnection,
  ): ConnectionEvents {
    const { broker, isStopping, logger, operations } = this.#options;
    broker.figures.openedConnections += 1;
    this.#turns.noteArrival();
    const { path, remoteAddress } = connection;
    const seatProblem = this.seatProblem(path);
    const hasSeat = seatProblem === undefined;
    const { certified, refusal } = hasSeat ? this.#certified(connection) : {};
    const mustAuthenticate =
      !hasSeat || refusal !== undefined || (broker.logins.isRequired && certified === undefined);
    // That protocol cannot say why a connection is closed, so its clients come again and again.
    const speaksKafka = createKafkaClient !== undefined;
    // Without a free slot only a node may connect, and no node speaks Kafka's protocol. That
    // protocol also has no response for a bad certificate.
    if (speaksKafka && (!hasSeat || refusal !== undefined)) {
      const [reason, message] =
        refusal === undefined
          ? [String(seatProblem), "connection refused"]
          : [reasonOf(refusal), "a client certificate maps to no user"];
      this.#warnings.warn(logger, { remoteAddress, reason }, message);
      connection.terminate();
      return { onMessage: () => {}, onClose: () => {} };
    }
    const credentials = new Peer({
      origin: connection.origin,
      listenerName,
      mustAuthenticate,
      certified,
      refusal,
      seatProblem: () => (this.#operators.has(client) ? undefined : this.seatProblem()),
      assertMayConnect: (user) => this.#assertMayConnect(user),
      onKnown: () => {
        this.#unauthenticated.delete(client);
        client.becomeKnown();
      },
    });
    const create = createKafkaClient ?? ((options) => new ClientConnection(options));
    const client: BaseConnection = create({
      number: ++this.#acceptedCount,
      connection,
      broker,
      operations,
      budgets: this.#budgets,
      nodeBudgets: this.#nodeBudgets,
      turns: this.#turns,
      logger:
        mustAuthenticate || speaksKafka
          ? new UnauthenticatedLogger(
              logger,
              this.#warnings,
              () => speaksKafka || credentials.mustAuthenticate,
            )
          : logger,
      credentials,
      isStopping,
      onClosed: (closed) => {
        this.#connections.delete(closed);
        this.#unauthenticated.delete(closed);
        this.#operators.delete(closed);
        broker.sessions.endAllOf(closed);
      },
    });
    this.#connections.add(client);
    if (hasSeat && path?.endsWith(OPERATOR_QUERY) === true) {
      this.#operators.add(client);
    }
    if (mustAuthenticate) {
      this.#addUnauthenticated(client);
    }
    return client;
  }

  /** The largest frame grew or shrank with the topics' configuration. */
  adjustFrameLimit(): void {
    for (const connection of this.#connections) {
      connection.raiseFrameLimit();
    }
  }

  /** Ends each client's connection at once. Nodes keep theirs. */
  disconnectClients(): void {
    for (const connection of [...this]) {
      connection.disconnect();
    }
  }

  /** Closes those that were idle for too long, and those whose login does not hold any more. */
  sweep(nowMs: number): void {
    this.#endLogins();
    for (const connection of this.#connections) {
      connection.sweep(nowMs);
    }
  }

  #endLogins(): void {
    const { logins } = this.#options.broker;
    for (const connection of this.#connections) {
      const { user } = connection.credentials;
      if (user !== undefined && !logins.isCurrent(user)) {
        connection.cut("the user or token was deleted, or its password changed");
      }
    }
  }

  /** Resolves when no request is without a response. From now on none waits for a quota. */
  async whenIdle(): Promise<void> {
    this.#options.broker.quotas.close();
    await Promise.all([...this.#connections].map((connection) => connection.whenIdle()));
  }

  /** Returns the user of the client's certificate, or why the certificate is refused. */
  #certified(connection: AcceptedConnection): { certified?: User; refusal?: MillraceError } {
    try {
      const certified = this.#options.broker.logins.byCertificate(connection);
      if (certified === undefined) {
        return {};
      }
      this.#assertMayConnect(certified.name);
      return { certified };
    } catch (error) {
      if (!isMillraceError(error)) {
        throw error;
      }
      return { refusal: error };
    }
  }

  #assertMayConnect(user: string): void {
    const max = this.#options.broker.quotas.maxConnections(user);
    // Counting them is only worth it where there is a limit.
    const all = max === Number.POSITIVE_INFINITY ? [] : [...this.#connections];
    const { length } = all.filter(({ credentials }) => credentials.user?.name === user);
    if (length >= max) {
      // Clients try again after this error: one of the others may close.
      throw new MillraceError(
        "THROTTLING_QUOTA_EXCEEDED",
        `${user} has ${length} connections to this broker, and may have ${max} (the quota max_connections)`,
      );
    }
  }

  #addUnauthenticated(client: BaseConnection): void {
    const [oldest] = this.#unauthenticated;
    const { isRequired } = this.#options.broker.logins;
    if (this.#unauthenticated.size >= (isRequired ? UNAUTHENTICATED_MAX : UNPROVEN_NODES_MAX)) {
      oldest?.cut("it did not prove in time who it is");
    }
    this.#unauthenticated.add(client);
  }
}

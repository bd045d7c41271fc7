// Bugs planted between the parts of a real node: what it asks other nodes, what it makes of the controller's answers, and how
// its logs behave. The rules of replication are not touched, they have bugs of their own (../replication); these are mistakes
// of the code that puts the rules to work.

import type { BrokerOptions } from "@millrace/broker";
import { ClusterClient } from "@millrace/client-core";
import type { StartMovesRequest } from "@millrace/controller";
import type { ApiName, RequestOf } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { type Log, type LogManager, ProducerState } from "@millrace/storage";
import { wrapFiles } from "../seam-wrappers.js";

/** What differs in a cluster with a bug. */
export interface Planted {
  /** What each broker is made of. */
  readonly changeBroker?: (parts: BrokerOptions) => BrokerOptions;
  readonly createProducerState?: () => ProducerState;
  readonly changeRuntime?: (runtime: ServerRuntime) => ServerRuntime;
  /** Of the group's members. */
  readonly Client?: typeof ClusterClient;
}

type Submit = BrokerOptions["controller"]["submit"];
type Command = Parameters<Submit>[0];

/** The node makes something else of the controller's answer. */
const hearing =
  (
    name: Command,
    change: (response: object, image: BrokerOptions["controller"]["image"]) => object,
  ): NonNullable<Planted["changeBroker"]> =>
  (parts) => {
    const { controller } = parts;
    const submit = async (command: Command, request: never): Promise<unknown> => {
      const response: unknown = await controller.submit(command, request);
      return command === name ? change(response as object, controller.image) : response;
    };
    return { ...parts, controller: withMethod(controller, "submit", submit) };
  };

/** The node says something else to the controller. */
export const submitting =
  <Request>(
    name: Command,
    change: (request: Request) => Request,
  ): NonNullable<Planted["changeBroker"]> =>
  (parts) => {
    const { controller } = parts;
    const submit = (command: Command, request: never): unknown =>
      controller.submit(command, command === name ? (change(request) as never) : request);
    return { ...parts, controller: withMethod(controller, "submit", submit) };
  };

/** The node says something else to other nodes. */
export const asking =
  <Name extends ApiName>(
    name: Name,
    change: (body: RequestOf<Name>) => RequestOf<Name>,
  ): NonNullable<Planted["changeBroker"]> =>
  (parts) => {
    const { nodes } = parts;
    if (nodes === undefined) {
      return parts;
    }
    const request = (...[nodeId, api, body, options]: Parameters<typeof nodes.request>): unknown =>
      nodes.request(
        nodeId,
        api,
        api === name ? (change(body as RequestOf<Name>) as typeof body) : body,
        options,
      );
    return { ...parts, nodes: withMethod(nodes, "request", request) };
  };

/** The node's logs of records behave differently. */
export const logging =
  (
    change: (log: Log) => Partial<Log>,
    isWanted = (topic: string): boolean => !topic.startsWith("__"),
  ): NonNullable<Planted["changeBroker"]> =>
  (parts) => {
    const { logs } = parts;
    const changed = (log: Log): Log =>
      isWanted(log.topic) ? Object.assign(log, change(log)) : log;
    logs.logs().forEach(changed);
    const createLog = logs.createLog.bind(logs);
    const create: LogManager["createLog"] = async (...id) => changed(await createLog(...id));
    Object.assign(logs, { createLog: create });
    return parts;
  };

export function withMethod<T extends object>(target: T, name: keyof T, method: unknown): T {
  return new Proxy(target, {
    get: (_, key) => {
      const value: unknown = key === name ? method : Reflect.get(target, key, target);
      return typeof value === "function" && key !== name ? value.bind(target) : value;
    },
  });
}

/** Remembers what it was asked to append as the leader, and nothing that it was sent as a follower. */
class LeadersProducerState extends ProducerState {
  #isAsked = false;

  override check(...batch: Parameters<ProducerState["check"]>): ReturnType<ProducerState["check"]> {
    this.#isAsked = true;
    return super.check(...batch);
  }

  override apply(...batch: Parameters<ProducerState["apply"]>): ReturnType<ProducerState["apply"]> {
    const isAsked = this.#isAsked;
    this.#isAsked = false;
    return isAsked ? super.apply(...batch) : undefined;
  }
}

/** Commits the record that is being processed with those that are done. */
class HastyClient extends ClusterClient {
  override request: ClusterClient["request"] = (target, api, body, options) =>
    super.request(
      target,
      api,
      api === "offsetCommit" ? (oneFurther(body) as typeof body) : body,
      options,
    );
}

export function oneFurther(body: unknown): RequestOf<"offsetCommit"> {
  const { partitions, ...rest } = body as RequestOf<"offsetCommit">;
  return {
    ...rest,
    partitions: partitions.map((entry) => ({ ...entry, offset: entry.offset + 1 })),
  };
}

/** The balancer removes the old replica before the new one exists. */
function removingFirst(parts: BrokerOptions): BrokerOptions {
  const { controller } = parts;
  const shrink = ({ moves }: StartMovesRequest): unknown =>
    controller.submit("alterPartitionReassignments", {
      topics: moves.map(({ from, partition, to, topicId }) => ({
        name: controller.image.topicsById.get(topicId)?.name ?? "",
        replicationFactor: -1,
        partitions: [{ partition, replicas: to.filter((nodeId) => from.includes(nodeId)) }],
      })),
    });
  const submit = (command: Command, request: never): unknown =>
    command === "startMoves" ? shrink(request) : controller.submit(command, request);
  return { ...parts, controller: withMethod(controller, "submit", submit) };
}

/** A batch that did not fit a follower's response is not read again before the next write. */
const forgettingMisfits = logging((log) => {
  const read = log.read.bind(log);
  /** The log's end at each offset's misfit. */
  const misfits = new Map<number, number>();
  const forgetful: Log["read"] = async (options) => {
    const { endOffset, offset } = options;
    const isForgotten = misfits.get(offset) === endOffset;
    const slice = await read(isForgotten ? { ...options, endOffset: offset } : options);
    if (slice.sizeBytes === 0) {
      misfits.set(offset, endOffset);
    }
    return slice;
  };
  // Only followers read without a view.
  return { read: (options) => (options.view === undefined ? forgetful(options) : read(options)) };
});

/** Each replica removes tombstones by its own clock. */
function cleaningAlone(parts: BrokerOptions): BrokerOptions {
  const { cleaner } = parts.logs;
  const clean = cleaner.clean.bind(cleaner);
  cleaner.clean = (options) => clean({ ...options, otherReplicasOf: undefined });
  return parts;
}

const claimingFlushed = <Body extends RequestOf<"fetch" | "replicaProgress">>(
  body: Body,
): Body => ({
  ...body,
  partitions: body.partitions.map((place) => ({
    ...place,
    // -1 is another matter: the log is damaged.
    flushedOffset: place.flushedOffset < 0 ? -1 : Number.MAX_SAFE_INTEGER,
  })),
});

const bugs: Readonly<Record<string, Planted>> = {
  "forgets-a-batch-that-does-not-fit": { changeBroker: forgettingMisfits },
  "followers-forget-the-producers": { createProducerState: () => new LeadersProducerState() },
  "says-flushed-when-fetched": { changeBroker: asking("fetch", claimingFlushed) },
  "reports-more-than-is-flushed": { changeBroker: asking("replicaProgress", claimingFlushed) },
  "followers-keep-lent-records": {
    changeBroker: logging((log) => {
      const append = log.appendAsFollower.bind(log);
      return {
        appendAsFollower: (batches, options) => append(batches, { ...options, isBorrowed: false }),
      };
    }),
  },
  "never-syncs": {
    changeRuntime: (runtime) => ({
      ...runtime,
      fileSystem: wrapFiles(runtime.fileSystem, () => ({ sync: () => Promise.resolve() })),
    }),
  },
  "leads-under-the-epoch-of-others": {
    changeBroker: logging((log) => {
      const append = log.append.bind(log);
      return { append: (batches, options) => append(batches, { ...options, leaderEpoch: 0 }) };
    }),
  },
  "gives-out-producer-ids-twice": {
    changeBroker: hearing("allocateProducerIds", (block, { firstProducerId }) => ({
      ...block,
      firstProducerId,
    })),
  },
  "hides-its-last-epoch": {
    changeBroker: asking("fetch", (body) => ({
      ...body,
      partitions: body.partitions.map((place) => ({ ...place, lastFetchedEpoch: -1 })),
    })),
  },
  "shows-what-only-the-leader-has": {
    changeBroker: logging((log) => {
      const read = log.read.bind(log);
      return { read: (options) => read({ ...options, endOffset: log.writtenOffset }) };
    }),
  },
  "removes-a-replica-before-its-copy": { changeBroker: removingFirst },
  "removes-tombstones-alone": { changeBroker: cleaningAlone },
  "commits-what-is-not-processed": { Client: HastyClient },
};

export const clusterBugs: readonly string[] = Object.keys(bugs);

export const planted = (bug: string | undefined): Planted =>
  bug === undefined ? {} : (bugs[bug] ?? {});

// How a node with an empty data directory finds its cluster. It asks all addresses that it was
// given. If one of them has a cluster, the node joins that; the first node of the list founds one,
// once all others have said that they have none. So all nodes can be started by the same command,
// in any order.
//
// Two nodes that were given different lists may both take themselves for the first. Each announces
// that before its last query of the others, so at least one of the two learns of the other.

import type { CommandRequest } from "@millrace/controller";
import {
  encodeCbor,
  isMillraceError,
  MillraceError,
  type NodeId,
  OLDEST_PEER_RELEASE,
  reasonOf,
} from "@millrace/protocol";
import type { AbortSignalLike, Logger, ServerRuntime } from "@millrace/runtime";
import type { ClusterSecret } from "../security/cluster-secret.js";
import { isLoopbackHost } from "../security/origin.js";
import { decodePlain } from "./command-codec.js";
import { findController } from "./find-controller.js";
import { askAt, isOwnAddress, openAt } from "./node-client.js";
import { dialedUrl, FOUNDING_NODE_ID } from "./node-url.js";

const ROUND_MS = 200;
const TOLD_EVERY_MS = 10_000;
/** A node whose disk was replaced waits this long at most until its former process is given up. */
const TAKEN_ID_MS = 30_000;

export interface JoinOptions {
  readonly runtime: ServerRuntime;
  readonly secret: ClusterSecret;
  /** Where nodes of the cluster are, or will be; the first founds it. */
  readonly urls: readonly string[];
  /** Where this node is reached by others; undefined: it is one of `urls`, or where it listens. */
  readonly nodeUrl: string | undefined;
  readonly listenUrl: string | undefined;
  /** The state that this node reports to others meanwhile. */
  readonly lobby: { isFounding: boolean };
  readonly registration: CommandRequest<"registerBroker">;
  readonly signal: AbortSignalLike;
}

export type Membership =
  | { readonly isFounder: true; readonly nodeUrl: string }
  | {
      readonly isFounder: false;
      readonly nodeUrl: string;
      readonly clusterId: string;
      readonly nodeId: NodeId;
    };

type Reply =
  | { readonly kind: "self" | "waiting" | "founding" }
  | { readonly kind: "cluster"; readonly clusterId: string }
  | { readonly kind: "silent"; readonly reason: string };

/**
 * Resolves when the node has a cluster, however long that takes.
 * @throws MillraceError when waiting does not help, with what to do
 */
export async function findCluster(options: JoinOptions): Promise<Membership> {
  const { clock, logger } = options.runtime;
  let toldAtMs = clock.monotonicMs() + ROUND_MS - TOLD_EVERY_MS;
  let takenSinceMs: number | undefined;
  for (;;) {
    const outcome = await round(options);
    if ("nodeUrl" in outcome) {
      return outcome;
    }
    takenSinceMs = outcome.refusal && (takenSinceMs ?? clock.monotonicMs());
    if (clock.monotonicMs() - (takenSinceMs ?? Number.POSITIVE_INFINITY) > TAKEN_ID_MS) {
      throw outcome.refusal;
    }
    if (clock.monotonicMs() - toldAtMs >= TOLD_EVERY_MS) {
      toldAtMs = clock.monotonicMs();
      tell(logger, outcome);
    }
    await clock.sleep(ROUND_MS, options.signal);
  }
}

interface Waiting {
  readonly waitsFor: string;
  /** Another process has the node's id. */
  readonly refusal?: MillraceError;
}

const tell = (logger: Logger, { waitsFor }: Waiting): void =>
  logger.info({ waitsFor }, "this node has no cluster yet");

async function round(options: JoinOptions): Promise<Membership | Waiting> {
  const { lobby, urls } = options;
  const wasFounding = lobby.isFounding;
  const replies = await Promise.all(urls.map((url) => ask(url, options)));
  const nodeUrl = ownUrl(options, replies);
  const clusterId = clusterOf(urls, replies);
  const silent = describeSilent(replies);
  if (nodeUrl === undefined) {
    if (silent !== undefined) {
      return { waitsFor: `${silent}; one of them may be this node's own address` };
    }
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      "other nodes must know where this one is, and no address of --join is its own: add --node-url ws://HOST:PORT",
    );
  }
  assertReachable(nodeUrl, urls);
  if (clusterId !== undefined) {
    lobby.isFounding = false;
    return register(options, { clusterId, nodeUrl });
  }
  if (urls[0] !== nodeUrl) {
    return {
      waitsFor: `${urls[0]}, which founds the cluster because it is the first of --join${silent === undefined ? "" : `; silent: ${silent}`}`,
    };
  }
  const rival = urls.find((_, index) => replies[index]?.kind === "founding");
  if (rival !== undefined) {
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      `${rival} takes itself for the first node, too: give all nodes the same --join, in the same order`,
    );
  }
  if (silent !== undefined) {
    return {
      waitsFor: `${silent}. This node bootstraps the cluster once all others report that they have none; remove permanently lost nodes from --join`,
    };
  }
  lobby.isFounding = true;
  return wasFounding ? { isFounder: true, nodeUrl } : { waitsFor: "a last look at the others" };
}

/** @throws MillraceError when only this machine can reach the node, and others shall */
function assertReachable(nodeUrl: string, urls: readonly string[]): void {
  const isHere = (url: string): boolean =>
    isLoopbackHost(/^\w+:\/\/(\[.*\]|[^:/]*)/.exec(url)?.[1] ?? "");
  if (isHere(nodeUrl) && !urls.every(isHere)) {
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      `other machines cannot reach this node at ${nodeUrl}: add --host 0.0.0.0 and --allow-insecure-listen`,
    );
  }
}

async function ask(url: string, options: JoinOptions): Promise<Reply> {
  try {
    const connection = await openAt(url, options);
    connection.close(new MillraceError("CLOSED"));
    const { clusterId, nodeId } = connection.hello;
    if (clusterId !== "") {
      return { kind: "cluster", clusterId };
    }
    return { kind: nodeId === FOUNDING_NODE_ID ? "founding" : "waiting" };
  } catch (error) {
    if (isOwnAddress(error)) {
      return { kind: "self" };
    }
    if (isMillraceError(error) && !error.retriable) {
      throw new MillraceError(error.code, `${url}: ${error.reason}`, { cause: error });
    }
    return { kind: "silent", reason: reasonOf(error).replaceAll(dialedUrl(url), url) };
  }
}

/** @throws MillraceError when another node answers there */
function ownUrl(
  { urls, nodeUrl, listenUrl }: JoinOptions,
  replies: readonly Reply[],
): string | undefined {
  const reply = nodeUrl === undefined ? undefined : replies[urls.indexOf(nodeUrl)];
  if (reply !== undefined && reply.kind !== "self" && reply.kind !== "silent") {
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      `--node-url ${nodeUrl} leads to another node: each needs an address of its own`,
    );
  }
  return nodeUrl ?? urls[replies.findIndex(({ kind }) => kind === "self")] ?? listenUrl;
}

/** @throws MillraceError when there are two */
function clusterOf(urls: readonly string[], replies: readonly Reply[]): string | undefined {
  let found: { readonly url: string | undefined; readonly clusterId: string } | undefined;
  for (const [index, reply] of replies.entries()) {
    if (reply.kind === "cluster") {
      found ??= { url: urls[index], clusterId: reply.clusterId };
      if (found.clusterId !== reply.clusterId) {
        throw new MillraceError(
          "INCONSISTENT_CLUSTER_ID",
          `${found.url} belongs to cluster ${found.clusterId}, and ${urls[index]} to ${reply.clusterId}: name nodes of one cluster in --join`,
        );
      }
    }
  }
  return found?.clusterId;
}

function describeSilent(replies: readonly Reply[]): string | undefined {
  const texts = replies.flatMap((reply) => (reply.kind === "silent" ? [reply.reason] : []));
  return texts.length === 0 ? undefined : texts.join("; ");
}

/**
 * Gets the node its id. The cluster knows it from now on, and takes it for stopped until it starts.
 */
async function register(
  options: JoinOptions,
  found: { readonly clusterId: string; readonly nodeUrl: string },
): Promise<Membership | Waiting> {
  const { clusterId, nodeUrl } = found;
  try {
    const { url, isOnlyVoter } = await findController(options.urls, options);
    if (url === nodeUrl && !isOnlyVoter) {
      return { waitsFor: `cluster ${clusterId} to notice that this node lost its disk` };
    }
    if (url === nodeUrl) {
      throw new MillraceError(
        "KAFKA_STORAGE_ERROR",
        `this node alone had the metadata of cluster ${clusterId}, and its data directory is empty: put the directory back, or a backup of it: the other brokers know what came later`,
        { retriable: false },
      );
    }
    const request = encodeCbor({ ...options.registration, nodeUrl });
    const { body } = await askAt(url, {
      ...options,
      api: "envelope",
      body: { command: "registerBroker", request },
    });
    const { nodeId } = decodePlain(body.response) as { readonly nodeId: NodeId };
    return { isFounder: false, clusterId, nodeId, nodeUrl };
  } catch (error) {
    if (isMillraceError(error) && !error.retriable) {
      throw error;
    }
    const waitsFor = `cluster ${clusterId} to take it: ${reasonOf(error)}`;
    const isTaken = isMillraceError(error) && error.code === "DUPLICATE_BROKER_REGISTRATION";
    return isTaken ? { waitsFor, refusal: error } : { waitsFor };
  }
}

/**
 * For a node that has its data directory already. Nodes that do not answer have no say.
 * @throws MillraceError `INCONSISTENT_CLUSTER_ID` when one of them belongs to another cluster;
 *   `SASL_AUTHENTICATION_FAILED` when none of them has the secret of this node;
 *   `UNSUPPORTED_VERSION` when they all run a release that this node's migration would shut out
 */
export async function assertSameCluster(
  urls: readonly string[],
  options: Pick<JoinOptions, "runtime" | "secret" | "signal"> & {
    readonly clusterId: string;
    readonly dataDirectory: string;
  },
): Promise<void> {
  const { clusterId, dataDirectory } = options;
  const refusals: MillraceError[] = [];
  const found = await Promise.all(
    urls.map(async (url) => {
      try {
        return await clusterAt(url, options);
      } catch (error) {
        if (isMillraceError(error) && error.code === "UNSUPPORTED_VERSION") {
          const message = `${error.reason}. A running cluster can only be upgraded from ${OLDEST_PEER_RELEASE}: start that release here, or stop all brokers and upgrade them together`;
          refusals.push(new MillraceError(error.code, message, { cause: error }));
        }
        if (isMillraceError(error) && error.code === "SASL_AUTHENTICATION_FAILED") {
          refusals.push(new MillraceError(error.code, `${url}: ${error.reason}`, { cause: error }));
        }
        return undefined;
      }
    }),
  );
  const [refusal] = refusals;
  if (refusal !== undefined && found.every((other) => other === undefined)) {
    throw refusal;
  }
  const index = found.findIndex((other) => other !== undefined && other !== clusterId);
  if (index >= 0) {
    throw new MillraceError(
      "INCONSISTENT_CLUSTER_ID",
      `the data directory ${dataDirectory} belongs to cluster ${clusterId}, and ${urls[index]} to ${found[index]}. A node joins with an empty directory: give another --data-dir, or remove this one if nothing in it is needed`,
    );
  }
}

async function clusterAt(
  url: string,
  options: Pick<JoinOptions, "runtime" | "secret" | "signal">,
): Promise<string | undefined> {
  const connection = await openAt(url, options);
  connection.close(new MillraceError("CLOSED"));
  return connection.hello.clusterId === "" ? undefined : connection.hello.clusterId;
}

// A node's place in its cluster: which cluster that is, found out before the data directory is
// written; its connections to the other nodes; and the time from then on until its broker runs, in
// which it already takes part in deciding the metadata.

import {
  assertSameCluster,
  BootstrapListener,
  type BrokerListener,
  type BrokerOptions,
  ClusterSecret,
  findCluster,
  findController,
  findNewestLog,
  NodeAddresses,
  NodeClient,
  RemoteNodes,
} from "@millrace/broker";
import { type Controller, METADATA_VERSION_MAX } from "@millrace/controller";
import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import {
  type AbortSignalLike,
  createAbortController,
  randomUuid,
  retry,
  type ServerRuntime,
} from "@millrace/runtime";
import type { LogManager, NewIdentity } from "@millrace/storage";
import type { NodeConfig } from "./node-config.js";

export interface MembershipOptions {
  readonly runtime: ServerRuntime;
  readonly config: NodeConfig;
  readonly listener: BrokerListener;
  /** Ends the wait for a cluster, or for its controller. */
  readonly signal: AbortSignalLike | undefined;
}

export class Membership {
  readonly #options: MembershipOptions;
  readonly #secret: ClusterSecret | undefined;
  /**
   * Ends what waits for other nodes: when the start is called off, later when the node has stopped.
   */
  readonly #ending = createAbortController();
  #nodeUrl: string | undefined;
  #nodes: NodeClient | undefined;
  #others: RemoteNodes | undefined;
  #controller: Controller | undefined;
  #isNew = false;
  #isStarting = true;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(options: MembershipOptions) {
    const { config, listener, runtime, signal } = options;
    const { clusterSecret, join = [], nodeUrl } = config;
    if (clusterSecret === undefined && (join.length > 0 || nodeUrl !== undefined)) {
      throw new MillraceError(
        "INVALID_CONFIG_VALUE",
        "the nodes of a cluster share a secret: add --cluster-secret-file, or set MILLRACE_CLUSTER_SECRET",
      );
    }
    this.#options = options;
    if (signal?.aborted === true) {
      this.#ending.abort(signal.reason);
    }
    signal?.addEventListener("abort", () => this.#callOff(signal.reason), { once: true });
    this.#secret =
      clusterSecret === undefined ? undefined : new ClusterSecret(clusterSecret, runtime);
    this.#nodeUrl = nodeUrl ?? listener.nodeUrl;
  }

  /** Chooses the identity of a new data directory. Without `--join`, it is that of a new cluster. */
  get identify(): (directoryId: string) => Promise<Partial<NewIdentity>> {
    const secret = this.#secret;
    const { join = [], nodeId, preferredNodeId } = this.#options.config;
    return async (directoryId) => ({
      nodeId: nodeId ?? preferredNodeId ?? 0,
      ...(secret !== undefined &&
        join.length > 0 &&
        (await this.#identify(directoryId, { secret, join }))),
    });
  }

  /** The parts of it that a broker needs. */
  get forBroker(): Pick<BrokerOptions, "clusterSecret" | "nodes" | "nodeUrl"> {
    return this.#secret === undefined
      ? {}
      : { clusterSecret: this.#secret, nodes: this.#nodes, nodeUrl: this.#nodeUrl };
  }

  /** How the metadata reach the other nodes; undefined: there are none. */
  get others(): RemoteNodes | undefined {
    return this.#others;
  }

  /**
   * Makes it possible to ask other nodes.
   * @throws MillraceError `INVALID_CONFIG_VALUE` when there must be others, and the secret is
   *   missing
   */
  connect(logs: LogManager): void {
    const { config, listener, runtime } = this.#options;
    const { clusterId, nodeId } = logs;
    const { preferredNodeId = nodeId } = config;
    if (preferredNodeId !== nodeId) {
      runtime.logger.warn(
        { preferredNodeId },
        `this node is broker ${nodeId}, although its preferred id is ${preferredNodeId}; name it as ${nodeId} in commands such as millrace brokers drain`,
      );
    }
    const secret = this.#secret;
    if (secret === undefined) {
      if (!logs.isController) {
        throw this.#secretMissing(logs);
      }
      return;
    }
    const addresses = new NodeAddresses((other) => ({
      url: this.#controller?.urlOf(other),
      brokerEpoch: this.#controller?.brokerEpochOf(other) ?? -1,
    }));
    const nodes = new NodeClient({
      runtime,
      nodeId,
      clusterId,
      secret,
      urlOf: (other) => addresses.urlOf(other),
      onFailedAddress: (other, url) => addresses.failed(other, url),
    });
    const { signal } = this.#ending;
    const onResponse = (node: { clusterId: string; nodeId: number }, url: string): void => {
      if (node.clusterId === clusterId) {
        addresses.learn(node.nodeId, url);
      }
    };
    const options = { runtime, secret, signal, clusterId, onResponse };
    this.#nodes = nodes;
    this.#others = new RemoteNodes({
      nodeId,
      requests: nodes,
      find: (urls) => findController(this.#otherUrls(urls), options),
      findNewestLog: (urls) => findNewestLog(this.#otherUrls(urls), options),
      onAddress: (other, url) => addresses.learn(other, url),
      ownUrl: () => listener.secured(this.#nodeUrl ?? null) ?? undefined,
    });
  }

  /**
   * Resolves when the node may start as a broker with these metadata. Until its broker serves,
   * other nodes are let in.
   * @throws MillraceError when its data belong to another cluster than the nodes that it was told
   *   of, or when it does not know its own address
   */
  async whenReady(logs: LogManager, controller: Controller): Promise<void> {
    const secret = this.#secret;
    this.#controller = controller;
    if (secret === undefined) {
      if (controller.image.brokers.size > 1) {
        throw this.#secretMissing(logs);
      }
      return;
    }
    const { config, listener, runtime } = this.#options;
    const { softwareVersion } = config;
    const lobby = new BootstrapListener({ runtime, secret, softwareVersion });
    lobby.member = {
      clusterId: logs.clusterId,
      nodeId: logs.nodeId,
      controller,
      controllerLink: controller.link,
      brokerWatch: undefined,
      urlOf: (nodeId) => (nodeId === logs.nodeId ? this.#nodeUrl : controller.urlOf(nodeId)),
    };
    listener.openLobby(lobby);
    if (!this.#isNew) {
      const { dataDirectory } = config;
      const { clusterId } = logs;
      const { signal } = this.#ending;
      await assertSameCluster(this.#otherUrls(), {
        runtime,
        secret,
        signal,
        clusterId,
        dataDirectory,
      });
    }
    await this.#catchUp(controller);
    if (this.#nodeUrl === undefined && !controller.image.brokers.get(logs.nodeId)?.nodeUrl) {
      throw new MillraceError(
        "INVALID_CONFIG_VALUE",
        `other nodes must know where this one is, and ${config.host} does not say it: add --node-url ws://HOST:PORT`,
      );
    }
    this.#isStarting = false;
  }

  async close(): Promise<void> {
    await this.#nodes?.close();
    this.#ending.abort(new MillraceError("CLOSED", "this node is stopping"));
  }

  /** A node that serves stops in its own way, and asks others on the way. */
  #callOff(reason: unknown): void {
    if (this.#isStarting) {
      this.#ending.abort(reason);
    }
  }

  #secretMissing({ clusterId, nodeId }: LogManager): MillraceError {
    const { dataDirectory } = this.#options.config;
    return new MillraceError(
      "INVALID_CONFIG_VALUE",
      `the data directory ${dataDirectory} belongs to node ${nodeId} of cluster ${clusterId}, which needs the cluster's secret: add --cluster-secret-file, or set MILLRACE_CLUSTER_SECRET`,
    );
  }

  async #identify(
    directoryId: string,
    { secret, join }: { readonly secret: ClusterSecret; readonly join: readonly string[] },
  ): Promise<Partial<NewIdentity>> {
    const { config, listener, runtime } = this.#options;
    const { softwareVersion } = config;
    const lobby = new BootstrapListener({ runtime, secret, softwareVersion });
    listener.openLobby(lobby);
    const found = await findCluster({
      runtime,
      secret,
      urls: join,
      nodeUrl: config.nodeUrl,
      listenUrl: listener.nodeUrl,
      lobby,
      registration: {
        nodeId: config.nodeId ?? -1,
        ...(config.preferredNodeId !== undefined && { preferredNodeId: config.preferredNodeId }),
        incarnationId: randomUuid(runtime.random),
        directoryId,
        url: config.advertisedUrl ?? null,
        rack: config.rack ?? null,
        hostId: config.hostId ?? null,
        softwareVersion,
        maxMetadataVersion: METADATA_VERSION_MAX,
      },
      signal: this.#ending.signal,
    });
    listener.openLobby(undefined);
    lobby.close();
    this.#isNew = true;
    this.#nodeUrl = found.nodeUrl;
    if (found.isFounder) {
      runtime.logger.info({ nodeUrl: found.nodeUrl }, "this node founds a cluster");
      return {};
    }
    const { clusterId, nodeId } = found;
    if (config.clusterId !== undefined && config.clusterId !== clusterId) {
      throw new MillraceError(
        "INCONSISTENT_CLUSTER_ID",
        `--cluster-id is ${config.clusterId}, and the nodes of --join belong to cluster ${clusterId}`,
      );
    }
    runtime.logger.info({ clusterId, nodeId }, "this node joins the cluster");
    return { clusterId, nodeId, isController: false };
  }

  /** Waits for a controller, however long that takes. */
  async #catchUp(controller: Controller): Promise<void> {
    const { clock, logger } = this.#options.runtime;
    const { signal } = this.#ending;
    const isCalledOff = aborted(signal);
    let toldReason = "";
    const retrying = (error: unknown): void => {
      const reason = reasonOf(error);
      if (reason !== toldReason) {
        toldReason = reason;
        logger.warn({ reason }, "this node waits for a controller");
      }
    };
    const isRetriable = (error: unknown): boolean =>
      !signal.aborted && isMillraceError(error) && error.retriable;
    await retry({ clock, signal, isRetriable, report: { retrying } }, () =>
      Promise.race([controller.whenReady(), isCalledOff]),
    );
  }

  /** Where other nodes are, as far as they are known, and these. */
  #otherUrls(urls: readonly string[] = []): readonly string[] {
    const { join = [] } = this.#options.config;
    const known = this.#controller?.nodeUrls ?? [];
    return [...new Set([...join, ...known, ...urls])].filter((url) => url !== this.#nodeUrl);
  }
}

const aborted = (signal: AbortSignalLike): Promise<never> =>
  new Promise((_resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
  });

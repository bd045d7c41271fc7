// A server on Node.js from settings: what `millrace-server` and `millrace start` run, and what
// tests embed. Takes settings as values; handles no signal and never exits the process.

import { isIP } from "node:net";
import { CERTIFICATE_USER_DEFAULT, isLoopbackHost, parseBrokerConfig } from "@millrace/broker";
import { mismatch, plainConfig } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { Logger, ServerRuntime } from "@millrace/runtime";
import { withStallMonitor } from "@millrace/runtime";
import { asStartUp, createNodeRuntime } from "@millrace/runtime/node";
import { storageConfigDefaults } from "@millrace/storage";
import { loadDashboard } from "./dashboard-files.js";
import { HeapWatch } from "./host/heap-watch.js";
import { storedNodeCount } from "./host/host-directory.js";
import { memoryBudget } from "./host/memory-budget.js";
import {
  AMPLE_BYTES,
  freeMessageBytesFor,
  type MemorySizing,
  sizeForMemory,
} from "./host/memory-sizing.js";
import { openFilesMax } from "./host/open-files.js";
import { syncsAtOnceFor } from "./host/thread-pool.js";
import { rememberOwner } from "./internal/directory-owner.js";
import { hideFromGit } from "./internal/git-ignore.js";
import { isOwnProcess } from "./internal/own-process.js";
import { EventLoopWatch } from "./monitoring/event-loop-watch.js";
import { createPinoLogger } from "./monitoring/pino-logger.js";
import { ProcessReader } from "./monitoring/process-reader.js";
import { type Node, type StartNodeOptions, startNode } from "./node.js";
import type { NodeConfig } from "./node-config.js";
import type { IdentityProvider } from "./security/identity-provider.js";
import { type OwnAuthority, ownAuthority } from "./security/own-authority.js";
import { TlsFiles } from "./security/tls-files.js";
import { type RunningServer, type ServerOptions, serverDefaults } from "./server-types.js";
import { clusterFlags } from "./settings/cluster-flags.js";
import { refuseUnknown } from "./settings/known-options.js";
import { parseListeners } from "./settings/listener-option.js";
import { type ServerSettings, serverOptions } from "./settings/server-options.js";
import { checkSettings } from "./settings/server-settings.js";
import { readSettingFile } from "./settings/setting-files.js";
import { parseTopicsFile, type TopicSpec } from "./settings/topics-file.js";
import { softwareVersion } from "./software-version.js";
import { assertRestoreFinished } from "./unfinished-restore.js";

/**
 * Starts a server and resolves when it serves.
 * @throws MillraceError `INVALID_CONFIG_VALUE`, `INVALID_CONFIG` (settings, topics file);
 *   ListenError (the port); FileError or MillraceError (the data directory). `serverExitCodeOf`
 *   tells them apart.
 */
export async function startServer(given: ServerOptions = {}): Promise<RunningServer> {
  checkOptions(given);
  const { dataDirectory = serverDefaults.dataDirectory } = given;
  const restoreOwner = await rememberOwner(dataDirectory);
  try {
    const server = await startChecked(given);
    await hideFromGit(dataDirectory);
    return { ...server, stop: () => server.stop().finally(restoreOwner) };
  } catch (error) {
    await restoreOwner();
    throw error;
  }
}

async function startChecked(given: ServerOptions): Promise<RunningServer> {
  const authority = await authorityFor(given);
  const options = given.secure === true ? secured(given, authority) : given;
  const {
    dataDirectory = serverDefaults.dataDirectory,
    nodes = 1,
    port = serverDefaults.port,
  } = options;
  const storedNodes = await storedNodeCount(dataDirectory);
  // A forgotten flag must not move any data.
  if (options.nodes === undefined && storedNodes > 1) {
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      `${dataDirectory} holds the data of ${storedNodes} nodes: start with --nodes ${storedNodes}. A lower number, such as --nodes 1, moves the partitions of the other nodes and removes them`,
    );
  }
  const logger = options.logger ?? loggerOf(options);
  const fingerprint = authority?.fingerprint;
  if (nodes === 1 && storedNodes === 1) {
    return await startServerNode(options, { logger, fingerprint });
  }
  // These checks fail before any process starts.
  const { clusterSecret: secret } = await nodeConfig(options);
  const { startHost } = await import("./host/start-host.js");
  return await startHost(
    {
      ...options,
      dataDirectory,
      nodes,
      port,
      ...(secret !== undefined && { clusterSecret: secret }),
    },
    {
      logger,
      storedNodes,
      program: new URL("../dist/main.cjs", import.meta.url),
      startFirst: (first, siblings) => startServerNode(first, { logger, fingerprint, siblings }),
    },
  );
}

export const loggerOf = ({ logFormat, logLevel }: Omit<ServerSettings, "topics">): Logger =>
  createPinoLogger({
    ...(logLevel === undefined ? {} : { level: logLevel }),
    ...(logFormat === undefined ? {} : { format: logFormat }),
  });

interface NodeParts extends Pick<StartNodeOptions, "siblings"> {
  readonly logger: Logger;
  readonly fingerprint?: string | undefined;
}

/** Starts one node in this process. With `nodes` it takes that share of the caches. */
export async function startServerNode(
  options: ServerOptions,
  { fingerprint, logger, siblings }: NodeParts,
): Promise<RunningServer & Pick<Node, "health" | "metrics">> {
  // An embedded node shares its application's network, whose connections count against its open files.
  const freeMessageBytes = isOwnProcess()
    ? freeMessageBytesFor(memoryBudget(options.nodes ?? 1).sizedForBytes)
    : undefined;
  const runtime: ServerRuntime = withStallMonitor(createNodeRuntime({ logger, freeMessageBytes }));
  const configWithoutTls = await nodeConfig(options, logger);
  assertRestoreFinished(configWithoutTls.dataDirectory);
  const tlsFiles = await openTls(options, runtime);
  const config: NodeConfig = {
    ...configWithoutTls,
    tls: tlsFiles && {
      identity: () => tlsFiles.identity,
      allowsPlain: options.allowPlain ?? false,
    },
  };
  warn(config, logger);
  const watch = new EventLoopWatch(runtime.clock, logger);
  const reader = new ProcessReader(config.dataDirectory, () => watch.stalls);
  const heap = isOwnProcess() ? watchHeap(options.nodes ?? 1) : undefined;
  const filesMax = openFilesMax();
  const stopWatching = (): void => {
    heap?.stop();
    watch.stop();
    reader.stop();
    tlsFiles?.stop();
  };
  watch.start();
  try {
    const page = options.withoutDashboard === true ? undefined : await loadDashboard();
    const readProcess = (): ReturnType<ProcessReader["read"]> => ({
      ...reader.read(),
      certificateEndsAtMs: tlsFiles?.endsAtMs,
    });
    const { signal } = options;
    const identityProvider = await openIdentityProvider(options, runtime);
    const node = await asStartUp(() =>
      startNode({
        runtime,
        config,
        signal,
        page,
        readProcess,
        processLimits: { openFilesMax: () => filesMax, heap: () => heap?.read() },
        identityProvider,
        siblings,
      }),
    );
    const dashboardUrl = page && node.url.replace(/^ws/, "http");
    const trust = fingerprint === undefined ? {} : { fingerprint };
    logListening(node, logger, { ...(page && { dashboardUrl }), ...trust });
    void node.failed.then(stopWatching);
    return {
      ...node,
      dashboardUrl,
      fingerprint,
      stop: () => keepingAlive(node.stop()).finally(stopWatching),
    };
  } catch (error) {
    stopWatching();
    throw error;
  }
}

/** The runtime's timers hold no process, which would else exit in the middle of a stop. */
function keepingAlive(work: Promise<void>): Promise<void> {
  const timer = setInterval(() => undefined, 60_000);
  return work.finally(() => clearInterval(timer));
}

/** Plain JavaScript is told, too. */
function checkOptions(options: ServerOptions): void {
  const names = serverOptions.map(({ name }) => name);
  refuseUnknown(options, [...names, "clusterSecret", "logger", "signal"]);
  const { topics, ...settings } = options;
  checkSettings(typeof topics === "string" ? options : settings);
  if (topics !== undefined && typeof topics !== "string" && !Array.isArray(topics)) {
    const text = mismatch("topics", "the path of a topics file, or a list of topics", topics);
    throw new MillraceError("INVALID_CONFIG_VALUE", text);
  }
}

/** Expands `--secure` into the options that it implies. */
function secured(options: ServerOptions, authority: OwnAuthority | undefined): ServerOptions {
  return {
    host: "0.0.0.0",
    ...options,
    ...(authority && { tlsCert: authority.paths.certificate, tlsKey: authority.paths.key }),
    requireLogin: true,
  };
}

function authorityFor(options: ServerOptions): Promise<OwnAuthority> | undefined {
  const { advertise, dataDirectory, host, nodeUrl, secure, tlsCert, tlsKey } = options;
  if (secure !== true || tlsCert !== undefined || tlsKey !== undefined) {
    return undefined;
  }
  const named = [
    advertise,
    nodeUrl,
    ...parseListeners(options.listeners).map(({ url }) => url),
  ].flatMap((url) => (url === undefined ? [] : new URL(url).hostname));
  const hosts = [...named, ...(host === undefined || host === "::" ? [] : [host])];
  return ownAuthority({
    dataDirectory: dataDirectory ?? serverDefaults.dataDirectory,
    hosts: hosts
      .map((name) => name.replace(/^\[(.*)\]$/, "$1"))
      .filter((name) => name !== "0.0.0.0"),
    nowMs: Date.now(),
  });
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
function openTls(
  { allowPlain, join = [], nodeUrl, tlsCert, tlsClientCa, tlsClientCrl, tlsKey }: ServerOptions,
  { clock, logger, stalls }: ServerRuntime,
): Promise<TlsFiles> | undefined {
  if (tlsCert === undefined && tlsKey === undefined) {
    if (tlsClientCa !== undefined) {
      throw new MillraceError(
        "INVALID_CONFIG_VALUE",
        "--tls-client-ca: clients show certificates over TLS alone: add --secure, or --tls-cert and --tls-key",
      );
    }
    return undefined;
  }
  if (tlsCert === undefined || tlsKey === undefined) {
    const missing = tlsCert === undefined ? "--tls-cert" : "--tls-key";
    throw new MillraceError("INVALID_CONFIG_VALUE", `TLS takes both files: add ${missing}`);
  }
  const plain = [...join, nodeUrl ?? ""].find((url) => /(^|,\s*)ws:/i.test(url));
  if (plain !== undefined && allowPlain !== true) {
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      `${plain}: nodes with a certificate talk to each other over TLS; write wss:// instead of ws://, or add --allow-plain until all of them have one`,
    );
  }
  return TlsFiles.open({
    paths: {
      certificate: tlsCert,
      key: tlsKey,
      clientCa: tlsClientCa,
      clientCrl: tlsClientCrl,
    },
    clock,
    logger,
    stalls,
  });
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
async function openIdentityProvider(
  options: ServerOptions,
  { clock, logger }: ServerRuntime,
): Promise<IdentityProvider | undefined> {
  const { oidcAudience: audience, oidcIssuer: issuer } = options;
  const { oidcAudienceClaim: audienceClaim, oidcClaim: claim, oidcKeys: keys } = options;
  if ([issuer, audience, audienceClaim, keys].every((value) => value === undefined)) {
    return undefined;
  }
  if (issuer === undefined || audience === undefined) {
    const missing = issuer === undefined ? "--oidc-issuer" : "--oidc-audience";
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      `an identity provider's tokens are for one of many services: add ${missing}`,
    );
  }
  // Loaded by those who need it.
  const { IdentityProvider: Provider } = await import("./security/identity-provider.js");
  const provider = new Provider({ issuer, audience, audienceClaim, claim, keys, clock, logger });
  void provider.warmUp();
  return provider;
}

/** Settings with defaults filled in and checked against each other. */
async function nodeConfig(options: ServerOptions, logger?: Logger): Promise<NodeConfig> {
  const host = options.host ?? serverDefaults.host;
  const problem = exposureProblem(options);
  if (!isLoopback(host) && problem !== undefined && options.allowInsecureListen !== true) {
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      `--host ${host} lets other machines in, and ${problem}; or add --allow-insecure-listen if the network around is trusted`,
    );
  }
  const given = plainConfig(options.config ?? {});
  const sizing = memorySizing(given, options.nodes ?? 1, logger);
  return {
    host,
    port: options.port ?? serverDefaults.port,
    dataDirectory: options.dataDirectory ?? serverDefaults.dataDirectory,
    nodeId: options.nodeId,
    preferredNodeId: options.preferredNodeId,
    clusterId: options.clusterId,
    advertisedUrl: options.advertise?.replace(/\/$/, ""),
    listeners: parseListeners(options.listeners),
    join: options.join?.flatMap((text) => text.split(",")).map(plainUrl),
    nodeUrl: options.nodeUrl === undefined ? undefined : plainUrl(options.nodeUrl),
    clusterSecret: await clusterSecret(options),
    rack: options.rack,
    hostId: options.hostId,
    storage: {
      syncsAtOnceMax: syncsAtOnceFor(process.env["UV_THREADPOOL_SIZE"]),
      tailCacheBytes: Math.ceil(storageConfigDefaults.tailCacheBytes / (options.nodes ?? 1)),
      ...sizing?.storage,
    },
    allowedOrigins: options.allowedOrigins ?? [],
    clampReplication: options.clampReplication ?? false,
    servesKafka: options.noKafka !== true,
    servesHttpApi: options.noHttpApi !== true,
    requiresLogin: options.requireLogin === true || options.requireTlsClient === true,
    certificates: certificateLogins(options),
    createsFirstUser: options.secure ?? false,
    renewsFirstUser: options.newAdminPassword ?? false,
    clusterFlags: clusterFlags(options),
    broker: parseBrokerConfig({ ...given, ...sizing?.config }),
    topics: await topicSpecs(options.topics, logger),
    softwareVersion: softwareVersion(),
  };
}

function watchHeap(nodes: number): HeapWatch {
  const budget = memoryBudget(nodes);
  if (budget.sizedForBytes < AMPLE_BYTES) {
    // The heap grows in smaller steps than the program's entry point has set.
    process.getBuiltinModule("node:v8").setFlagsFromString("--heap-growing-percent=30");
  }
  return new HeapWatch(budget);
}

/** The nodes of one server share its memory limit. */
function memorySizing(
  config: Readonly<Record<string, string>>,
  nodes: number,
  logger: Logger | undefined,
): MemorySizing | undefined {
  const sizing = sizeForMemory(memoryBudget(nodes).sizedForBytes, config);
  if (sizing !== undefined) {
    logger?.info(
      { limitBytes: sizing.limitBytes, ...sizing.config, ...sizing.storage },
      "buffers, caches and the heap's growth are reduced to fit the memory limit",
    );
  }
  return sizing;
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
function certificateLogins(options: ServerOptions): NodeConfig["certificates"] {
  const { requireTlsClient, tlsClientCa, tlsClientCrl, tlsClientUser } = options;
  if (tlsClientCa !== undefined) {
    return {
      user: tlsClientUser ?? CERTIFICATE_USER_DEFAULT,
      isRequired: requireTlsClient ?? false,
    };
  }
  if (requireTlsClient === true || (tlsClientCrl ?? tlsClientUser) !== undefined) {
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      "--tls-client-ca is missing: it names the certificate authorities of client certificates",
    );
  }
  return undefined;
}

/** Why other machines should not be let in so; undefined: they may. */
function exposureProblem(options: ServerOptions): string | undefined {
  if (options.requireLogin !== true && options.requireTlsClient !== true) {
    return "anybody could read, write and delete: add --secure";
  }
  const isOpen = options.tlsCert === undefined || options.allowPlain === true;
  return isOpen
    ? "passwords and records would travel unencrypted: add --secure, without --allow-plain"
    : undefined;
}

/** One way to write an address, so that two can be compared. */
const plainUrl = (text: string): string => text.trim().replace(/\/$/, "");

/** A file that was named wins over the variable. */
async function clusterSecret(options: ServerOptions): Promise<string | undefined> {
  const { clusterSecretFile: path } = options;
  return path === undefined
    ? options.clusterSecret?.trim()
    : (await readSettingFile("--cluster-secret-file", path)).trim();
}

function isLoopback(host: string): boolean {
  return isLoopbackHost(host.toLowerCase()) && (isIP(host) !== 0 || /^[a-z\d[\]:.]+$/i.test(host));
}

async function topicSpecs(
  topics: ServerOptions["topics"],
  logger: Logger | undefined,
): Promise<readonly TopicSpec[]> {
  if (topics === undefined) {
    return [];
  }
  if (typeof topics !== "string") {
    return topics.map((topic) => ({
      ...topic,
      config: plainConfig(topic.config ?? {}, `topic ${topic.name}: `),
    }));
  }
  return parseTopicsFile(await readSettingFile("topics file", topics), (warning) =>
    logger?.warn({}, warning),
  );
}

function warn(config: NodeConfig, logger: Logger): void {
  if (!isLoopback(config.host) && config.requiresLogin !== true) {
    logger.warn(
      { host: config.host },
      "listening beyond this machine without --require-login: everybody who reaches the port can read, write and delete",
    );
  }
  if (process.platform === "win32") {
    logger.warn({}, "brokers on Windows are for development and tests; use Linux in production");
  }
}

function logListening(node: Node, logger: Logger, more: Readonly<Record<string, unknown>>): void {
  const { url, clusterId, nodeId, dataDirectory } = node;
  logger.info({ url, clusterId, nodeId, dataDirectory, ...more }, "listening");
}

// `millrace doctor`: from the URL up to a record there and back, step by step, until one fails;
// then what to do.

import type { BrokerDescription, ClusterDescription } from "@millrace/client-admin";
import { ClusterClient, DialAddresses, parseBootstrap } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { clientAccess } from "../../client-access.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext, CommandDefaults } from "../../context.js";
import { type ExitCode, exitCodes } from "../../exit-codes.js";
import { parseDurationMs } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatMs } from "../../terminal/numbers.js";
import { escapeControls } from "../../terminal/text.js";
import { type Check, Examination, Unhealthy } from "./check.js";
import { askHealth } from "./health-request.js";
import { clockWarning, describeHealth, describeUpkeep, judgeAnswer } from "./http-diagnosis.js";
import {
  type Address,
  checkTls,
  connectTcp,
  parseAddresses,
  resolveHost,
} from "./network-steps.js";
import { printCheck } from "./print-check.js";
import { checkUpgrade, compareVersions, describeThrough, sayHello } from "./protocol-steps.js";
import { checkTopic, roundTrip } from "./topic-steps.js";

interface DoctorOptions extends ClientOptions {
  readonly topic?: string;
  readonly origin?: string;
  readonly timeout: number;
}

/** The steps below the protocol, for one address. */
async function examineNetwork(
  examination: Examination,
  address: Address,
  options: DoctorOptions,
): Promise<void> {
  const { timeout } = options;
  await examination.step("dns", async () => {
    const found = await resolveHost(address);
    const isName = found[0] !== address.host;
    return {
      found,
      message: isName
        ? `${address.host} is ${found.join(", ")}`
        : `${address.host} needs no lookup`,
    };
  });
  await examination.step("tcp", async () => {
    await connectTcp(address, timeout);
    return { found: true, message: `port ${address.port} is open` };
  });
  if (address.isSecure) {
    await examination.step("tls", async () => ({
      found: true,
      message: await checkTls(address, timeout),
    }));
  }
  const health = await examination.step("http", async () => {
    const found = judgeAnswer(await askHealth(address, timeout));
    const message = `a Millrace broker responds: version ${found.version}, node ${found.nodeId}, ${found.status}`;
    const warning = describeHealth(found);
    return { found, message, ...(warning === undefined ? {} : { warning }) };
  });
  const upkeep = health?.upkeep;
  if (upkeep !== undefined) {
    examination.add({ step: "upkeep", verdict: "ok", message: describeUpkeep(upkeep) });
  }
  if (health !== undefined) {
    await examination.step("clock", async () => ({ found: true, ...clockWarning(health) }));
  }
}

async function examineProtocol(
  examination: Examination,
  address: Address,
  options: DoctorOptions,
): Promise<void> {
  const { origin, timeout: timeoutMs } = options;
  await examination.step("websocket", async () => ({
    found: true,
    message: await checkUpgrade(address, { origin, timeoutMs }),
  }));
  await examination.step("hello", async () => {
    const hello = await sayHello(address, timeoutMs);
    return { found: hello, ...compareVersions(hello) };
  });
}

/** Clients need one of the addresses. Beside a working one, another's failure is a warning. */
async function examineAddresses(
  examination: Examination,
  addresses: readonly Address[],
  options: DoctorOptions,
): Promise<void> {
  const examine = async (address: Address, own: Examination): Promise<Examination> => {
    await examineNetwork(own, address, options);
    await examineProtocol(own, address, options);
    return own;
  };
  const [only] = addresses;
  if (only !== undefined && addresses.length === 1) {
    await examine(only, examination);
    return;
  }
  const results = await Promise.all(
    addresses.map((address) => examine(address, new Examination(() => undefined))),
  );
  const isOneWorking = results.some(({ hasFailed }) => !hasFailed);
  for (const check of results.flatMap(({ checks }) => checks)) {
    const isTolerated = isOneWorking && check.verdict === "failed";
    examination.add(isTolerated ? { ...check, verdict: "warning" } : check);
  }
}

/** Whether clients can talk to the broker at its address. @throws Unhealthy */
async function examineBehind(
  address: Address,
  {
    broker,
    cluster,
    timeoutMs,
  }: {
    readonly broker: ClusterDescription["brokers"][number];
    readonly cluster: ClusterDescription;
    readonly timeoutMs: number;
  },
): Promise<void> {
  if (address.isSecure) {
    await checkTls(address, timeoutMs);
  }
  const { clusterId, nodeId } = await sayHello(address, timeoutMs);
  if (clusterId !== cluster.clusterId || nodeId !== broker.nodeId) {
    throw new Unhealthy(`node ${nodeId} of cluster ${clusterId} responds there`, "");
  }
}

/** The advice for a broker that cannot be reached at the address that it advertises. */
function adviceOnAddress({ fault, nodeId, state }: BrokerDescription): string {
  if (state !== "fenced") {
    return `Clients are sent to the URL that node ${nodeId} advertises: start it with --advertise URL, with one that is valid here.`;
  }
  const cause = fault === undefined ? "is down: start it again" : "has a fault";
  return `Node ${nodeId} ${cause}. \`millrace cluster health\` says what that costs.`;
}

/**
 * Where clients are sent to after the first response: the usual trap behind containers and proxies.
 */
async function examineAdvertised(
  examination: Examination,
  cluster: ClusterDescription,
  options: Pick<DoctorOptions, "bootstrap" | "timeout"> & {
    readonly trust: CommandDefaults["tls"];
  },
): Promise<void> {
  const { bootstrap, timeout: timeoutMs, trust } = options;
  const addresses = new DialAddresses(parseBootstrap(bootstrap));
  for (const broker of cluster.brokers) {
    await examination.step("advertised", async () => {
      const advice = adviceOnAddress(broker);
      let { url } = broker;
      try {
        // `parseAddresses` explains an address that cannot be used.
        parseAddresses(url, trust);
        url = dialedUrl(addresses, url);
        const [address] = parseAddresses(url, trust);
        if (address !== undefined) {
          await resolveHost(address);
          await connectTcp(address, timeoutMs);
          await examineBehind(address, { broker, cluster, timeoutMs });
        }
      } catch (error) {
        if (error instanceof Unhealthy && broker.state === "fenced") {
          // The cluster sends no client there.
          return { found: false, message: `${url}: ${error.message}`, warning: advice };
        }
        if (error instanceof Unhealthy) {
          throw new Unhealthy(`${url}: ${error.message}`, advice, { cause: error });
        }
        throw error;
      }
      return { found: true, message: `node ${broker.nodeId} is at ${url}, reachable from here` };
    });
  }
}

function dialedUrl(addresses: DialAddresses, advertised: string): string {
  try {
    return addresses.urlFor(advertised);
  } catch (cause) {
    throw new Unhealthy(reasonOf(cause), "Advertise an address with TLS.", { cause });
  }
}

async function examineTopic(
  examination: Examination,
  client: ClusterClient,
  options: { readonly topic: string; readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<void> {
  const model = await examination.step("topic", async () => {
    const found = await checkTopic(client, options.topic, options);
    const partitions = counted(found.partitions.length, "partition");
    return { found, message: `${options.topic} has ${partitions}, and all take records` };
  });
  if (model !== undefined) {
    await examination.step("roundtrip", async () => {
      const found = await roundTrip(client, model, options);
      const durable = found.fsynced ? "synced" : "written, not synced";
      const message = `a record in a topic like it, deleted since, was acknowledged (${durable}) after ${formatMs(found.acknowledgedMs)} and came back after ${formatMs(found.receivedMs)}`;
      return { found, message };
    });
  }
}

async function examineCluster(
  context: CommandContext,
  examination: Examination,
  options: DoctorOptions,
): Promise<void> {
  const { signal } = context;
  const { timeout: timeoutMs, topic } = options;
  const client = new ClusterClient({
    ...clientAccess(context),
    bootstrap: options.bootstrap,
    clientId: "millrace-doctor",
    connectTimeoutMs: timeoutMs,
  });
  try {
    const cluster = await examination.step("metadata", async () => {
      const found = await describeThrough(client, signal);
      const { brokers, controllerId, partitionCount, topicCount } = found;
      const message = [
        counted(brokers.length, "broker"),
        counted(topicCount, "topic"),
        counted(partitionCount, "partition"),
      ].join(", ");
      const warning = "There is no controller now: topics cannot be changed until one is elected.";
      return { found, message, ...(controllerId < 0 ? { warning } : {}) };
    });
    if (cluster !== undefined) {
      await examineAdvertised(examination, cluster, { ...options, trust: context.defaults.tls });
    }
    if (topic !== undefined) {
      await examineTopic(examination, client, { topic, signal, timeoutMs });
    }
  } finally {
    await client.close();
  }
}

async function doctor(context: CommandContext, options: DoctorOptions): Promise<void> {
  const { terminal } = context;
  if (!options.json) {
    terminal.out(`${terminal.colors.bold(escapeControls(options.bootstrap))}`);
  }
  const onCheck = (check: Check): void => {
    if (!options.json) {
      printCheck(context, check);
    }
  };
  const examination = new Examination(onCheck);
  const addresses = await examination.step("url", async () => {
    const found = parseAddresses(options.bootstrap, context.defaults.tls);
    const texts = found.map(({ host, port }) => `host ${host}, port ${port}`);
    return { found, message: texts.join("; ") };
  });
  await examineAddresses(examination, addresses ?? [], options);
  if (!examination.hasFailed) {
    await examineCluster(context, examination, options);
  }
  context.signal.throwIfAborted();
  finish(context, examination, options);
}

function exitCodeOf(failedStep: string): ExitCode {
  if (failedStep === "url") {
    return exitCodes.USAGE;
  }
  return ["topic", "roundtrip"].includes(failedStep) ? exitCodes.FAILURE : exitCodes.UNREACHABLE;
}

function finish(context: CommandContext, examination: Examination, options: DoctorOptions): void {
  const { terminal } = context;
  const { colors } = terminal;
  const { checks, hasFailed } = examination;
  const warnings = checks.filter(({ verdict }) => verdict === "warning").length;
  if (options.json) {
    terminal.out(jsonText({ bootstrap: options.bootstrap, ok: !hasFailed, checks }));
  } else if (hasFailed) {
    terminal.out(`\n${colors.red("No:")} clients cannot work with this broker from here.`);
  } else {
    const but = warnings === 0 ? "" : `, with ${counted(warnings, "warning")}`;
    terminal.out(`\n${colors.green("Yes:")} clients can work with this broker from here${but}.`);
  }
  const failed = checks.find(({ verdict }) => verdict === "failed");
  context.exitCode = hasFailed ? exitCodeOf(failed?.step ?? "") : exitCodes.OK;
}

export const doctorCommand: Definition = (command) =>
  command
    .option("-t, --topic <name>", "check this topic, too, and send a record through one like it")
    .option("--origin <url>", "ask as a web page of this origin would: https://app.example.com")
    .option("--timeout <duration>", "for each step", parseDurationMs, 3_000)
    .clientOptions()
    .examples([
      "millrace doctor",
      "millrace doctor --bootstrap ws://broker.example:9092 --topic orders",
      "millrace doctor --origin https://app.example.com --json",
    ])
    .runs(doctor);

// npm run verify -- kubernetes
//
// Rehearses docs/operate/kubernetes.md on the pods of the rendered chart, with TLS and logins, under
// load. Each pod is a process in a network namespace. It needs Helm, but no Kubernetes.
//
// Every step must deliver all records, fail no send, and leave pod N as broker N. The rolling update
// must also start no job twice, and keep each pause short. Otherwise the exit code is 1.
// With --faulty, the machine of pod 1 dies before each operation, and is replaced during it.

import { randomBytes, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "node:tls";
import { silentLogger } from "@millrace/runtime";
import { createCertificate } from "@millrace/runtime/node";
import { Millrace, type MillraceOptions } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { runIsolated } from "../rig/namespaces.js";
import { type Manifest, renderChart } from "./chart.js";
import { Load } from "./load.js";
import { SERVICE_HOST, StatefulSet } from "./stateful-set.js";

/** The time of one slow `kubectl exec`. */
const KUBECTL_EXEC_MS = 2_000;
const FIRST_PODS = [0, 1, 2];
const FAULTY_POD = 1;
/** How long an operation runs beside the dead machine. */
const FAULT_MS = 30_000;
/** The manual promises that everything works again this soon after a fault. */
const FAILOVER_MS = 10_000;
const validity = { days: 30, nowMs: Date.now() };
const authority = createCertificate({ name: "authority", ...validity });

const secureChart = (...values: string[]): Manifest =>
  renderChart(["secure.enabled=true", "secure.issuer.name=authority", ...values]);

interface Scene {
  readonly set: StatefulSet;
  readonly client: MillraceOptions;
  /** Runs the command line in the first pod, as the user admin. */
  readonly millrace: (command: string) => Promise<string>;
}

/** Does cert-manager's work. Returns the certificate's fingerprint. */
function issueCertificate({ tlsFolder }: StatefulSet): string {
  const hosts = secureChart().certificateNames;
  const issued = createCertificate({ name: "millrace", hosts, issuer: authority, ...validity });
  writeFileSync(join(tlsFolder, "ca.crt"), authority.certificate);
  writeFileSync(join(tlsFolder, "tls.crt"), issued.certificate);
  writeFileSync(join(tlsFolder, "tls.key"), issued.key);
  return new X509Certificate(issued.certificate).fingerprint256;
}

async function fingerprintAt(host: string): Promise<string> {
  const socket = connect({ host, port: 9092, servername: SERVICE_HOST, ca: authority.certificate });
  await once(socket, "secureConnect");
  const { fingerprint256 } = socket.getPeerCertificate();
  socket.destroy();
  return fingerprint256;
}

/** Returns how long a new client needs for its first answer through the service. */
async function firstAnswerMs({ client: options }: Scene): Promise<number> {
  const startMs = performance.now();
  const client = new Millrace({ ...options, logger: silentLogger });
  await client.admin().listTopics();
  const elapsedMs = performance.now() - startMs;
  await client.close();
  return elapsedMs;
}

async function loseMachine({ set }: Scene): Promise<void> {
  set.pods.get(FAULTY_POD)?.loseMachine();
  await sleep(FAILOVER_MS);
}

/** Runs an operation. With --faulty, it must stop no broker until the dead pod has been replaced. */
async function operate(scene: Scene, operation: () => Promise<void>): Promise<void> {
  if (!values.faulty) {
    return await operation();
  }
  await loseMachine(scene);
  const sound = [...scene.set.pods.values()].filter((pod) => pod.isRunning);
  const repair = async (): Promise<void> => {
    await sleep(FAULT_MS);
    if (!sound.every((pod) => pod.isRunning)) {
      throw new Error(`a second broker was stopped while pod ${FAULTY_POD} was down`);
    }
    // The service leads one of these to the dead machine.
    const waits = await Promise.all([...scene.set.pods].map(() => firstAnswerMs(scene)));
    console.log(`      new clients waited up to ${(Math.max(...waits) / 1_000).toFixed(1)} s`);
    if (Math.max(...waits) > FAILOVER_MS) {
      throw new Error("a new client has waited too long for the dead machine");
    }
    await scene.set.replace([FAULTY_POD]);
  };
  await Promise.all([operation(), repair()]);
}

async function renewCertificate(set: StatefulSet): Promise<void> {
  const fingerprint = issueCertificate(set);
  for (const { address } of [...set.pods.values()].filter((pod) => pod.isRunning)) {
    const isRenewed = async (): Promise<boolean> => (await fingerprintAt(address)) === fingerprint;
    await set.until(`${address} shows the new certificate`, isRenewed);
  }
}

const steps: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  "rolling-update": (scene) => operate(scene, () => scene.set.rollingUpdate()),
  certificate: (scene) => operate(scene, () => renewCertificate(scene.set)),
  "lost-volume": (scene) => operate(scene, () => scene.set.replace([0], { losesVolume: true })),
  scale: async (scene) => {
    const { millrace, set } = scene;
    await operate(scene, () => set.apply(secureChart("replicas=5")));
    await checkNodeIds(scene);
    await millrace("partitions reassign orders --partition 0 --to 2,3,4");
    await millrace("partitions reassign orders --partition 0 --unpin");
    await millrace("brokers drain 4 --wait");
    await millrace("brokers drain 3 --wait");
    await operate(scene, () => set.apply(secureChart("replicas=3", "drainedPods={3,4}")));
    await millrace("brokers remove 4");
    await millrace("brokers remove 3");
  },
  secret: async (scene) => {
    const { set } = scene;
    if (values.faulty) {
      await loseMachine(scene);
    }
    set.secret = randomBytes(32).toString("hex");
    // The manual's loop signals one pod after the other, so a new pod can meet an old one.
    await Promise.all(
      FIRST_PODS.map(async (ordinal) => {
        await sleep(ordinal * KUBECTL_EXEC_MS);
        await set.replace([ordinal], { skipsHook: true });
      }),
    );
  },
};

const values = commandOptions("kubernetes", "Operates the chart's pods under load.", {
  only: { kind: "list", of: Object.keys(steps), help: "some steps alone, after the first start" },
  faulty: { kind: "flag", help: "begins each operation with one pod's machine dead" },
  "dns-cache": { kind: "whole", default: 30, help: "seconds for which the DNS keeps an answer" },
  "max-pause": {
    kind: "amount",
    default: 3,
    help: "seconds that a rolling update may delay a record",
  },
});

async function checkNodeIds({ millrace, set }: Scene): Promise<void> {
  const { brokers } = JSON.parse(await millrace("cluster describe --json")) as {
    brokers: { nodeId: number; nodeUrl: string }[];
  };
  const isRight = brokers.every(({ nodeId, nodeUrl }) => nodeUrl.includes(`//millrace-${nodeId}.`));
  if (!isRight || brokers.length !== set.pods.size) {
    throw new Error(`the brokers do not match the pods: ${JSON.stringify(brokers)}`);
  }
}

/** One of the first pods has written it. */
async function adminPassword(set: StatefulSet): Promise<string> {
  const files = FIRST_PODS.map((ordinal) => join(set.volumeOf(ordinal), "admin.password"));
  const read = (): string =>
    files.map((file) => (existsSync(file) ? readFileSync(file, "utf8").trim() : "")).join("");
  await set.until("a pod has the first user's password", () => read() !== "");
  return read();
}

/** Prints a step's figures, and tells whether it has passed. */
async function judge(name: string, scene: Scene, load: Load): Promise<boolean> {
  await sleep(2_000);
  const endMs = performance.now();
  await scene.set.until("all records are delivered", () => load.hasDelivered(endMs));
  const { failures, jobsStartedTwice, longestPauseMs, sent } = load.takeTally();
  await checkNodeIds(scene);
  const isSmooth = values.faulty
    ? longestPauseMs <= FAILOVER_MS
    : jobsStartedTwice === 0 && longestPauseMs <= values["max-pause"] * 1_000;
  const hasPassed = failures.length === 0 && (isSmooth || name !== "rolling-update");
  console.log(
    `${hasPassed ? "ok  " : "FAIL"}  ${name}: ${sent} records, ${failures.length} failures, ${jobsStartedTwice} jobs started twice, longest pause ${(longestPauseMs / 1_000).toFixed(1)} s`,
    ...new Set(failures),
  );
  return hasPassed;
}

async function main(directory: string): Promise<number> {
  const manifest = secureChart();
  const set = await StatefulSet.create(directory, manifest, values["dns-cache"] * 1_000);
  issueCertificate(set);
  const started = set.apply(manifest);
  const password = await adminPassword(set);
  const login = { MILLRACE_USER: "admin", MILLRACE_PASSWORD: password };
  const scene: Scene = {
    set,
    client: {
      bootstrap: `wss://${SERVICE_HOST}:9092`,
      tls: { ca: authority.certificate },
      auth: { username: "admin", password },
    },
    millrace: async (command) => (await set.pods.get(0)?.exec(command.split(" "), login)) ?? "",
  };
  await firstAnswerMs(scene);
  const readyPods = [...set.pods.values()].filter((pod) => pod.isReady).length;
  console.log(`      the service answered with ${readyPods} ready pods`);
  await started;
  const load = await Load.start(scene.client);
  const verdicts = [await judge("first start", scene, load)];
  for (const name of values.only ?? Object.keys(steps)) {
    await steps[name]?.(scene);
    verdicts.push(await judge(name, scene, load));
  }
  return verdicts.includes(false) ? 1 : 0;
}

await runIsolated("kubernetes", main);

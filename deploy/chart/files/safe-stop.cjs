// The pods' preStop hook. It keeps this broker running until the other pods are ready, because a
// rolling update deletes a pod without a look at those with lower numbers. It uses only the public
// probes, so it needs no login and works with the image of an earlier release.
const { lookup } = require("node:dns/promises");
const { appendFile } = require("node:fs/promises");
const { networkInterfaces } = require("node:os");
const { setTimeout: sleep } = require("node:timers/promises");

/** A broker that stays unready for longer than an election is of no use to the others. */
const UNREADY_MS_MAX = 15_000;
/** Lets pods that were deleted together all find each other ready, before the first one stops. */
const SETTLE_MS = 3_000;

const [service, waitSeconds, logFile] = process.argv.slice(-3);
const { MILLRACE_JOIN: joinUrls, MILLRACE_NODE_URL: ownUrl } = process.env;
const own = new URL(ownUrl);
const { get } = require(own.protocol === "wss:" ? "node:https" : "node:http");

/** Kubernetes discards a hook's output, so this also writes to the broker's. @param {string} message */
async function warn(message) {
  console.error(message);
  const line = JSON.stringify({ time: new Date(), level: "warn", message });
  await appendFile(logFile, `${line}\n`).catch(console.error);
}

/** Like a kubelet, it verifies no certificate. @type {(host: string, path: string) => Promise<boolean>} */
const passes = (host, path) =>
  new Promise((resolve) => {
    const signal = AbortSignal.timeout(5_000);
    const request = { host, port: own.port, path, signal, agent: false, rejectUnauthorized: false };
    const onResponse = (response) => resolve(response.resume().statusCode === 200);
    get(request, onResponse).on("error", () => resolve(false));
  });

/** @returns {Promise<string[]>} the names and addresses of the other pods that are not ready */
async function unreadyPods() {
  let listed;
  try {
    listed = await lookup(service, { all: true });
  } catch (error) {
    // Without its service, the cluster is being uninstalled.
    return error.code === "ENOTFOUND" ? [] : [`${service} (${error.code})`];
  }
  // The service does not list a pod that waits for a machine.
  const first = joinUrls.split(",").map((url) => new URL(url).hostname);
  const local = Object.values(networkInterfaces()).flat();
  const others = [...first, ...listed.map(({ address }) => address)].filter(
    (host) => host !== own.hostname && !local.some(({ address }) => address === host),
  );
  const results = await Promise.all(others.map((host) => passes(host, "/caughtupz")));
  return others.filter((_, index) => !results[index]);
}

/** @returns {Promise<number>} the exit code; after 1, Kubernetes records an event and stops the pod */
async function waitUntilSafe() {
  let readyAtMs = 0;
  let reported = "";
  for (;;) {
    const unready = (await unreadyPods()).sort().join(", ");
    if (unready === "") {
      return sleep(SETTLE_MS, 0);
    }
    if (await passes("localhost", "/readyz")) {
      readyAtMs = performance.now();
    } else if (performance.now() - readyAtMs > UNREADY_MS_MAX) {
      return 0;
    }
    if (performance.now() > Number(waitSeconds) * 1_000) {
      await warn(`this pod stops after ${waitSeconds} s, although these are not ready: ${unready}`);
      return 1;
    }
    if (unready !== reported) {
      reported = unready;
      await warn(`this pod was deleted, but keeps running until these are ready: ${unready}`);
    }
    await sleep(1_000);
  }
}

void waitUntilSafe().then((code) => process.exit(code));

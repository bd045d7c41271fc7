// Runs the preStop hook of the rendered manifest in pod 2, on a made-up network and in virtual time.

import { readFileSync } from "node:fs";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { environmentOf, inProject, parseManifest } from "./chart.js";

const manifest = parseManifest(readFileSync(inProject("deploy/kubernetes.yaml"), "utf8"));
const [container] = manifest.statefulSet.template.spec.containers;
const POD_0 = "millrace-0.millrace-nodes";

/** @param readyFrom the second from which a host passes its probes; 0 for the others */
async function runHook(readyFrom: Record<string, number>, dnsError?: string) {
  let nowMs = 0;
  const log: string[] = [];
  const modules = {
    lookup: () =>
      dnsError === undefined
        ? Promise.resolve([{ address: "own address" }, { address: "address of pod 4" }])
        : Promise.reject(Object.assign(new Error(dnsError), { code: dnsError })),
    appendFile: async (_: string, line: string) => log.push(JSON.parse(line).message),
    networkInterfaces: () => ({ eth0: [{ address: "own address" }] }),
    setTimeout: (ms: number, value: unknown) => {
      nowMs += ms;
      return Promise.resolve(value);
    },
    get: ({ host }: { host: string }, respond: (response: object) => void) => {
      respond({
        resume: () => ({ statusCode: nowMs / 1_000 >= (readyFrom[host] ?? 0) ? 200 : 503 }),
      });
      return { on: () => {} };
    },
  };
  const [, , source, ...argv] = container.lifecycle.preStop.exec.command;
  const code = await new Promise((exit) =>
    runInNewContext(source, {
      require: () => modules,
      process: { argv, exit, env: environmentOf(container, { ordinal: 2, secret: "" }) },
      performance: { now: () => nowMs },
      console: { error: () => {} },
      AbortSignal: { timeout: () => {} },
      URL,
    }),
  );
  return { code, seconds: nowMs / 1_000, log };
}

const NEVER = Number.POSITIVE_INFINITY;

test.each([
  ["all pods are ready", {}, 3],
  ["a pod without an address returns", { [POD_0]: 100 }, 103],
  ["a pod beyond the first three returns", { "address of pod 4": 100 }, 103],
  ["only it is faulty", { localhost: NEVER, "own address": NEVER }, 3],
  ["it is faulty too", { localhost: NEVER, [POD_0]: NEVER }, 16],
  ["it is unready only during an election", { localhost: 8, [POD_0]: 100 }, 103],
])("when %s, the pod stops in time", async (_, readyFrom, seconds) => {
  expect(await runHook(readyFrom)).toMatchObject({ code: 0, seconds });
});

test("the hook names the pod that it waits for, and fails after an hour", async () => {
  const line = expect.stringContaining(POD_0);
  expect(await runHook({ [POD_0]: NEVER })).toEqual({ code: 1, seconds: 3601, log: [line, line] });
});

test("a deleted service ends the wait, and a failing DNS does not", async () => {
  expect(await runHook({ [POD_0]: NEVER }, "ENOTFOUND")).toMatchObject({ code: 0, seconds: 3 });
  expect(await runHook({}, "EAI_AGAIN")).toMatchObject({ code: 1 });
});

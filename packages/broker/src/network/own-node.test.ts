import { MillraceError } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { expect, it } from "vitest";
import { noNodes } from "../nodes/node-requests.js";
import { AllNodes } from "./own-node.js";

const SELF = 1;
const options = { channel: "control" } as const;

/** The requests of a node that requires logins, and whose one operation is for nodes only. */
function nodeWith(handle: (...args: never[]) => unknown) {
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (_: object, message: string) => errors.push(message) };
  const broker = {
    runtime: { clock: { monotonicMs: () => 0 }, logger },
    logins: { isRequired: true },
    quotas: { of: () => undefined },
    callers: { access: () => ({}) },
  };
  const operation = { authorize: { callers: "nodes" }, audit: "none", quota: "exempt", handle };
  const server = { broker, operations: { mirrorProgress: operation } };
  const nodes = new AllNodes(SELF, noNodes, () => server as never);
  const ask = (nodeId = SELF, more = {}) =>
    nodes.request(nodeId, "mirrorProgress", {}, { ...options, ...more });
  return { ask, errors };
}

it("serves its own id synchronously as a node, and passes other ids on", async () => {
  let calls = 0;
  const { ask } = nodeWith(() => ({ body: { calls: ++calls } }));
  const answer = ask();
  expect(calls).toBe(1);
  expect((await answer).body).toEqual({ calls: 1 });
  await expect(ask(SELF + 1)).rejects.toMatchObject({ code: "BROKER_NOT_AVAILABLE" });
});

it("copies the records of a response before it releases their buffers", async () => {
  const pooled = Uint8Array.of(1, 2);
  const { ask } = nodeWith(() => ({ body: {}, records: [pooled], release: () => pooled.fill(0) }));
  expect([...(await ask()).records]).toEqual([1, 2]);
  expect([...pooled]).toEqual([0, 0]);
});

it("releases the buffers of a response whose sender has stopped waiting", async () => {
  let finish = (_answer: object): void => {};
  const { ask } = nodeWith(
    () =>
      new Promise((resolve) => {
        finish = resolve;
      }),
  );
  const controller = new AbortController();
  const answer = ask(SELF, { signal: controller.signal });
  controller.abort();
  await expect(answer).rejects.toMatchObject({ code: "ABORTED" });
  await new Promise<void>((release) => finish({ body: {}, records: [], release }));
});

it("passes a refusal on, and logs an unexpected error", async () => {
  const failures = [new MillraceError("NOT_COORDINATOR"), new TypeError("a defect")];
  const { ask, errors } = nodeWith(() => {
    throw failures.shift();
  });
  await expect(ask()).rejects.toMatchObject({ code: "NOT_COORDINATOR" });
  expect(errors).toEqual([]);
  await expect(ask()).rejects.toMatchObject({ code: "UNKNOWN_SERVER_ERROR" });
  expect(errors).toHaveLength(1);
});

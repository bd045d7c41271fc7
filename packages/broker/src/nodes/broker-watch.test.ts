import type { ClusterMetadata } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import { DialError, type DialOptions, type Logger, silentLogger } from "@millrace/runtime";
import { expect, it } from "vitest";
import { BrokerWatch, type BrokerWatchOptions } from "./broker-watch.js";

const broker = { nodeId: 2, brokerEpoch: 7, nodeUrl: "wss://two", isFenced: false };

/** What the controller decides when the broker's connection closes, and dialing it ends like this, one after the other. */
async function decisionsAfter(
  answers: readonly (DialError["code"] | "answered")[],
  { logger = silentLogger, refusal }: { logger?: Logger; refusal?: Error } = {},
) {
  const submitted: unknown[] = [];
  const controller = {
    nodeId: 1,
    controllerId: 1,
    image: { brokers: new Map([[broker.nodeId, broker]]) },
    onController: () => undefined,
    submit: async (name: string, request: unknown) => {
      submitted.push([name, request]);
      if (refusal !== undefined) {
        throw refusal;
      }
    },
  };
  const left = [...answers];
  const connection = { close: () => undefined };
  const runtime = {
    clock: { sleep: () => Promise.resolve() },
    logger,
    network: {
      async dial(_url: string, { takesAnyCertificate = false }: DialOptions) {
        if (!takesAnyCertificate) {
          throw new DialError("UNTRUSTED", "nobody vouches for a certificate that a node has made");
        }
        const answer = left.length > 1 ? left.shift() : left[0];
        if (answer === undefined || answer === "answered") {
          return connection;
        }
        throw new DialError(answer, "as the test wants it");
      },
    },
  };
  const watch = new BrokerWatch({
    controller: controller as unknown as ClusterMetadata,
    runtime: runtime as unknown as BrokerWatchOptions["runtime"],
  });
  let close = (): void => undefined;
  watch.heard(
    {
      whenClosed(callback) {
        close = callback;
        return () => undefined;
      },
    },
    broker,
  );
  close();
  await new Promise((resolve) => setImmediate(resolve));
  return submitted;
}

const fenced = [["fenceBroker", { nodeId: 2, brokerEpoch: 7 }]];

it("fences a broker whose process has ended", async () => {
  expect(await decisionsAfter(["answered", "REFUSED"])).toEqual(fenced);
});

it("fences a broker whose port still took a connection while its process ended", async () => {
  expect(await decisionsAfter(["answered", "UNREACHABLE", "UNREACHABLE", "REFUSED"])).toEqual(
    fenced,
  );
});

it("fences a broker that is starting again", async () => {
  expect(await decisionsAfter(["answered", "REJECTED"])).toEqual(fenced);
});

it("leaves a broker that cannot be reached or still answers to its session", async () => {
  expect(await decisionsAfter(["answered", "UNREACHABLE"])).toEqual([]);
  expect(await decisionsAfter(["answered", "TIMEOUT"])).toEqual([]);
  expect(await decisionsAfter(["answered"])).toEqual([]);
});

it("does not warn when another controller takes over before the broker is fenced", async () => {
  const warnings: string[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (_, message) => void warnings.push(message),
    child: () => logger,
  };
  const decided = async (refusal: Error) =>
    await decisionsAfter(["answered", "REFUSED"], { logger, refusal });
  const ended = "a broker's process has ended: other replicas take over";
  expect(await decided(new MillraceError("NETWORK_EXCEPTION"))).toEqual(fenced);
  expect(warnings).toEqual([ended]);
  await decided(new Error("a fault"));
  expect(warnings).toEqual([ended, ended, "a broker whose process ended is not fenced yet"]);
});

// The doctor's steps for a topic: whether its partitions can be used, and a record there and back.
// The record goes to a topic of its own with the same configuration, which is deleted again: a
// consumer of the user's topic may not expect it.

import { randomUUID } from "node:crypto";
import { Admin, type TopicDescription } from "@millrace/client-admin";
import { Consumer } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { pasteable } from "@millrace/protocol";
import { describeError } from "../../describe-error.js";
import { Unhealthy } from "./check.js";

interface StepOptions {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/**
 * Runs `step` for at most `timeoutMs`; whatever it throws becomes a diagnosis.
 * @throws Unhealthy
 */
async function runStep<Result>(
  { signal, timeoutMs }: StepOptions,
  what: string,
  step: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const limited = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  try {
    return await step(limited);
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof Unhealthy) {
      throw error;
    }
    const { hint = "Read the broker's log for the reason.", message } = describeError(error);
    const reason = limited.aborted ? `no response in ${timeoutMs} ms` : message;
    throw new Unhealthy(`${what}: ${reason}`, hint, { cause: error });
  }
}

/** @throws Unhealthy when it does not exist, or when a partition of it cannot take records */
export function checkTopic(
  client: ClusterClient,
  name: string,
  options: StepOptions,
): Promise<TopicDescription> {
  return runStep(options, name, async (signal) => {
    const topic = await new Admin({ client }).describeTopic(name, { signal });
    const offline = topic.partitions.filter(({ state }) => state !== "online");
    if (offline.length > 0) {
      const states = offline.map(({ partition, state }) => `${partition} is ${state}`);
      throw new Unhealthy(
        `${name}: partition ${states.join(", ")}`,
        `\`${pasteable`millrace topics describe ${name}`}\` shows more; the broker's own output says why.`,
      );
    }
    return topic;
  });
}

export interface RoundTrip {
  readonly fsynced: boolean;
  readonly acknowledgedMs: number;
  readonly receivedMs: number;
}

/** Sends a record and reads it back, in a topic configured like `model`. @throws Unhealthy */
export async function roundTrip(
  client: ClusterClient,
  model: TopicDescription,
  options: StepOptions,
): Promise<RoundTrip> {
  const admin = new Admin({ client });
  const topic = `millrace-doctor-${randomUUID()}`;
  const own = model.config.filter(({ source }) => source === "topic");
  const config = Object.fromEntries(own.map(({ key, value }) => [key, value]));
  const { replicationFactor } = model;
  await runStep(options, "a topic for the trial cannot be created", (signal) =>
    admin.createTopic(topic, { partitions: 1, replicationFactor, config, signal }),
  );
  try {
    return await runStep(options, "a produced record cannot be consumed", (signal) =>
      sendAndReceive(client, topic, signal),
    );
  } finally {
    // Also after Ctrl-C, so without the signal.
    await admin.deleteTopic(topic);
  }
}

async function sendAndReceive(
  client: ClusterClient,
  topic: string,
  signal: AbortSignal,
): Promise<RoundTrip> {
  await using producer = new Producer({ client });
  const startedMs = performance.now();
  // Compacted topics want a key.
  const { fsynced } = await producer.send({ topic, key: "doctor", value: topic }, { signal });
  const acknowledgedMs = performance.now() - startedMs;
  await using consumer = new Consumer({ client, topics: topic, from: "earliest" });
  for await (const record of consumer.records({ signal })) {
    if (record.text() === topic) {
      return { fsynced, acknowledgedMs, receivedMs: performance.now() - startedMs };
    }
  }
  signal.throwIfAborted();
  throw new Error("the consumer ended without a record");
}

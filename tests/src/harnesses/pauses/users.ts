// The users whose pauses are measured. Each has its own client with the default options, and takes
// ten steps a second on every partition.

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Command } from "../kafka-matrix/install.js";
import { Loops } from "../rig/loops.js";
import type { Rig } from "../rig/rig.js";
import type { Progress } from "../sim/liveness/progress.js";

export const PARTITIONS = 3;
export const JAVA_TOPIC = "java";

const STEP_PAUSE_MS = 100;
const partitions = Array.from({ length: PARTITIONS }, (_, index) => index);
const javaSource = fileURLToPath(
  new URL("../../../src/harnesses/pauses/Users.java", import.meta.url),
);

/** Ends the users. */
export type Stop = () => Promise<void> | void;

/** Registers a user's partitions under names of the form `USER/PARTITION`. */
const lanesOf = (progress: Progress, user: string): (() => void)[] =>
  partitions.map((partition) => progress.of(`${user}/${partition}`));

export async function startSdkUsers(rig: Rig, progress: Progress): Promise<Loops> {
  const [shop, billing, worker, bank] = [
    rig.connect(),
    rig.connect(),
    rig.connect(),
    rig.connect(),
  ];
  for (const topic of ["orders", "jobs", "payments", JAVA_TOPIC]) {
    await shop.admin().createTopic(topic, { partitions: PARTITIONS, replicationFactor: 3 });
  }
  // A failed step counts as a part of the pause.
  const users = new Loops({ pauseMs: STEP_PAUSE_MS });
  const producer = shop.producer();
  for (const [partition, sent] of lanesOf(progress, "producer").entries()) {
    users.keepTrying(() => producer.send({ topic: "orders", partition, value: "order" }), sent);
    users.keepTrying(() => producer.send({ topic: "jobs", partition, value: "job" }));
  }
  const [read, worked] = [lanesOf(progress, "group"), lanesOf(progress, "queue")];
  const member = billing.consumer({ group: "billing", topics: "orders", from: "earliest" });
  users.keepTrying(() => member.run(({ partition }) => read[partition]?.()));
  const mailer = worker.consumer({ group: "mailers", topics: "jobs", mode: "queue" });
  users.keepTrying(() => mailer.run(({ partition }) => worked[partition]?.(), { concurrency: 4 }));
  const pay = (): Promise<unknown> =>
    bank.transaction((transaction) => {
      for (const partition of partitions) {
        transaction.send({ topic: "payments", partition, value: "payment" });
      }
    });
  users.keepTrying(pay, progress.of("transaction"));
  return users;
}

/** @param java the command that has Kafka's client on its class path */
export function startJavaUsers(java: Command, servers: string[], progress: Progress): Stop {
  const [program, ...parameters] = java;
  const own = [javaSource, servers.join(), JAVA_TOPIC, String(PARTITIONS)];
  const child = spawn(program, [...parameters, ...own], { stdio: ["ignore", "pipe", "ignore"] });
  const lanes = new Map([
    ["Java producer", lanesOf(progress, "Java producer")],
    ["Java group", lanesOf(progress, "Java group")],
  ]);
  createInterface(child.stdout).on("line", (line) => {
    const [user = "", partition] = line.split("/");
    lanes.get(user)?.[Number(partition)]?.();
  });
  return () => void child.kill("SIGKILL");
}

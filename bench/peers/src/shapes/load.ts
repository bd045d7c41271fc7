// One application in a process: callers that each await one send after the other, and a group member
// that parses every record. Each line of input is a `Stretch`, and gets a line of `Outcome`.

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { cpuSeconds } from "@millrace/tests/proc";

/** The callers wait while this many records have not reached the handler. */
export const WINDOW = 100_000;
const KEYS = 10_000;
/** The size of a record's JSON with an empty note. */
export const RECORD_BYTES_MIN = 27;
const FIRST_ID = 1_000_000_000;
/** The count begins once the records flow. */
const LEAD_IN_MS = 300;

/** The settings that all shapes of a run share. */
export interface Input {
  readonly partitions: number;
  readonly recordBytes: number;
  /** Only Millrace's consumer takes it. */
  readonly orderBy: "key" | "partition";
}

export interface Task extends Input {
  readonly address: string;
  /** The checkout whose SDK makes Millrace's load. */
  readonly root: string;
  readonly topic: string;
  readonly replicas: number;
  readonly serverPids: readonly number[];
}

export interface Shape {
  readonly clients: number;
  readonly callersPerClient: number;
  readonly recordsPerCall: number;
}

export interface Stretch extends Shape {
  readonly seconds: number;
  /** Settings of the producer. Only Confluent's client takes them. */
  readonly settings?: Readonly<Record<string, number>> | undefined;
}

export interface Outcome {
  /** The records a second that have reached the handler. */
  readonly rate: number;
  /** This process' CPU time for each of them. */
  readonly cpuMicroseconds: number;
  /** The CPU time of this process and of all brokers together, for each of them. */
  readonly totalCpuMicroseconds: number;
}

export interface Message {
  readonly key: string;
  readonly value: string;
}

/** A producer with connections of its own. */
export interface Sender {
  send(messages: Message[]): Promise<unknown>;
  close(): Promise<unknown>;
}

/** Creates the topic, and starts its consumer. Returns the function that connects a producer. */
export type Connect = (
  task: Task,
  onValue: (json: string) => void,
) => Promise<(stretch: Stretch) => Promise<Sender>>;

/** A failed send ends the process, and a lost record makes the stretch time out. */
export async function serveShapes(connect: Connect): Promise<void> {
  let [sent, handled] = [0, 0];
  const task = JSON.parse(process.argv[2] ?? "") as Task;
  const note = "x".repeat(task.recordBytes - RECORD_BYTES_MIN);
  const createSender = await connect(task, (json) => {
    handled += (JSON.parse(json) as { id: number }).id >= FIRST_ID ? 1 : 0;
  });

  function nextMessages(count: number): Message[] {
    const messages: Message[] = [];
    for (; messages.length < count; sent++) {
      const value = JSON.stringify({ id: FIRST_ID + sent, note });
      messages.push({ key: `customer-${sent % KEYS}`, value });
    }
    return messages;
  }

  async function drain(): Promise<void> {
    while (handled < sent) {
      await sleep(5);
    }
  }

  async function measure(senders: readonly Sender[], stretch: Stretch): Promise<Outcome> {
    let isOver = false;
    const repeat = async (sender: Sender): Promise<void> => {
      while (!isOver) {
        await (sent - handled < WINDOW
          ? sender.send(nextMessages(stretch.recordsPerCall))
          : sleep(5));
      }
    };
    const callers = senders.flatMap((sender) =>
      Array.from({ length: stretch.callersPerClient }, () => repeat(sender)),
    );
    await sleep(LEAD_IN_MS);
    const serverBefore = cpuSeconds(task.serverPids);
    const [before, startedMs, cpuBefore] = [handled, performance.now(), process.cpuUsage()];
    await sleep(stretch.seconds * 1000);
    const { system, user } = process.cpuUsage(cpuBefore);
    const server = 1e6 * (cpuSeconds(task.serverPids) - serverBefore);
    const records = handled - before;
    const outcome = {
      rate: Math.round((1000 * records) / (performance.now() - startedMs)),
      cpuMicroseconds: (system + user) / records,
      totalCpuMicroseconds: (system + user + server) / records,
    };
    isOver = true;
    await Promise.all(callers);
    await drain();
    return outcome;
  }

  let senders: Sender[] = [];
  let settings: Stretch["settings"];
  for await (const line of createInterface(process.stdin)) {
    const stretch = JSON.parse(line) as Stretch;
    if (senders.length !== stretch.clients || !isDeepStrictEqual(settings, stretch.settings)) {
      await Promise.all(senders.map((sender) => sender.close()));
      senders = await Promise.all(
        Array.from({ length: stretch.clients }, () => createSender(stretch)),
      );
      settings = stretch.settings;
      // Connecting, and joining the group, are not measured.
      await Promise.all(senders.map((sender) => sender.send(nextMessages(task.partitions))));
      await drain();
    }
    console.log(JSON.stringify(await measure(senders, stretch)));
  }
  process.exit(0);
}

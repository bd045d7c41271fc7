// The services suite: health judges one drawn service, which has one trouble or none. It must name the
// trouble within three minutes, blame no sound service or record, and print a remedy that loses nothing.

import { silentLogger } from "@millrace/runtime";
import { SimObjectStore, Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { Machine } from "../operator/machines.js";
import { type Output, Shell } from "../operator/shell.js";
import { withRequestBug } from "../request-bugs.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { GroupService } from "./group-service.js";
import { QueueService } from "./queue-service.js";
import { NAME, type Scene, type Service } from "./service.js";

const NAMED_WITHIN_MS = 180_000;
const WATCHED_MS = 210_000;
/** A member needs a moment to join, and to reach the records that have waited for it. */
const START_MS = 15_000;

interface Line {
  readonly kind: string;
  readonly name: string | null;
  readonly message: string;
}

interface Desk {
  type(command: string): Promise<Output>;
  metrics(): Promise<string>;
}

function demand(isSo: boolean, problem: string): void {
  if (!isSo) {
    throw new Error(problem);
  }
}

/** Returns health's line about the service, and checks what holds at any time. */
async function look(desk: Desk, service: Service): Promise<Line | undefined> {
  const isSound = service.troubledAtMs === undefined;
  const { isSuccess, text } = await desk.type("cluster health --strict --json");
  const { work } = JSON.parse(text) as { work: Line[] };
  const line = work.find(({ name }) => name === NAME);
  if (isSound && service.troubledAtMs === undefined) {
    const isTrue = line === undefined || service.notices.includes(line.kind);
    demand(isTrue && isSuccess, `a sound service is blamed: ${line?.message ?? text}`);
  }
  const culprit = `${service.culprit?.offset} of ${NAME}-${service.culprit?.partition}`;
  const named = blamedRecord(line?.message ?? "");
  demand(
    named === undefined || named === culprit,
    `a sound record is blamed, and not ${culprit}: ${line?.message}`,
  );
  demand(line?.kind !== "stalled-group" || !isSuccess, `--strict passes: ${line?.message}`);
  return line;
}

/** Returns `OFFSET of TOPIC-PARTITION` for the record that a line calls failed or hanging. */
function blamedRecord(message: string): string | undefined {
  const [, first, place, other] =
    /stuck at offset (\d+) of (\S+) .*?(?:, and offset (\d+))? has failed/.exec(message) ?? [];
  return first === undefined
    ? /(?:Offset|working on offset) (\d+ of \S+)/.exec(message)?.[1]
    : `${other ?? first} of ${place}`;
}

async function judge(simulation: Simulation, desk: Desk, service: Service): Promise<void> {
  await service.start();
  await simulation.sleep(START_MS);
  const { expected } = service;
  const startMs = simulation.nowMs;
  const endMs = (): number =>
    service.troubledAtMs === undefined
      ? startMs + WATCHED_MS
      : service.troubledAtMs + NAMED_WITHIN_MS;
  let line: Line | undefined;
  while (simulation.nowMs < endMs()) {
    await simulation.sleep(
      Math.min(endMs() - simulation.nowMs, 10_000 + simulation.random.below(80_000)),
    );
    line = await look(desk, service);
    // A scrape also gives the broker a sample of the arrivals.
    const isStuck = /^millrace_group_stuck_seconds.*level="(stalled|failing)"/m.test(
      await desk.metrics(),
    );
    demand(!isStuck || service.troubledAtMs !== undefined, "the metrics blame a sound service");
  }
  if (expected === undefined || service.troubledAtMs === undefined) {
    return;
  }
  demand(line !== undefined, "the trouble is not named within three minutes");
  const { kind = "", message = "" } = line ?? {};
  demand(
    kind === expected.kind && expected.text.test(message),
    `the trouble is mistaken for ${kind}: ${message}`,
  );
  const lost = await service.mend(message, async (command) => {
    const { isSuccess, text } = await desk.type(command);
    demand(isSuccess, `${command} fails: ${text}`);
    return text;
  });
  demand(lost.length === 0, `the remedy loses ${lost.slice(0, 5).join(", ")}: ${message}`);
}

async function runSeed({ log, seed }: SeedOptions): Promise<SeedResult> {
  shell ??= await Shell.open();
  const terminal = shell;
  const simulation = new Simulation({ seed, maxVirtualMs: 3_600_000, ...(log && { log }) });
  const machine = new Machine(
    simulation,
    "broker",
    new SimObjectStore(simulation.node("bucket").runtime()),
  );
  const node = simulation.node("desk");
  const target = { runtime: { ...node.runtime(), logger: silentLogger }, bootstrap: machine.url };
  const scene: Scene = {
    simulation,
    client: new Millrace(target),
    connect: () => new Millrace(target),
    pick: (...choices) =>
      choices[simulation.random.below(choices.length)] as (typeof choices)[number],
    nowMs: () => target.runtime.clock.nowMs(),
  };
  const desk: Desk = {
    type: (command) => terminal.run(command, target),
    metrics: async () =>
      String((await node.request(`${machine.url.replace("ws", "http")}/metrics`)).body),
  };
  const service: Service = scene.pick(true, true, false)
    ? new GroupService(scene)
    : new QueueService(scene);
  const problem = await simulation
    .run(async () => {
      await machine.start({}, [machine.url]);
      await judge(simulation, desk, service);
    })
    .then(() => undefined, String);
  const trouble = service.troubledAtMs === undefined ? "sound" : service.trouble;
  return {
    seed,
    problem: problem && `${problem}\n    ${JSON.stringify(service.plan)}`,
    counts: service.trouble === undefined || service.troubledAtMs !== undefined,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map([[`${service.kind}: ${trouble}`, 1]]),
    acknowledged: service.handledCount,
    read: service.handledCount,
  };
}

/** Opening it takes longer than a seed. */
let shell: Shell | undefined;

export const servicesSuite: Suite = withRequestBug("states-no-waits", {
  name: "services",
  unit: "records",
  requiredFaults: ["runBatches: fails", "poll: sound", "queue: a job starves"],
  faultsSeenWithin: 200,
  run: runSeed,
});

// npm run bench:peers -- --shapes [--help]
//
// The shapes of a Node application, beside Kafka with its Node clients and beside NATS JetStream: the records a
// second that reach a group's handler. All servers keep running, and the clients take turns.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { peakBytes } from "@millrace/tests/proc";
import { buildConfluent, fetchKafka, fetchNats } from "./fetch.js";
import { optionsOrExit, say } from "./flags.js";
import { Medians } from "./medians.js";
import { PAGES_NOTE, preparePages } from "./pages.js";
import { builtDirectory } from "./places.js";
import type { RunningServer } from "./servers/server.js";
import { startServer } from "./servers/start.js";
import type { Outcome, Shape, Stretch, Task } from "./shapes/load.js";
import { type Contender, parseOptions, usage } from "./shapes/options.js";
import { type LoadProcess, startLoad } from "./sustained/load-process.js";

/** Confluent's client tries these in each shape, and keeps the best. With few requests in flight, it batches more. */
const CONFLUENT_SETTINGS = [
  { "linger.ms": 5, "max.in.flight": 5 },
  { "linger.ms": 1, "max.in.flight": 1 },
  { "linger.ms": 0, "max.in.flight": 5 },
];
/** Many small requests make a server compile its code soonest. */
const WARM_UP: Shape = { clients: 4, callersPerClient: 4, recordsPerCall: 1 };
/** No cluster writes more to its logs in these shapes. */
const BYTES_PER_SECOND_MAX = 256 * 1024 ** 2;

interface Subject extends Contender {
  readonly load: LoadProcess<Stretch, Outcome>;
}

const options = optionsOrExit(parseOptions, usage);
const medians = new Medians();
const scratch = mkdtempSync(join(tmpdir(), "millrace-shapes-"));
process.setMaxListeners(0);
process.on("exit", () => rmSync(scratch, { recursive: true, force: true, maxRetries: 3 }));

function runStretch({ load }: Subject, stretch: Stretch): Promise<Outcome> {
  preparePages(scratch, stretch.seconds * BYTES_PER_SECOND_MAX);
  return load.run(stretch);
}

/** Runs the shape once with each setting, which also warms it up. Returns the fastest stretch. */
async function bestStretch(subject: Subject, shape: Shape): Promise<Stretch> {
  const { seconds } = options;
  let best: { rate: number; settings?: Stretch["settings"] } = { rate: -1 };
  for (const settings of subject.client === "confluent" ? CONFLUENT_SETTINGS : [undefined]) {
    const { rate } = await runStretch(subject, { ...shape, seconds, settings });
    say(`  trial of ${subject.name}: ${JSON.stringify({ settings, rate })}`);
    best = rate > best.rate ? { rate, settings } : best;
  }
  return { ...shape, seconds, settings: best.settings };
}

async function takeTurns(title: string, subjects: readonly Subject[], shape: Shape): Promise<void> {
  say(title);
  const stretches = new Map<Subject, Stretch>();
  for (const subject of subjects) {
    stretches.set(subject, await bestStretch(subject, shape));
  }
  for (let turn = 0; turn < options.turns; turn++) {
    let first: Outcome | undefined;
    for (const [subject, stretch] of stretches) {
      const outcome = await runStretch(subject, stretch);
      const { cpuMicroseconds, rate, totalCpuMicroseconds } = outcome;
      first ??= outcome;
      say(`  ${subject.name}: ${rate}`);
      medians.add(`${title}, ${subject.name}`, {
        "records/s": rate,
        [`${subjects[0]?.name} ÷ this`]: first.rate / rate,
        "client's CPU µs/record": cpuMicroseconds,
        [`CPU of ${subjects[0]?.name} ÷ this`]: first.cpuMicroseconds / cpuMicroseconds,
        "total CPU µs/record": totalCpuMicroseconds,
        [`total CPU of ${subjects[0]?.name} ÷ this`]:
          first.totalCpuMicroseconds / totalCpuMicroseconds,
        "client's peak MB": Math.round(peakBytes([subject.load.pid]) / 1e6),
      });
    }
  }
}

async function measure(brokers: number): Promise<void> {
  const servers = new Map<string, RunningServer>();
  const subjects: Subject[] = [];
  try {
    for (const contender of options.contenders) {
      const { client, name, root, server: kind } = contender;
      const directory = mkdtempSync(join(scratch, name));
      const request = {
        kind,
        durability: "default",
        brokers,
        directory,
        root,
        logFile: `${directory}.log`,
      };
      // Kafka's clients share one cluster, so it gets the warm-up of each.
      const server = servers.get(kind + root) ?? (await startServer(request));
      servers.set(kind + root, server);
      const task: Task = {
        address: server.address,
        root,
        topic: name,
        replicas: brokers,
        serverPids: server.pids,
        ...options.input,
      };
      const program = join(builtDirectory, "shapes", "clients", `${client}.js`);
      const load = startLoad<Stretch, Outcome>([process.execPath, program], task);
      subjects.push({ ...contender, load });
      say(`warming up ${name} ×${brokers}`);
      await load.run({ ...WARM_UP, seconds: options.warmUpSeconds });
    }
    for (const [name, shape] of options.shapes) {
      await takeTurns(`×${brokers} ${name}`, subjects, shape);
    }
  } finally {
    await Promise.all(subjects.map(({ load }) => load.stop()));
    await Promise.all([...servers.values()].map((server) => server.stop()));
  }
}

for (const [needed, fetch] of Object.entries({
  kafka: fetchKafka,
  nats: fetchNats,
  confluent: buildConfluent,
})) {
  if (options.contenders.some(({ client, server }) => needed === client || needed === server)) {
    fetch(say);
  }
}
say(`Millrace and all clients run on Node ${process.version}`);
say(PAGES_NOTE);
for (const brokers of options.brokers) {
  await measure(brokers);
}
medians.print(options);

// node bench/dist/long-lists.js [PATTERN] [--partitions COUNT] [--profile] [--cli FILE]
//
// Sends a broker each request with the longest list that it may have, and prints the most CPU time
// that the broker's event loop spent in one round. It needs Linux, which counts that time by thread.
//
// --partitions  the partitions of the topic that the requests name
// --profile     also prints the functions of that round, each with the time of its callees
// --cli         the built command line that starts the broker, such as that of another release

import { parseArgs } from "node:util";
import { BrokerProcess } from "@millrace/tests/broker-process";
import { Inspector, withInspector } from "@millrace/tests/inspector";
import { enforceAcls, longRequests } from "@millrace/tests/long-requests";
import { scratchFolder } from "@millrace/tests/scratch";

/** Runs in the broker, and keeps the CPU time and the span of the longest round in `longest`. */
const watchRounds = `{
  const nowUs = () => Number(process.hrtime.bigint() / 1000n);
  const endRound = (startMs, fromUs) => {
    const { system, user } = process.threadCpuUsage();
    const endMs = (system + user) / 1000;
    if (endMs - startMs > (globalThis.longest?.ms ?? 0)) {
      globalThis.longest = { ms: endMs - startMs, fromUs, toUs: nowUs() };
    }
    setImmediate(endRound, endMs, nowUs()).unref();
  };
  endRound();
  globalThis.session = new (process.getBuiltinModule("node:inspector").Session)();
  session.connect();
  session.post("Profiler.enable");
}`;

/** Runs in the broker, and returns the functions with the most samples in the longest round. */
const profileOfLongest = `{
  const { fromUs, ms, toUs } = longest;
  const counts = new Map();
  let total = 0;
  session.post("Profiler.stop", (_, { profile: { nodes, samples, startTime, timeDeltas } }) => {
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const parents = new Map(nodes.flatMap((node) => (node.children ?? []).map((id) => [id, node])));
    let atUs = startTime;
    for (const id of samples.filter((_, at) => (atUs += timeDeltas[at]) >= fromUs && atUs <= toUs)) {
      const names = new Set();
      for (let node = byId.get(id); parents.has(node.id); node = parents.get(node.id)) {
        const { functionName, url } = node.callFrame;
        names.add(functionName + " " + url.split("/").at(-1));
      }
      names.forEach((name) => counts.set(name, (counts.get(name) ?? 0) + 1));
      total++;
    }
  });
  [...counts].filter(([, count]) => count >= total / 10).sort((one, other) => other[1] - one[1])
    .map(([name, count]) => (count / total * ms).toFixed(0) + " " + name.trim()).join(", ");
}`;

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    partitions: { type: "string", default: "3" },
    profile: { type: "boolean", default: false },
    cli: { type: "string" },
  },
});
const pattern = new RegExp(positionals[0] ?? "");
const broker = await BrokerProcess.start({
  dataDirectory: scratchFolder("long-lists"),
  environment: withInspector,
  cli: values.cli,
});
const forbidden = await enforceAcls(broker.url);
const target = { port: broker.port, forbidden, partitions: Number(values.partitions) };
const inspector = new Inspector(broker.log);
await inspector.evaluate(watchRounds);
/** An idle event loop does not end its last round by itself. */
const endRound = (): Promise<void> => inspector.evaluate("void setImmediate(() => {})");
for (const { name, prepare } of longRequests.filter((request) => pattern.test(request.name))) {
  const send = await prepare(target);
  if (values.profile) {
    await inspector.evaluate('session.post("Profiler.start")');
  }
  await endRound();
  await inspector.evaluate("longest = { ms: 0 }");
  const failure = await send().then(
    () => "",
    (error: unknown) => ` (${String(error)})`,
  );
  await endRound();
  const longestMs = await inspector.evaluate<number>("longest.ms");
  console.log(`${longestMs.toFixed(0).padStart(5)} ms  ${name}${failure}`);
  if (values.profile) {
    console.log(`          ${await inspector.evaluate<string>(profileOfLongest)}`);
  }
}
await broker.kill();

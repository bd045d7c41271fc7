// node bench/dist/long-lists.js [PATTERN]
//
// Sends a broker each request with the longest list that it may have, and prints the most CPU time
// that the broker's event loop spent in one round. It needs Linux, which counts that time by thread.

import { BrokerProcess } from "@millrace/tests/broker-process";
import { Inspector, withInspector } from "@millrace/tests/inspector";
import { enforceAcls, longRequests } from "@millrace/tests/long-requests";
import { scratchFolder } from "@millrace/tests/scratch";

/** Runs in the broker, and keeps the CPU time of the longest round in `longestRoundMs`. */
const watchRounds = `{
  const { readFileSync } = process.getBuiltinModule("node:fs");
  const cpuMs = () => parseInt(readFileSync("/proc/thread-self/schedstat", "latin1")) / 1e6;
  const endRound = (startMs) => {
    const endMs = cpuMs();
    globalThis.longestRoundMs = Math.max(globalThis.longestRoundMs ?? 0, endMs - startMs);
    setImmediate(endRound, endMs).unref();
  };
  endRound(cpuMs());
}`;

const pattern = new RegExp(process.argv[2] ?? "");
const broker = await BrokerProcess.start({
  dataDirectory: scratchFolder("long-lists"),
  environment: withInspector,
});
await enforceAcls(broker.url);
const inspector = new Inspector(broker.log);
await inspector.evaluate(watchRounds);
for (const { name, prepare } of longRequests.filter((request) => pattern.test(request.name))) {
  const send = await prepare(broker.port);
  await inspector.evaluate("longestRoundMs = 0");
  await send();
  const longestMs = await inspector.evaluate<number>("longestRoundMs");
  console.log(`${longestMs.toFixed(0).padStart(5)} ms  ${name}`);
}
await broker.kill();

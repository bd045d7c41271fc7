// node bench/dist/nodes.js [--nodes 1,2,4] [--rounds 5] [--port 19400]
//
// Measures the conditions for `--nodes` to scale: the brokers' CPU time per record must stay level,
// and the event loops must share the work evenly. All layouts run at once, on consecutive ports
// from `--port`, and take turns in writing and reading the same keyed records. Linux only.

import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { cpuMicroseconds, threadMicroseconds } from "@millrace/tests/proc";
import { formatSpread } from "@millrace/tests/statistics";
import { Millrace } from "millrace";
import { ScratchBroker } from "./scratch-broker.js";

const { values } = parseArgs({
  options: {
    nodes: { type: "string", default: "1,2,4" },
    rounds: { type: "string", default: "5" },
    port: { type: "string", default: "19400" },
  },
});
const PARTITIONS = 12;
const WARM_UP_ROUNDS = 3;
const CALLS_PER_ROUND = 60;
const CALLS_AT_ONCE = 5;
const topic = "bench";
const value = new Uint8Array(1024).fill(120);
const call = Array.from({ length: 4_000 }, (_, index) => ({ topic, key: `key-${index}`, value }));
const recordsPerRound = CALLS_PER_ROUND * call.length;

interface Round {
  readonly microsecondsPerRecord: number;
  /** The busiest event loop's part of all loops' CPU time. */
  readonly busiestShare: number;
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

/** The first node is the parent of the others. */
function nodePids({ pid }: ScratchBroker): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8");
  return [pid, ...children.split(" ").filter(Boolean).map(Number)];
}

async function writeAndRead(client: Millrace): Promise<void> {
  await using consumer = client.consumer({ topics: topic, from: "latest" });
  await consumer.ready();
  await using producer = client.producer();
  const write = async (): Promise<void> => {
    for (let count = 0; count < CALLS_PER_ROUND / CALLS_AT_ONCE; count++) {
      await producer.send(call);
    }
  };
  const read = async (): Promise<void> => {
    let left = recordsPerRound;
    for await (const batch of consumer.batches()) {
      left -= batch.recordCount;
      if (left === 0) {
        return;
      }
    }
  };
  await Promise.all([read(), ...Array.from({ length: CALLS_AT_ONCE }, write)]);
}

async function measure(broker: ScratchBroker, client: Millrace): Promise<Round> {
  const pids = nodePids(broker);
  const loopTimes = (): number[] => pids.map((pid) => threadMicroseconds(pid, pid));
  const [cpuBefore, loopsBefore] = [sum(pids.map(cpuMicroseconds)), loopTimes()];
  await writeAndRead(client);
  const loops = loopTimes().map((time, index) => time - (loopsBefore[index] ?? 0));
  return {
    microsecondsPerRecord: (sum(pids.map(cpuMicroseconds)) - cpuBefore) / recordsPerRound,
    busiestShare: Math.max(...loops) / sum(loops),
  };
}

const layouts: { nodes: number; broker: ScratchBroker; client: Millrace; rounds: Round[] }[] = [];
try {
  let port = Number(values.port);
  for (const nodes of values.nodes.split(",").map(Number)) {
    const broker = await ScratchBroker.start({ flags: [`--nodes=${nodes}`, `--port=${port}`] });
    const client = new Millrace(broker.url);
    layouts.push({ nodes, broker, client, rounds: [] });
    await client.admin().createTopic(topic, { partitions: PARTITIONS });
    port += nodes;
  }
  for (let round = -WARM_UP_ROUNDS; round < Number(values.rounds); round++) {
    for (const { broker, client, rounds } of layouts) {
      const measured = await measure(broker, client);
      if (round >= 0) {
        rounds.push(measured);
      }
    }
  }
  const first = layouts[0]?.rounds.map((round) => round.microsecondsPerRecord) ?? [];
  console.table(
    layouts.map(({ nodes, rounds }) => {
      const costs = rounds.map((round) => round.microsecondsPerRecord);
      return {
        nodes,
        "CPU µs per record": formatSpread(costs, 2),
        "to the first row": formatSpread(
          costs.map((cost, index) => cost / (first[index] ?? 0)),
          2,
        ),
        "busiest loop's share": formatSpread(
          rounds.map((round) => round.busiestShare),
          2,
        ),
      };
    }),
  );
} finally {
  for (const { broker, client } of layouts) {
    await client.close();
    await broker[Symbol.asyncDispose]();
  }
}

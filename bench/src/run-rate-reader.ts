// The reading process of run-rate.ts: node run-rate-reader.js CHECKOUT URL

import { randomUUID } from "node:crypto";
import { on } from "node:events";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as millrace from "millrace";

export interface Turn {
  readonly kind: "async run" | "loop" | "run";
  readonly isMember?: boolean;
  readonly options?: millrace.RunOptions;
  readonly count: number;
}

export interface Reading {
  readonly rate: number;
  readonly cpuMicroseconds: number;
}

const turns = on(process, "message");
const [checkout = "", url = ""] = process.argv.slice(2);
const sdk = (await import(pathToFileURL(join(checkout, "bundle/sdk.js")).href)) as typeof millrace;
const client = new sdk.Millrace(url);

async function read({ count, isMember, kind, options }: Turn): Promise<Reading> {
  const group = isMember === true ? randomUUID() : undefined;
  await using consumer = client.consumer({ topics: "orders", from: "earliest", group });
  await consumer.ready();
  const done = new AbortController();
  const { signal } = done;
  let leftCount = count;
  const handle = (): void => {
    if (--leftCount === 0) {
      done.abort();
    }
  };
  const [startMs, startUsage] = [performance.now(), process.cpuUsage()];
  if (kind === "loop") {
    for await (const _ of consumer.records({ signal })) {
      handle();
    }
  } else {
    await consumer.run(kind === "run" ? handle : async () => handle(), { ...options, signal });
  }
  const { system, user } = process.cpuUsage(startUsage);
  return { rate: (1000 * count) / (performance.now() - startMs), cpuMicroseconds: system + user };
}

for await (const [turn] of turns) {
  process.send?.(await read(turn as Turn));
}

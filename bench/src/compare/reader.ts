// The reading process of handlers.ts: node reader.js CHECKOUT URL

import { randomUUID } from "node:crypto";
import { on } from "node:events";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as millrace from "millrace";
import type { Figures } from "./turns.js";

export interface Turn {
  readonly kind: "async run" | "loop" | "run";
  readonly isMember?: boolean;
  readonly options?: millrace.RunOptions;
  readonly count: number;
}

const turns = on(process, "message");
const [checkout = "", url = ""] = process.argv.slice(2);
const sdk = (await import(pathToFileURL(join(checkout, "bundle/sdk.js")).href)) as typeof millrace;
const client = new sdk.Millrace(url);

async function read({ count, isMember, kind, options }: Turn): Promise<Figures> {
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
  return {
    "records/s": (1000 * count) / (performance.now() - startMs),
    "CPU µs/record, client": (system + user) / count,
  };
}

for await (const [turn] of turns) {
  process.send?.(await read(turn as Turn));
}

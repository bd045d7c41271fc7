// One Millrace process of a case: worker.js CHECKOUT URL NAME INPUT_PREFIX SEED
// It has the topology that `LoadOracle.java` builds.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as StreamsModule from "@millrace/streams";
import type * as Sdk from "millrace";
import { caseOf, isJoin, KEYS, RECORDS_PER_ROUND } from "./cases.js";

type Numbers = StreamsModule.Stream<string, number>;
type Entry = StreamsModule.StreamRecord<unknown, number>;

const [checkout = "", bootstrap = "", name = "", prefix = "", seed = ""] = process.argv.slice(2);
const load = (file: string): Promise<unknown> =>
  import(pathToFileURL(join(checkout, "bundle", file)).href);
const { Millrace, text } = (await load("sdk.js")) as typeof Sdk;
const { hopping, session, Streams, tumbling } = (await load("streams.js")) as typeof StreamsModule;

const each = caseOf(Number(seed));
const { graceMs, operator, output, sizeMs, steps } = each;
const client = new Millrace({ bootstrap });
const app = new Streams({
  client,
  name,
  idleMs: Number.POSITIVE_INFINITY,
  sessionTimeoutMs: 6_000,
});
const rows = steps.includes("enrich") ? app.table(`${prefix}-rows`, { value: text() }) : undefined;

function inputOf(topic: string): Numbers {
  let stream: Numbers = app.stream<number, string>(`${prefix}-${topic}`);
  for (const [index, step] of steps.entries()) {
    if (step === "filter") {
      stream = stream.filter(({ value }) => Math.abs(value) % 7 !== index + 1);
    } else if (step === "keyBy") {
      stream = stream.keyBy(`${topic}${index}`, ({ key, value }) =>
        value === 0 ? key : `k${(Math.floor(Math.abs(value) / 4) * 31 + index) % KEYS}`,
      );
    } else if (rows !== undefined) {
      stream = stream.join(rows, ({ value }, row = "-1") =>
        (Number(row) + 1) * RECORDS_PER_ROUND >= Math.abs(value) ? value : -Math.abs(value),
      );
    }
  }
  return stream;
}

/** Returns the results as `LABEL=RESULT`. */
function resultsOf(stream: Numbers): StreamsModule.Stream<string, string> {
  const sum = (result: number, value: number): number => result + value;
  if (operator === "records") {
    return stream.map(({ value }) => `${Math.abs(value)}=${value}`);
  }
  if (operator === "total") {
    const updates = stream.reduce("total", sum).updates();
    return updates.map(({ value }) => `total=${value}`);
  }
  if (isJoin(each)) {
    const pair = (left: Entry, right?: Entry): string => `${left.value},${right?.value ?? null}=1`;
    const method = operator === "join" ? "joinWithin" : "leftJoinWithin";
    return stream[method]("pairs", inputOf("b"), { withinMs: sizeMs, graceMs }, pair);
  }
  const timeWindows =
    operator === "hopping"
      ? hopping({ sizeMs, advanceMs: sizeMs / 2, graceMs })
      : tumbling({ sizeMs, graceMs });
  return stream
    .window(operator === "session" ? session({ gapMs: sizeMs, graceMs }) : timeWindows)
    .reduce("windows", sum)
    [output]()
    .map(({ value: { end, result, start } }) => `${start},${end}=${result}`);
}

resultsOf(inputOf("a")).to(`${name}-out`, { value: text() });
process.once("SIGTERM", () => void app.close());
await app.run();
await client.close();

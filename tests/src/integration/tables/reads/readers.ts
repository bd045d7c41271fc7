// The rows of the table of reads: each way to read, and the kind of reader that it is.

import { type Logger, silentLogger } from "@millrace/runtime";
import { Streams } from "@millrace/streams";
import { type ConsumerRecord, Millrace, type MillraceOptions, nullable, text } from "millrace";
import { millrace } from "../../../support/cli/millrace.js";
import { events, originOf } from "../../http/api.js";
import type { Sdk } from "../table.js";

export const TOPIC = "events";
/** The value that ends each key, so that a live reader is known to have passed all others. */
export const LAST = "9";

export interface Reading {
  readonly sdk: Sdk;
  readonly client: Millrace;
  readonly url: string;
  /** These two lead to a simulated broker. */
  readonly runtime?: MillraceOptions["runtime"];
  readonly fetch?: (url: string, options: RequestInit) => Promise<Response>;
  readonly keys: readonly string[];
  /** The version of each key's first record. */
  readonly versions: ReadonlyMap<string, string>;
  readonly signal: AbortSignal;
  see(key: string | null, value: unknown): void;
  /** Takes a text in which the reader may be told about the state of its topic. */
  hear(text: string): void;
}

export interface Reader {
  readonly covers: readonly string[];
  /** It sees records as they come, all up to the end, only a key's last one, or only whether a key has changed. */
  readonly view: "live" | "all" | "last" | "change";
  readonly group?: string;
  readonly isByKey?: boolean;
  readonly showsReplays?: boolean;
  readonly skipsExpired?: boolean;
  readonly onInvalid?: "skip" | "fail";
  read(reading: Reading): Promise<unknown>;
}

type Shown = Pick<ConsumerRecord, "keyText" | "text">;

const all = { topics: TOPIC, from: "earliest" } as const;
const skip = { onInvalid: "skip" } as const;
const toEnd = { until: "end" } as const;

const typed = ({ client, sdk }: Reading) =>
  client.topic(TOPIC, { key: sdk.text(), value: sdk.nullable(sdk.json()) });
const seeRecord =
  ({ see }: Reading) =>
  (record: Shown) =>
    see(record.keyText(), record.text());
const eachKey = (read: (reading: Reading, key: string) => Promise<unknown>) => (reading: Reading) =>
  Promise.all(
    reading.keys.map((key) =>
      read(reading, key).catch(({ code, message }) => {
        reading.see(key, code);
        reading.hear(message);
      }),
    ),
  );

async function seeAll(
  reading: Reading,
  records: AsyncIterable<Shown> | Iterable<Shown>,
): Promise<void> {
  for await (const record of records) {
    seeRecord(reading)(record);
  }
}

async function seeTable({ client, keys, see }: Reading, options: object): Promise<void> {
  const table = client.table(TOPIC, { ...skip, ...options });
  await table.ready();
  for (const key of keys) {
    see(key, table.get(key) ?? null);
  }
}

const get = (reading: Reading, path: string) =>
  (reading.fetch ?? fetch)(`${originOf(reading)}/v1/topics/${TOPIC}${path}`, {
    signal: reading.signal,
  });
const keyPath = (key: string, query: string) => `/keys/${encodeURIComponent(key)}${query}`;

async function seePage(reading: Reading, path: string): Promise<void> {
  const response = await get(reading, path);
  const { records, ...rest } = (await response.json()) as {
    records: { key: string; value: unknown }[];
    cursor?: string;
    upToDate?: boolean;
  };
  if (response.status === 503) {
    return await seePage(reading, path);
  }
  reading.hear(JSON.stringify(rest));
  for (const { key, value } of records) {
    reading.see(key, value);
  }
  if (rest.upToDate === false && path.startsWith("?")) {
    await seePage(reading, `?offset=${rest.cursor}`);
  }
}

async function seeEvents(reading: Reading, path: string): Promise<void> {
  for await (const { data, event } of events(await get(reading, path))) {
    if (event !== undefined) {
      reading.hear(JSON.stringify(data));
    } else if (data !== undefined) {
      reading.see(data.key, data.value);
    }
  }
}

/** The exit codes of a command that has waited in vain. It gives a broker five seconds for its first response. */
const TIMED_OUT: readonly (number | null)[] = [69, 75];

async function seeCommand(reading: Reading, parameters: string[]): Promise<void> {
  const { hear, see, signal, url } = reading;
  const { code, stderr, stdout } = await millrace([...parameters, "--raw", "--json", "-b", url], {
    signal,
  });
  if (TIMED_OUT.includes(code) && !signal.aborted) {
    return await seeCommand(reading, parameters);
  }
  if (code !== 0) {
    throw Object.assign(new Error(stderr), { code });
  }
  hear(stderr);
  for (const line of stdout.split("\n").filter(Boolean)) {
    const { key, value } = JSON.parse(line);
    see(key, value);
  }
}

const ofConsumers = (...methods: string[]) =>
  methods.flatMap((method) => [`Consumer.${method}`, `TypedConsumer.${method}`]);

export const readers: Record<string, Reader> = {
  "a loop over records": {
    covers: ofConsumers("records"),
    view: "all",
    skipsExpired: true,
    ...skip,
    read: (it) =>
      seeAll(
        it,
        typed(it)
          .consumer({ from: "earliest", ...skip })
          .records(toEnd),
      ),
  },
  "a loop over batches": {
    covers: ofConsumers("batches"),
    view: "all",
    skipsExpired: true,
    async read(it) {
      for await (const batch of it.client.consumer(all).batches(toEnd)) {
        await seeAll(it, batch);
      }
    },
  },
  poll: {
    covers: ofConsumers("poll"),
    view: "all",
    skipsExpired: true,
    async read(it) {
      const consumer = it.client.consumer(all);
      while ((await consumer.lag()).some(({ lag }) => lag > 0)) {
        await seeAll(it, await consumer.poll({ timeoutMs: 100, maxRecords: 2 }));
      }
    },
  },
  "a consumer with keys": {
    covers: [],
    view: "all",
    isByKey: true,
    skipsExpired: true,
    read: (it) => seeAll(it, it.client.consumer({ ...all, keys: it.keys }).records(toEnd)),
  },
  "a consumer with the dashboard's options": {
    covers: [],
    view: "all",
    showsReplays: true,
    read: (it) =>
      seeAll(
        it,
        it.client.consumer({ ...all, onExpired: "deliver", onReplay: "deliver" }).records(toEnd),
      ),
  },
  "a consumer with keys that asks for replays": {
    covers: [],
    view: "live",
    isByKey: true,
    showsReplays: true,
    skipsExpired: true,
    read: (it) => seeAll(it, it.client.consumer({ ...all, keys: it.keys, onReplay: "deliver" })),
  },
  "a group's run": {
    covers: ofConsumers("run"),
    view: "live",
    group: "run",
    skipsExpired: true,
    ...skip,
    read: (it) =>
      typed(it)
        .consumer({ from: "earliest", group: "run", ...skip })
        .run(seeRecord(it)),
  },
  runBatches: {
    covers: ofConsumers("runBatches"),
    view: "all",
    skipsExpired: true,
    ...skip,
    read: async (it) =>
      await typed(it)
        .consumer({ from: "earliest", ...skip })
        .runBatches((records) => seeAll(it, records), toEnd),
  },
  "a queue's run": {
    covers: ["QueueConsumer.run", "TypedQueueConsumer.run"],
    view: "live",
    group: "workers",
    skipsExpired: true,
    ...skip,
    read: (it) =>
      typed(it)
        .consumer({ group: "workers", mode: "queue", ...skip })
        .run(seeRecord(it)),
  },
  "a queue's loop": {
    covers: ["QueueConsumer.records", "TypedQueueConsumer.records"],
    view: "live",
    group: "loopers",
    skipsExpired: true,
    read: (it) =>
      seeAll(it, it.client.consumer({ topics: TOPIC, group: "loopers", mode: "queue" })),
  },
  "a stream": {
    covers: [],
    view: "live",
    group: "stream",
    async read({ hear, runtime, see, signal, url }) {
      // Streams work only with the SDK of their own release.
      await using client = new Millrace({ bootstrap: url, runtime, logger: loggerFor(hear) });
      const streams = new Streams({ client, name: "stream" });
      const codec = nullable(text());
      streams
        .stream(client.topic(TOPIC, { key: codec, value: codec }))
        .filter(({ key, value }) => Boolean(see(key, value)))
        .to("output");
      signal.addEventListener("abort", () => void streams.close());
      await streams.run();
    },
  },
  "a table": {
    covers: ["Table.ready", "Table.get", "Table.has", "Table.entries"],
    view: "last",
    ...skip,
    read: (it) => seeTable(it, {}),
  },
  "a table with keys": {
    covers: [],
    view: "last",
    isByKey: true,
    ...skip,
    read: (it) => seeTable(it, { keys: it.keys }),
  },
  "table.update": {
    covers: ["Table.update"],
    view: "last",
    isByKey: true,
    onInvalid: "fail",
    read(it) {
      const table = it.client.table(TOPIC, skip);
      // The function throws what it has seen, so that nothing is stored.
      return eachKey((_, key) =>
        table.update(key, (value) => Promise.reject({ code: value ?? null })),
      )(it);
    },
  },
  "a key's read": {
    covers: ["KeyLog.read"],
    view: "all",
    isByKey: true,
    ...skip,
    read: eachKey(async (it, key) =>
      seeAll(it, (await it.client.key(typed(it), key).read(skip)).records),
    ),
  },
  "a key's read with last": {
    covers: [],
    view: "all",
    isByKey: true,
    read: eachKey(async (it, key) =>
      seeAll(it, (await it.client.key(TOPIC, key).read({ last: 3 })).records),
    ),
  },
  "a key's latest": {
    covers: ["KeyLog.latest"],
    view: "last",
    isByKey: true,
    ...skip,
    read: eachKey(async (it, key) =>
      seeAll(it, [(await it.client.key(typed(it), key).latest(skip)).record as Shown]),
    ),
  },
  "a key's watch": {
    covers: ["KeyLog.watch"],
    view: "live",
    isByKey: true,
    ...skip,
    read: eachKey((it, key) => seeAll(it, it.client.key(typed(it), key).watch(skip))),
  },
  "an append's version check": {
    covers: ["KeyLog.append"],
    view: "change",
    isByKey: true,
    read: eachKey(({ client, versions }, key) =>
      client.key(TOPIC, key).append({ value: LAST }, { expect: versions.get(key) ?? "none" }),
    ),
  },
  "a topic's page": {
    covers: ["GET /v1/topics/{topic}"],
    view: "all",
    read: (it) => seePage(it, "?offset=-1"),
  },
  "a topic's server-sent events": {
    covers: [],
    view: "live",
    read: (it) => seeEvents(it, "?offset=-1&live=sse"),
  },
  "a key's page": {
    covers: ["GET /v1/topics/{topic}/keys/{key}"],
    view: "all",
    isByKey: true,
    read: eachKey((it, key) => seePage(it, keyPath(key, ""))),
  },
  "a key's page with latest": {
    covers: [],
    view: "last",
    isByKey: true,
    read: eachKey((it, key) => seePage(it, keyPath(key, "?latest=true"))),
  },
  "a key's server-sent events": {
    covers: [],
    view: "live",
    isByKey: true,
    read: eachKey((it, key) => seeEvents(it, keyPath(key, "?live=sse"))),
  },
  "millrace consume": {
    covers: [],
    view: "all",
    read: (it) => seeCommand(it, ["consume", TOPIC, "--from", "earliest", "--until-end"]),
  },
  "millrace keys read": {
    covers: [],
    view: "all",
    isByKey: true,
    read: eachKey((it, key) => seeCommand(it, ["keys", "read", TOPIC, key])),
  },
};

export function loggerFor(hear: Reading["hear"]): Logger {
  const logger: Logger = {
    ...silentLogger,
    warn: (_, message) => hear(message),
    child: () => logger,
  };
  return logger;
}

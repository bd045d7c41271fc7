// Each public way to write, as one function that the rules call.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { KeyedTransaction, Tracing } from "millrace";
import { millrace } from "../../../support/cli/millrace.js";
import type { World } from "../../backups/world.js";
import { load, ownRoot } from "../../releases/checkout.js";
import type { Call, Open, Write, Written } from "./rules.js";
import { OUT, recordsOf, type Scene } from "./scene.js";

/** Streams and NestJS bring the SDK of their own checkout. They load before any virtual time runs. */
const root = process.env["MILLRACE_TABLES_SDK"] ?? ownRoot;
const built = (path: string) => import(pathToFileURL(join(root, "packages", path)).href);
const [ownSdk, { Streams }, { MillraceClientProxy }] = await Promise.all([
  load(root, "apps/sdk"),
  built("streams/dist/index.js"),
  built("nestjs/dist/transport/client-proxy.js"),
]);

type Scope = Pick<KeyedTransaction, "append" | "send">;
type Handle = (index: unknown, tx: Scope) => void;

/** No rule gives a record without a key to a way that needs one. */
const NO_KEY = Buffer.alloc(0);

const toOut = (record: Written, more?: object) => ({ topic: OUT, ...record, ...more });

const sendTo = (tx: Scope, record: Written, { onReusable, options }: Call): void => {
  tx.send(toOut(record, options));
  onReusable?.();
};

const appendTo =
  ({ client }: Scene) =>
  (tx: Scope, { key = NO_KEY, ...record }: Written, { onReusable, options }: Call): void => {
    tx.append(client.key(OUT, key), record, { expect: "any", ...options });
    onReusable?.();
  };

/** Each write becomes an input, whose handler calls `output`. It fails if that input gets a dead letter. */
async function byHandler(
  scene: Scene,
  output: typeof sendTo,
  start: (handle: Handle) => Promise<unknown>,
): Promise<Write> {
  for (const topic of ["in", "dead"]) {
    await scene.client.admin().createTopic(topic, { partitions: 1 });
  }
  const calls: [Written, Call][] = [];
  let failure: unknown;
  start((index, tx) => output(tx, ...(calls[Number(index)] as [Written, Call]))).catch((error) => {
    failure = error;
  });
  await scene.world?.simulation.sleep(5_000);
  const producer = scene.client.producer();
  return async (record, call) => {
    const value = String(calls.push([record, call]) - 1);
    await producer.send({ topic: "in", key: value, value });
    const letter = (await recordsOf(scene, "dead")).find((it) => it.text() === value);
    if (letter !== undefined || failure !== undefined) {
      throw failure ?? new Error(String(letter?.header("__dlq.errors.message")));
    }
  };
}

const byRun = (scene: Scene, output: typeof sendTo): Promise<Write> =>
  byHandler(scene, output, (handle) =>
    scene.client
      .consumer({ group: "g", topics: "in", from: "earliest" })
      .run((record, tx) => handle(record.json(), tx), {
        transactional: true,
        deadLetter: "dead",
        concurrency: 4,
        orderBy: "key",
      }),
  );

const tableOf = ({ client, sdk }: Scene) =>
  client.table(OUT, { key: sdk.bytes(), value: sdk.bytes() });

const lineOf = ({ headers = [], key, timestamp, value }: Partial<Written>): string =>
  JSON.stringify({
    key: key?.toString(),
    value: value?.toString(),
    timestamp,
    headers: headers.map((it) => ({ key: it.key, value: it.value.toString() })),
  });

async function post({ world }: Scene, path: string, body: string, headers: object): Promise<void> {
  const response = await (world as World).simulation
    .node("web")
    .request(`http://prod-1:9092/v1/topics/${OUT}${path}`, {
      method: "POST",
      headers: { "content-type": "application/x-ndjson", ...headers },
      body,
    });
  if (response.status >= 300) {
    throw new Error(`POST /v1/topics/${OUT}${path}: ${Buffer.from(response.body).toString()}`);
  }
}

async function produce({ options }: Scene, flags: string[], input: string | Buffer): Promise<void> {
  const { code, stderr } = await millrace(
    ["produce", OUT, "--bootstrap", String(options.bootstrap), ...flags],
    { input },
  );
  if (code !== 0) {
    throw new Error(stderr);
  }
}

/** A validator that has a JSON Schema, and so can be registered. */
const anyText = {
  "~standard": {
    version: 1 as const,
    vendor: "test",
    validate: (value: unknown) => ({ value }),
    jsonSchema: { input: () => ({ type: "string" }), output: () => ({ type: "string" }) },
  },
};

export const ways = {
  send({ client }, compression) {
    const producer = client.producer(compression);
    return (record, { options }) => producer.send(toOut(record), options);
  },
  list({ client }, compression) {
    const producer = client.producer(compression);
    return (record, { options }) => producer.send([toOut(record, options)]);
  },
  roundRobin({ client }, compression) {
    const producer = client.producer({ ...compression, partitioner: "roundRobin" });
    return (record, { options }) => producer.send(toOut(record, options));
  },
  delayed({ client }) {
    const producer = client.producer();
    return (record, { options }) => producer.send(toOut(record, { delayMs: 100 }), options);
  },
  typed({ client, sdk }, producer) {
    const topic = client.topic(OUT, { value: sdk.bytes(), producer });
    return (record, { options }) => topic.send(record, options);
  },
  async registered({ client }, producer) {
    const topic = client.topic(OUT, { value: anyText, register: true, producer });
    await topic.ready();
    return (record, { options }) =>
      topic.send({ ...record, ...options, value: record.value.toString() });
  },
  transaction:
    ({ client }, compression) =>
    (record, call) =>
      client.transaction((tx) => sendTo(tx, record, call), compression),
  traced({ options, sdk }, compression) {
    const tracing: Tracing = {
      traceSend: (records, send) => Promise.resolve(records).then(send),
      traceAttempt: async (_, work) => await work(),
    };
    const client = new sdk.Millrace({ ...options, tracing });
    return (record, call) => client.transaction((tx) => sendTo(tx, record, call), compression);
  },
  run: (scene) => byRun(scene, sendTo),
  append:
    ({ client }) =>
    ({ key = NO_KEY, ...record }, { options }) =>
      client.key(OUT, key).append(record, { expect: "any", ...options }),
  transactionAppend: (scene, compression) => (record, call) =>
    scene.client.transaction((tx) => appendTo(scene)(tx, record, call), compression),
  runAppend: (scene) => byRun(scene, appendTo(scene)),
  set(scene) {
    const table = tableOf(scene);
    return ({ key = NO_KEY, value }, { options }) => table.set(key, value, options);
  },
  delete(scene) {
    const table = tableOf(scene);
    return ({ key = NO_KEY, value }, { options }) =>
      options ? table.delete(key, options) : table.set(key, value);
  },
  update(scene) {
    const table = tableOf(scene);
    return ({ key = NO_KEY, value }, { options }) => table.update(key, () => value, options);
  },
  async job({ client, sdk }) {
    const queue = client.queue(sdk.defineQueue(OUT, { data: sdk.bytes() }));
    await queue.ready();
    return ({ value, ...fields }, { options }) => queue.add(value, { ...fields, ...options });
  },
  schedule:
    ({ client, world }) =>
    async (record, { options }) => {
      const { schedules } = client.admin();
      const id = String(record.key);
      const { nextAt } = await schedules.upsert({ id, ...toOut(record), everyMs: 10_000 }, options);
      const { simulation } = world as World;
      await simulation.sleep(nextAt - simulation.node("app").runtime().clock.nowMs() + 500);
      await schedules.delete(id);
    },
  stream: (scene) =>
    byHandler(scene, sendTo, (handle) => {
      const client = new ownSdk.Millrace(scene.options);
      const app = new Streams({ client, name: "app", deadLetter: "dead", retry: { attempts: 1 } });
      app
        .stream("in")
        .process(
          "write",
          ({ value }: { value: unknown }, context: Scope) => void handle(value, context),
        )
        .to(OUT);
      return app.run();
    }),
  nest({ options }) {
    const proxy = new MillraceClientProxy(options);
    return async ({ headers = [], ...record }) => {
      const event = {
        ...record,
        headers: Object.fromEntries(headers.map((it) => [it.key, it.value])),
      };
      await new Promise((complete, error) => proxy.emit(OUT, event).subscribe({ complete, error }));
    };
  },
  http: (scene) => (record) => post(scene, "", lineOf(record), {}),
  httpAppend:
    (scene) =>
    ({ key, ...record }, { options }) =>
      post(scene, `/keys/${key}`, lineOf(record), { "if-match": options ? '"none"' : '"any"' }),
  cli:
    (scene, { compression = "none" }) =>
    ({ headers = [], key, value }, { options }) =>
      produce(
        scene,
        [
          "--key",
          String(key),
          ...(options ? ["--expect", "none"] : ["--compression", compression]),
          ...headers.flatMap((it) => ["-H", `${it.key}=${it.value}`]),
        ],
        value,
      ),
  import: (scene) => (record) => produce(scene, ["--input-format", "records"], lineOf(record)),
} satisfies Record<string, Open>;

// The table of writes: every public way to store a record, against the producer's rules.

import type { Cell, Check, Row, Table } from "../table.js";
import { letterCells, resultCells, retryCells } from "./own-cells.js";
import { type Column, LIMIT, type Open, ruleOf, rules, type Traits } from "./rules.js";
import { inScene, OUT } from "./scene.js";
import { ways } from "./ways.js";

type Cells = Partial<Record<Column, Cell>>;

interface Way extends Traits {
  readonly open: Open;
  readonly isReal?: boolean;
}

const columns = Object.keys(rules) as Column[];
const config = { "key.index": "true", "retention.ms": "-1", "max.message.bytes": LIMIT };

function checkOf(way: Way, column: Column): Check {
  const { compression, expected, nodes, partitions = 1, run } = ruleOf(column);
  return {
    expected,
    run: (sdk) =>
      inScene(sdk, { nodes, isReal: way.isReal }, async (scene) => {
        await scene.client.admin().createTopic(OUT, { partitions, replicationFactor: 1, config });
        return await run(scene, await way.open(scene, compression ? { compression } : {}), way);
      }),
  };
}

const because = (reason: string, ...names: Column[]): Cells =>
  Object.fromEntries(names.map((name) => [name, reason]));

/** Each column has its rule's check, unless one of `exceptions` has another cell. */
const row = (covers: string[], way: Way | undefined, ...exceptions: Cells[]): Row => ({
  covers,
  cells: Object.assign(
    Object.fromEntries(way ? columns.map((column) => [column, checkOf(way, column)]) : []),
    ...exceptions,
  ),
});

const placing: Column[] = ["spreads records without a key", "avoids a partition without a leader"];
const ROOM = "leaves room for other partitions";
const OWN_FIELDS = "takes a program's own fields";
const options: Column[] = [
  "honours or refuses a transaction",
  "honours or refuses expect",
  OWN_FIELDS,
];

const keepsExpiry = (reason: string): Cells => because(reason, "inherits no expiry");
const ofLetters = keepsExpiry("It takes no list; forwarded-headers.test.ts has what it inherits.");
const hasKey = because("Each of its records has a key.", ...placing);
const noCodec = because(
  "It has no option for compression, and passes on no stored record.",
  "compresses",
);
const noOptions = because("It takes no options.", ...options);
const noObjects = because(
  "It takes no objects of a program.",
  "honours or refuses a transaction",
  OWN_FIELDS,
);
const noHeaders = because(
  "It takes no headers.",
  "claims no forwarded append id",
  "inherits no expiry",
);
const oneCommit = because(
  "All its output shares one commit with its offsets, so it waits as a whole.",
  ROOM,
);
const oneProducer = because(
  "Each command has one producer, whose row is that of send.",
  ...placing,
  ROOM,
);
const ofTable = { lacks: ["headers", "timestamp"] } as const;
const untimed = { lacks: ["timestamp"] } as const;
const imported: Way = { open: ways.import, isReal: true };

export const table: Table = {
  columns,
  rows: {
    send: row(["Producer.send"], { open: ways.send }),
    "send of a list": row([], { open: ways.list }),
    "send in turns": row([], { open: ways.roundRobin }),
    "typed send": row(["Topic.send", "TypedProducer.send"], { open: ways.typed }),
    "registered send": row([], { open: ways.registered }),
    "delayed send": row(
      [],
      { open: ways.delayed, ...untimed },
      because("The broker delivers a delayed record uncompressed.", "compresses"),
    ),
    transaction: row(["Millrace.transaction"], { open: ways.transaction }),
    "traced transaction": row([], { open: ways.traced }),
    "transactional run": row([], { open: ways.run }, oneCommit),
    append: row(["KeyLog.append"], { open: ways.append }, hasKey, noCodec),
    "append in a transaction": row([], { open: ways.transactionAppend }, hasKey),
    "append in a run": row([], { open: ways.runAppend }, hasKey, oneCommit),
    "table.set": row(["Table.set"], { open: ways.set, ...ofTable }, hasKey, noCodec, noHeaders),
    "table.delete": row(
      ["Table.delete"],
      { open: ways.delete, ...ofTable },
      because(
        "A tombstone takes the way of set.",
        ...columns.filter((it) => !it.startsWith("honours")),
      ),
    ),
    "table.update": row(
      ["Table.update"],
      { open: ways.update, ...ofTable },
      hasKey,
      noCodec,
      noHeaders,
    ),
    job: row(
      ["Queue.add"],
      { open: ways.job, ...untimed },
      noCodec,
      because("Both id and transaction are its own options.", OWN_FIELDS),
    ),
    result: row(
      [],
      undefined,
      hasKey,
      noOptions,
      noHeaders,
      resultCells,
      because("Its writer is a producer, whose row is that of send.", ROOM),
    ),
    schedule: row(
      ["Queue.schedule", "Schedules.upsert"],
      { open: ways.schedule, ...untimed },
      noCodec,
      because(
        "The broker places and delivers its runs, as it does delayed records.",
        ...placing,
        ROOM,
      ),
    ),
    "stream's output": row([], { open: ways.stream }, oneCommit),
    "dead letter": row(
      [],
      undefined,
      ofLetters,
      noOptions,
      letterCells,
      because(
        "A letter is never given up: its topic's limit is raised, or it waits.",
        "names the limit",
        "fails only the cause of a refusal",
      ),
      because("Its bytes are those of a fetched record.", "keeps the bytes of its call"),
      because("Its writer is a producer, whose row is that of send.", ...placing, ROOM),
    ),
    "retry of a job": row(
      ["Queue.retry", "Queue.retryFailed"],
      undefined,
      ofLetters,
      noOptions,
      retryCells,
      because("Its bytes are those of a fetched record.", "keeps the bytes of its call"),
      because("The retries of a queue take turns under one lock.", ROOM),
      because("It returns to the partition of the failed job.", ...placing),
    ),
    NestJS: row([], { open: ways.nest, ...untimed }, noCodec, noOptions),
    "HTTP send": row(["POST /v1/topics/{topic}"], { open: ways.http }, noCodec, noOptions),
    "HTTP append": row(
      ["POST /v1/topics/{topic}/keys/{key}"],
      { open: ways.httpAppend },
      hasKey,
      noCodec,
      noObjects,
    ),
    "millrace produce": row(
      [],
      { open: ways.cli, isReal: true, ...untimed },
      keepsExpiry("It stores the headers that its user types."),
      noObjects,
      oneProducer,
    ),
    "millrace produce --input-format records": row(
      [],
      imported,
      keepsExpiry("An import stores the same record again."),
      noOptions,
      oneProducer,
      {
        // A copied history keeps its append ids, so the later append is a duplicate.
        "claims no forwarded append id": {
          ...checkOf(imported, "claims no forwarded append id"),
          expected: ["a"],
        },
      },
    ),
  },
};

// An application as a graph of nodes. Each task creates its own operators from these nodes.

import { refusal } from "@millrace/client-core";
import type { TakenRecord } from "@millrace/client-producer";
import type { SchemaStamp } from "@millrace/client-schemas";
import type { ConsumerRecord, RecordHeader } from "millrace";
import type { OperatorState } from "../state/operator-state.js";
import type { OutputSchemas, TopicSerde } from "./topic-serde.js";

/** A record on its way through the operators. */
export interface StreamRecord<Key, Value> {
  readonly key: Key;
  readonly value: Value;
  /** The event time, in milliseconds since 1970. */
  readonly timestamp: number;
  /** The headers of the input record. The results of windows and timers have none. */
  readonly headers: readonly RecordHeader[];
}

/** The typed API guarantees that connected operators agree on their keys and values. */
// biome-ignore lint/suspicious/noExplicitAny: the graph connects operators of all types
export type Untyped = any;

/** Passes a record on. `id` is the packed key, which addresses state and is written to topics. */
export type Push = (record: StreamRecord<Untyped, Untyped>, id: string | null) => void;

/** A record that came too late for a window or a join. */
export interface Lateness {
  readonly store: string;
  readonly timestamp: number;
  /** The operator's topic for late records. */
  readonly keptIn: string | undefined;
  /** False if some of the record's hopping windows were still open. */
  readonly isLeftOut: boolean;
}

/** The services of a task for its operators. */
export interface TaskContext {
  state(name: string): OperatorState;
  send(record: TakenRecord): void;
  /** False in `testStreams`, whose records have no schema ids. */
  readonly hasSchemaIds: boolean;
  /** Returns undefined while the ids are unknown; the current step then runs again later. */
  stampsOf(output: OutputSchemas): readonly SchemaStamp[] | undefined;
  partitionsOf(topic: string): number;
  noteLate(lateness: Lateness): void;
  /**
   * Checks the partition of the current record, whose key addresses a store.
   * @throws FatalError if the key's records may be in several partitions
   */
  checkKey(): void;
  readonly warnings: {
    readonly isEmpty: boolean;
    add(subject: string, text: string): void;
    delete(subject: string): void;
  };
}

export interface Operator {
  /** One function for each parent; the one function of an input's node gets the topic's records. */
  readonly inputs: readonly Push[];
  /** Handles an entry that is due. It must delete the entry, or set it again. */
  fire?(key: string, dueAt: number): void;
  /** Removes the cause of a `fire` that failed finally. Default: the entry is deleted. */
  discard?(key: string): void;
  /** Returns the content for the dead letter of such a `fire`. Default: the entry's value. */
  contentOf?(key: string): string;
}

/** One of a node's outputs. */
export interface Output {
  readonly node: Node;
  readonly port: number;
  /** The output's records may be this much older than the node's event time. */
  readonly delayMs: number;
}

/** A topic that the application reads. */
export interface Input {
  readonly topic: string;
  readonly role: "stream" | "table" | "keyBy";
  /** The partition count that the user chose for a `keyBy` topic. */
  readonly partitions?: number | undefined;
  /** The table's topic whose records this `keyBy` topic moves. */
  readonly copiesTable?: string | undefined;
  /** The event time is the result of the option `timestamp`, and not a sender's clock. */
  readonly computesTime?: boolean;
  readonly key: TopicSerde;
  readonly value: TopicSerde;
  /** @throws MillraceError `INVALID_RECORD`; SchemaNeeded */
  decode(
    record: ConsumerRecord,
    hasSchemaIds: boolean,
  ): { record: StreamRecord<unknown, unknown>; id: string | null };
}

export interface Node {
  readonly parents: readonly Output[];
  readonly input?: Input;
  /** The node's state. A change of `kind` makes the stored entries unusable. */
  readonly store?: { readonly name: string; readonly kind: string };
  /** The table whose state this node reads. */
  readonly table?: Node;
  /** The `keyBy` topic that this node writes. */
  readonly repartitionsTo?: string;
  /** The output topics that this node writes, if they are set. */
  readonly sinks?: readonly ({ readonly topic: string } | undefined)[];
  /** `emit` and `emitFinal` are the ports 0 and 1. */
  create(task: TaskContext, emit: Push, emitFinal: Push): Operator;
}

export const outputOf = (node: Node, port = 0, delayMs = 0): Output => ({ node, port, delayMs });

const RESERVED = ["changelog", "topology"];

export class Graph {
  readonly name: string;
  /** Each node comes after its parents. */
  readonly nodes: Node[] = [];
  /** The topics of `to` and `late`, with the serdes that `testStreams` reads them with. */
  readonly sinks = new Map<string, { key: TopicSerde; value: TopicSerde }>();
  #isFrozen = false;

  constructor(name: string) {
    this.name = name;
  }

  get inputs(): Input[] {
    return this.nodes.flatMap(({ input }) => input ?? []);
  }

  /** Returns whether an operator takes the records of a node. */
  hasChildren(node: Node): boolean {
    return this.nodes.some(({ parents }) => parents.some((parent) => parent.node === node));
  }

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  add(node: Node): Node {
    const { input, parents, store, table } = node;
    if (this.#isFrozen) {
      throw refusal(`${this.name} has started; add all operators before run() or testStreams()`);
    }
    const used = [...parents.map((parent) => parent.node), ...(table ? [table] : [])];
    if (!used.every((each) => this.nodes.includes(each))) {
      throw refusal(`${this.name} cannot use a stream or a table of another application`);
    }
    if (input !== undefined && this.inputs.some(({ topic }) => topic === input.topic)) {
      throw refusal(`${this.name} reads ${input.topic} twice; use one stream in both places`);
    }
    if (store !== undefined && this.nodes.some((each) => each.store?.name === store.name)) {
      throw refusal(`${this.name} has two stores named "${store.name}"; rename one`);
    }
    this.nodes.push(node);
    return node;
  }

  /** Returns the name of a `keyBy` topic. @throws MillraceError `INVALID_CONFIG_VALUE` */
  keyByTopic(name: string): string {
    const topic = `${this.name}.${name}`;
    if (RESERVED.includes(name) || this.inputs.some((input) => input.topic === topic)) {
      throw refusal(`keyBy: the topic ${topic} is in use; choose another name`);
    }
    return topic;
  }

  /** @throws MillraceError `INVALID_CONFIG_VALUE` for an application without inputs */
  freeze(): void {
    if (this.nodes.length === 0) {
      throw refusal(`${this.name} reads no topic; call stream() or table() first`);
    }
    this.#isFrozen = true;
  }
}

/** Returns the topics whose records reach a node without passing through another topic. */
export function topicsOf(node: Node): string[] {
  const upstream = new Set([node]);
  for (const { parents } of upstream) {
    for (const parent of parents) {
      upstream.add(parent.node);
    }
  }
  return [...upstream].flatMap(({ input }) => input?.topic ?? []).sort();
}

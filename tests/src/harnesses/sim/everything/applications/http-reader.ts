// Follows a topic over HTTP. Its cursor moves with it to every other cluster.

import type { Site } from "../../site.js";
import { demand, demandSoon } from "../guarantees.js";
import { Application, type Context, type Run } from "./application.js";

const GUARANTEE = "A cursor never silently skips or repeats";

interface Page {
  readonly cursor: string;
  readonly records?: readonly { readonly value: string }[];
}

export class HttpReader extends Application {
  readonly #topic: string;
  readonly #read = new Set<string | null>();
  /** The values that the last status 410 allows to come once more. */
  #repeatable = new Set<string | null>();
  #cursor = "-1";
  /** An operator has trimmed or replaced the topic, so that status 410 may lead to its start. */
  #mayStartOver = false;

  constructor(context: Context, topic: string) {
    super(context, `${topic}-browser`);
    this.#topic = topic;
  }

  expectStartOver(): void {
    this.#mayStartOver = true;
  }

  /** Gives the cursor up. The reader must be stopped. */
  forget(): void {
    this.#cursor = "-1";
    this.#read.clear();
  }

  override async check(site: Site): Promise<void> {
    const skipped = (await site.records(this.#topic)).find(({ value }) => !this.#read.has(value));
    demandSoon(GUARANTEE, skipped === undefined, `${skipped?.value} is not read`);
    const lost = this.#lostValues()[0];
    demandSoon(GUARANTEE, lost === undefined, `the reader is not told that ${lost} is lost`);
  }

  protected async run({ signal, site }: Run): Promise<void> {
    const { simulation } = this;
    await this.repeat(signal, 600, async () => {
      const broker = site.machines[simulation.random.below(site.machines.length)]?.name;
      const url = `http://${broker}:9092/v1/topics/${this.#topic}?offset=${this.#cursor}`;
      const request = simulation.node(`${this.#topic}-browser`).request(url);
      const response = await Promise.race([
        request.catch(() => undefined),
        simulation.sleep(3_000),
      ]);
      if (response?.status === 200 || response?.status === 410) {
        this.#take(response.status, String(response.body));
      }
    });
  }

  #take(status: number, body: string): void {
    const { cursor, records = [] } = JSON.parse(body) as Page;
    if (status === 410) {
      const lost = this.#lostValues();
      demand(GUARANTEE, this.#mayStartOver || lost.length > 0, `a valid cursor got ${body}`);
      for (const value of lost) {
        this.#read.delete(value);
      }
      if (this.#mayStartOver) {
        this.#forgetFrom(cursor);
      }
      this.#repeatable = new Set(this.#mayStartOver ? this.#read : []);
    }
    for (const { value } of records) {
      demand(
        GUARANTEE,
        !this.#read.has(value) || this.#repeatable.delete(value),
        `${value} is read again`,
      );
      this.#read.add(value);
    }
    this.#cursor = cursor;
  }

  /** A restored topic answers before the history has learnt which of its records are lost. */
  #forgetFrom(cursor: string): void {
    const history = this.checker.history(this.#topic);
    // A partition's position follows its witness.
    const offsets = new Map(
      cursor
        .split("~")
        .slice(1)
        .map((entry) => entry.split(".").map((it) => Number.parseInt(it, 36)) as [number, number]),
    );
    for (const [partition, offset] of offsets) {
      for (const value of this.#read) {
        const place = history.entry(value)?.place;
        if (place !== undefined && place.partition === partition && place.offset >= offset) {
          this.#read.delete(value);
        }
      }
    }
  }

  #lostValues(): (string | null)[] {
    const history = this.checker.history(this.#topic);
    return [...this.#read].filter((value) => history.entry(value)?.absence !== undefined);
  }
}

// Writes sorted entries as a run's file, in one pass and with little memory.

import type { Compute, FileHandle } from "@millrace/runtime";
import { writeFully } from "../files/files.js";
import { FIELDS, HASH, KINDS, kindOf, OFFSET, SECOND } from "./entries.js";
import {
  addToBlock,
  blockOf,
  encodeRunHeader,
  filterPagesFor,
  PAGE_BYTES,
  PAGE_ENTRIES,
  PERIODS,
  pageOfBlock,
  pagesFor,
  periodSeconds,
  type RunHeader,
  sealPage,
  setEntry,
  setSecond,
  viewOf,
} from "./run-format.js";

/** One sync of a whole large run would hold up those of the logs, and look like a hanging disk. */
const SYNC_ENTRIES = 256 * 1024;

/** A run before it is written. Its `count` is an upper bound. */
export type RunPlan = Omit<RunHeader, "counts" | "filterPages">;

interface Target {
  readonly file: FileHandle;
  readonly compute: Pick<Compute, "crc32c">;
  readonly plan: RunPlan;
}

/** Pages that follow each other in the file, and are filled in that order. */
class Section {
  readonly #target: Target;
  readonly #firstPage: number;
  /** The pages from number `#written` on. */
  readonly #pages: DataView[] = [];
  readonly #free: DataView[] = [];
  #written = 0;

  constructor(target: Target, firstPage: number) {
    this.#target = target;
    this.#firstPage = firstPage;
  }

  page(number: number): DataView {
    while (this.#written + this.#pages.length <= number) {
      this.#pages.push(this.#free.pop() ?? viewOf(new Uint8Array(PAGE_BYTES)));
    }
    return this.#pages[number - this.#written] as DataView;
  }

  /** Writes the pages before `end`; by default all but the one that is being filled. */
  async write(end = this.#written + this.#pages.length - 1): Promise<void> {
    if (end <= this.#written) {
      return;
    }
    const { compute, file, plan } = this.#target;
    this.page(end - 1);
    const first = this.#firstPage + this.#written;
    const views = this.#pages.splice(0, end - this.#written);
    const pages = views.map(({ buffer }) => new Uint8Array(buffer));
    this.#written = end;
    for (const [index, page] of pages.entries()) {
      sealPage(page, plan.salt + first + index, compute);
    }
    await writeFully(file, pages, first * PAGE_BYTES);
    for (const page of pages) {
      page.fill(0);
    }
    this.#free.push(...views);
  }
}

export class RunWriter {
  readonly #target: Target;
  readonly #filterPages: number;
  readonly #filter: Section;
  readonly #entries: Section;
  readonly #fences: { readonly hash: number; readonly delta: number }[] = [];
  readonly #counts = new Uint32Array(KINDS * PERIODS);
  #count = 0;
  #syncedCount = 0;

  constructor(target: Target) {
    this.#target = target;
    this.#filterPages = filterPagesFor(target.plan.count);
    this.#filter = new Section(target, 1);
    this.#entries = new Section(target, 1 + this.#filterPages);
  }

  /** Takes the next entries, and leaves out those before the run's first offset. */
  async add(entries: Float64Array): Promise<void> {
    this.#encode(entries);
    await this.#filter.write();
    await this.#entries.write();
    if (this.#count - this.#syncedCount >= SYNC_ENTRIES) {
      this.#syncedCount = this.#count;
      await this.#target.file.sync();
    }
  }

  async finish(): Promise<RunHeader> {
    const { compute, file, plan } = this.#target;
    const filterPages = this.#filterPages;
    const entryPages = this.#fences.length;
    await this.#filter.write(filterPages);
    await this.#entries.write(entryPages);
    const fences = new Section(this.#target, 1 + filterPages + entryPages);
    for (const [index, { delta, hash }] of this.#fences.entries()) {
      setEntry(fences.page(Math.floor(index / PAGE_ENTRIES)), index % PAGE_ENTRIES, hash, delta);
    }
    await fences.write(pagesFor(entryPages));
    const header = { ...plan, count: this.#count, counts: this.#counts, filterPages };
    await writeFully(file, [encodeRunHeader(header, compute)], 0);
    return header;
  }

  #encode(entries: Float64Array): void {
    const { plan } = this.#target;
    const { from, minSecond } = plan;
    const period = periodSeconds(plan);
    for (let at = 0; at < entries.length; at += FIELDS) {
      const hash = entries[at + HASH] as number;
      const delta = (entries[at + OFFSET] as number) - from;
      const second = entries[at + SECOND] as number;
      if (delta < 0) {
        continue;
      }
      const slot = this.#count++ % PAGE_ENTRIES;
      if (slot === 0) {
        this.#fences.push({ hash, delta });
      }
      const page = this.#entries.page(this.#fences.length - 1);
      setEntry(page, slot, hash, delta);
      setSecond(page, slot, second);
      const block = blockOf(hash, this.#filterPages);
      addToBlock(this.#filter.page(pageOfBlock(block)), block, hash);
      (this.#counts[kindOf(hash) * PERIODS + (((second - minSecond) / period) | 0)] as number)++;
    }
  }
}

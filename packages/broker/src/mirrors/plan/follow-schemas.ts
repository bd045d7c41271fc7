// Imports the source's schemas with their ids. The import never overwrites or removes a schema.

import { textBytes } from "@millrace/client-core";
import { SchemaImport } from "@millrace/schema-registry";
import type { Source, SourceView } from "../remote/source.js";
import type { MirrorServices } from "../worker.js";

const PAGE_VERSIONS = 200;
/** A new right on a subject does not change the source's log, so the import is also repeated. */
const REFRESH_MS = 600_000;

interface Version {
  readonly subject: string;
  readonly version: number;
}

const jsonBytes = (value: unknown): Uint8Array => textBytes(JSON.stringify(value));

export class SchemaFollower {
  readonly #services: MirrorServices;
  readonly #source: Source;
  #imported = { endOffset: -1, atMs: 0 };

  constructor(services: MirrorServices, source: Source) {
    this.#services = services;
    this.#source = source;
  }

  async follow({ schemasEndOffset: endOffset }: SourceView): Promise<void> {
    const { broker, own, registry } = this.#services;
    const atMs = broker.runtime.clock.monotonicMs();
    const isCurrent =
      endOffset === this.#imported.endOffset && atMs - this.#imported.atMs < REFRESH_MS;
    if (endOffset < 0 || isCurrent) {
      return;
    }
    const parts = await this.#read();
    // A conflict in any part must show before the first is written.
    for (const validateOnly of ["true", "false"]) {
      const parameters = new Map([["validateOnly", validateOnly]]);
      for (const body of parts) {
        const request = { operation: "importRecords", subject: "", parameters, body } as const;
        await registry.execute(request, own.caller);
      }
    }
    this.#imported = { endOffset, atMs };
  }

  /** Reads the versions that the mirror's login may read, and their subjects' compatibility. */
  async #read(): Promise<string[]> {
    const collected = new SchemaImport(this.#services.broker.runtime.compute);
    const subjects = new Set<string>();
    for (let offset = 0, isFull = true; isFull; offset += PAGE_VERSIONS) {
      const path = `/schemas?deleted=true&offset=${offset}&limit=${PAGE_VERSIONS}`;
      const versions = ((await this.#source.readRegistry?.(path)) ?? []) as readonly Version[];
      for (const [index, value] of versions.entries()) {
        const { subject, version } = value;
        const key = { keytype: "SCHEMA", subject, version };
        collected.add(offset + index, jsonBytes(key), jsonBytes(value));
        subjects.add(subject);
      }
      isFull = versions.length === PAGE_VERSIONS;
    }
    for (const subject of subjects) {
      const config = await this.#source.readRegistry?.(`/config/${encodeURIComponent(subject)}`);
      if (config !== undefined) {
        collected.add(0, jsonBytes({ keytype: "CONFIG", subject }), jsonBytes(config));
      }
    }
    return collected.parts();
  }
}

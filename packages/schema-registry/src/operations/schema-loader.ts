// Parses schemas together with their references, for one request.

import { inSlices } from "@millrace/schema-formats";
import { type ParsedSchema, parseSchema } from "../formats/format.js";
import { loadFormat } from "../formats/load-format.js";
import { DEPTH_MAX, REFERENCED_LENGTH_MAX } from "../limits.js";
import { invalidSchema } from "../registry-error.js";
import type { Content, Version } from "../state/records.js";
import { referencedSubject } from "../state/subject-names.js";
import type { Call } from "./call.js";

interface Loaded {
  readonly parsed: ParsedSchema;
  /** The length of the longest chain of references below the schema. */
  readonly height: number;
}

const tooDeep = (): Error => invalidSchema(`references are nested deeper than ${DEPTH_MAX} levels`);

export class SchemaLoader {
  readonly #call: Call;
  readonly #referenced = new Map<Version, Loaded>();
  #referencedLength = 0;

  constructor(call: Call) {
    this.#call = call;
  }

  /**
   * @param subject the subject that holds the content
   * @throws RegistryError `invalidSchema`
   */
  async parse(content: Content, subject: string): Promise<ParsedSchema> {
    return (await this.#load(content, subject, [])).parsed;
  }

  async #load(content: Content, subject: string, chain: readonly Version[]): Promise<Loaded> {
    const references = new Map<string, ParsedSchema>();
    let height = 0;
    for (const { name, subject: given, version } of content.references) {
      const target = this.#call.state.version(referencedSubject(given, subject), version);
      if (target?.schemaType !== content.schemaType) {
        const problem = target === undefined ? "does not exist" : `is ${target.schemaType}`;
        throw invalidSchema(`the reference "${name}" (${given}, version ${version}) ${problem}`);
      }
      const loaded = this.#referenced.get(target) ?? (await this.#loadReference(target, chain));
      references.set(name, loaded.parsed);
      height = Math.max(height, loaded.height + 1);
    }
    if (height > DEPTH_MAX) {
      throw tooDeep();
    }
    const format = await loadFormat(content.schemaType);
    const parsed = await inSlices(
      parseSchema(format, content.schema, references),
      this.#call.pause,
    );
    return { parsed, height };
  }

  async #loadReference(target: Version, chain: readonly Version[]): Promise<Loaded> {
    if (chain.includes(target)) {
      const names = [...chain, target].map(({ subject }) => subject);
      throw invalidSchema(`the references are cyclic: ${names.join(" -> ")}`);
    }
    if (chain.length >= DEPTH_MAX) {
      throw tooDeep();
    }
    this.#referencedLength += target.schema.length;
    if (this.#referencedLength > REFERENCED_LENGTH_MAX) {
      throw invalidSchema(`the referenced schemas exceed ${REFERENCED_LENGTH_MAX} characters`);
    }
    const loaded = await this.#load(target, target.subject, [...chain, target]);
    this.#referenced.set(target, loaded);
    return loaded;
  }
}

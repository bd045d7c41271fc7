// Finds the types of a .proto file and its references, by name and by position.

import {
  type Container,
  type Definition,
  finish,
  isMapEntry,
  type LinkedExtension,
  type LinkedFile,
  linkProto,
  parseProto,
} from "@millrace/schema-formats";
import { DataError, parsing } from "../encoding/data-error.js";
import { parseWithReferences, type SchemaSource } from "../schema-serde.js";

/** Returns the type that a name means in a scope; failing that, one whose name ends like it. */
function search(types: readonly Definition[], name: string, scope: string): Definition | undefined {
  const ending = name.startsWith(".") ? name : `.${name}`;
  const matches = types.filter(({ fullName }) => `.${fullName}`.endsWith(ending));
  const prefixOf = ({ fullName }: Definition): string => `.${fullName}`.slice(0, -ending.length);
  const inScope = matches
    .filter((each) =>
      `${name === ending || scope === "" ? "" : `.${scope}`}.`.startsWith(`${prefixOf(each)}.`),
    )
    .sort((one, other) => other.fullName.length - one.fullName.length);
  return inScope[0] ?? (name === ending ? undefined : matches[0]);
}

/** A file that only re-exports another file stands for that file, as in Confluent's serializers. */
function effectiveFile(file: LinkedFile): LinkedFile {
  const [first, second] = file.qualified.imports;
  const isWrapper = file.own.size === 0 && first?.modifier === "public" && second === undefined;
  return (isWrapper && file.imported.get(first.path)) || file;
}

export class ProtoTypes {
  /** The file whose messages records can hold. */
  readonly #main: LinkedFile;
  readonly #all: readonly Definition[];
  readonly #extensions = new Map<string, LinkedExtension[]>();
  readonly #builtIn = new Set<Definition>();

  /** @throws DataError */
  constructor(source: SchemaSource) {
    const given = new Set<LinkedFile>();
    const root = parsing(() =>
      parseWithReferences<LinkedFile>(source, (text, references) => {
        const file = linkProto(finish(parseProto(text, true)), references, true);
        given.add(file);
        return file;
      }),
    );
    const files = new Set(given);
    for (const file of files) {
      for (const imported of file.imported.values()) {
        files.add(imported);
      }
      for (const definition of given.has(file) ? [] : file.own.values()) {
        this.#builtIn.add(definition);
      }
    }
    this.#main = effectiveFile(root);
    this.#all = [...files].flatMap(({ own }) => [...own.values()]);
    for (const extension of [...files].flatMap(({ extensions }) => extensions)) {
      const others = this.#extensions.get(extension.extendee) ?? [];
      this.#extensions.set(extension.extendee, others);
      others.push(extension);
    }
  }

  isBuiltIn(definition: Definition): boolean {
    return this.#builtIn.has(definition);
  }

  extensionsOf({ fullName }: Definition): readonly LinkedExtension[] {
    return this.#extensions.get(`.${fullName}`) ?? [];
  }

  /** Finds a type that its user does not import, as when a program lists references side by side. */
  find(name: string, user: Definition): Definition {
    const found = search(this.#all, name, user.fullName);
    if (found === undefined) {
      throw new DataError(`the type ${name} is not defined; add its file to the references`);
    }
    return found;
  }

  messageNamed(fullName: string): Definition | undefined {
    return this.#all.find((each) => each.kind === "message" && each.fullName === fullName);
  }

  /** Returns the path of a message, by its name with or without the package. */
  indexesOf(name: string): readonly number[] {
    const { own, qualified } = this.#main;
    const messages = [...own.values()].filter(({ kind }) => kind === "message");
    const found = search(messages, name, qualified.name);
    if (found === undefined) {
      throw new DataError(`the schema has no message ${name}`);
    }
    const indexes: number[] = [];
    let parent: Container | undefined = qualified;
    for (const part of found.fullName.slice(qualified.name.length).split(".").filter(Boolean)) {
      const index: number = parent?.messages.findIndex((each) => each.name === part) ?? -1;
      indexes.push(index);
      parent = parent?.messages[index];
    }
    return indexes;
  }

  /**
   * Returns whether the path means another message if its writer counted the entry types of maps,
   * which this schema's text does not declare.
   */
  isAmbiguous(indexes: readonly number[]): boolean {
    return indexes.some((index, depth) => {
      const parent = depth > 0 && index > 0 && this.messageAt(indexes.slice(0, depth)).declaration;
      return (
        parent !== false &&
        "messages" in parent &&
        !parent.messages.some(isMapEntry) &&
        parent.fields.some(({ keyType }) => keyType !== undefined)
      );
    });
  }

  messageAt(indexes: readonly number[]): Definition {
    const { own, qualified } = this.#main;
    let parent: Container = qualified;
    let fullName = qualified.name;
    for (const index of indexes) {
      const { messages } = parent;
      let child = messages[index];
      // No record holds a map entry, so the writer of such a path did not count entry types.
      if (child !== undefined && isMapEntry(child)) {
        child = messages.filter((each) => !isMapEntry(each))[index] ?? child;
      }
      if (child === undefined) {
        throw new DataError(`the schema has no message at the path ${indexes.join(".")}`);
      }
      parent = child;
      fullName = fullName === "" ? child.name : `${fullName}.${child.name}`;
    }
    const found = own.get(fullName);
    if (found === undefined) {
      throw new DataError("the path of the message is empty");
    }
    return found;
  }
}

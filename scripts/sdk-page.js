// Renders the one-page reference of a package. Each type is described once: inside the member that
// uses it, or, if several do, under a heading behind the first of them.

import { slugOf } from "./heading-slug.js";
import { features } from "./sdk-features.js";
import { modelOf } from "./sdk-model.js";

/** @typedef {import("./sdk-model.js").Member} Member */
/** @typedef {import("./sdk-model.js").Type} Type */

/** @param {string} name the package's @returns {string} */
const introduction = (name) => `# Reference: \`${name.replace(/^@/, "")}\`

<!-- Generated from the doc comments by \`npm run docs:update\`. -->

The [SDK](sdk.md), [streams](sdk-streams.md) and the [test broker](sdk-testing.md) each have a page with all their classes, methods, options and functions.
A \`Duration\` is milliseconds, or [a text with a unit](limits.md#times-sizes-and-other-values) such as \`"5s"\`. [Errors](errors.md) lists the error codes.
Guides describe the entries for [a page that only reads](../guides/browser.md#a-page-that-only-reads), [Avro and Protobuf](../guides/schema-registry.md#avro-and-protobuf), [OpenTelemetry](../guides/tracing.md) and [NestJS](../guides/frameworks.md).`;

/** @param {Member} member @returns {string} */
const codeOf = ({ forms }) => forms.map(({ code }) => code).join("\n");

/** @param {Member} member @returns {string} */
const descriptionOf = ({ forms }) =>
  [...new Set(forms.map(({ description }) => description))].join(" ").trim();

/** @param {string[]} parts @returns {string} */
const sentences = (...parts) => parts.filter(Boolean).join(" ");

/** @param {string} code @returns {string} */
const quoted = (code) => (code.includes("`") ? `\`\` ${code} \`\`` : `\`${code}\``);

/** @param {string} term @param {string} text @returns {string} an item of a list */
const itemOf = (term, text) => (text === "" ? `- ${term}` : `- ${term}: ${text}`);

class Page {
  /** @type {string[]} */
  #blocks = [];
  /** @type {string[]} the slugs of all headings so far */
  #slugs = [];
  #anchor = "";
  /** @type {Map<string, string>} the anchor under which each described type stands */
  #anchors = new Map();
  /** @type {Map<string, number>} the number of members and aliases that name each type */
  #uses = new Map();
  /** @type {string[]} the shared types that the current section has named */
  #pending = [];
  #types;
  #functions;
  #entries;

  /** @param {ReturnType<typeof modelOf>} model @param {string[]} entries of all chapters */
  constructor({ functions, types }, entries) {
    this.#types = new Map(types.map((type) => [type.name, type]));
    this.#functions = functions;
    this.#entries = new Set(entries);
    const members = [...functions, ...types.flatMap((type) => type.members)];
    // A set, because an inherited member is no further use.
    const codes = new Set([...members.map(codeOf), ...types.map(({ alias }) => alias)]);
    for (const name of [...codes].flatMap((code) => this.#typesIn(code))) {
      this.#uses.set(name, (this.#uses.get(name) ?? 0) + 1);
    }
  }

  /** @param {string} title @param {string[]} entries */
  addChapter(title, entries) {
    this.#addHeading("##", title);
    for (const entry of entries) {
      const [name = "", method] = entry.split(".");
      const type = this.#types.get(name);
      const member = (type?.members ?? this.#functions).find(
        (each) => each.name === (method ?? name),
      );
      if (type !== undefined && method === undefined) {
        this.#addType("###", type);
      } else if (member !== undefined) {
        this.#addMethod("###", entry, member);
      } else {
        throw new Error(`scripts/sdk-features.js names ${entry}, which is not exported`);
      }
    }
  }

  /** Adds the exports that no chapter has reached. */
  addRest() {
    const functions = this.#functions.filter(({ name }) => !this.#entries.has(name));
    const types = [...this.#types.values()].filter(({ name }) => !this.#anchors.has(name));
    if (functions.length + types.length > 0) {
      const names = functions.map(({ name }) => name);
      this.addChapter("Other exports", names);
      this.#pending.push(...types.map(({ name }) => name));
      this.#addPending("###");
    }
  }

  /** @returns {string} */
  toString() {
    return this.#blocks
      .filter(Boolean)
      .join("\n\n")
      .replace(/\[(\w+)\]\(#\)/g, (_, name) => `[${name}](#${this.#anchors.get(name)})`);
  }

  /** @param {string} code @returns {string[]} */
  #typesIn(code) {
    return [...new Set(code.match(/\b[A-Z]\w+/g))].filter((name) => this.#types.has(name));
  }

  /** @param {string} level @param {string} title */
  #addHeading(level, title) {
    const slug = slugOf(title);
    const repeats = this.#slugs.filter((earlier) => earlier === slug).length;
    this.#slugs.push(slug);
    this.#anchor = repeats === 0 ? slug : `${slug}-${repeats}`;
    this.#blocks.push(`${level} ${title}`);
  }

  /** @param {string} level @param {Type} type */
  #addType(level, type) {
    this.#addHeading(level, type.name);
    const members = type.members.filter(({ name }) => !this.#entries.has(`${type.name}.${name}`));
    const { own, text } = this.#introduce({ ...type, members });
    const methods = own.filter(({ isMethod }) => isMethod && this.#entries.has(type.name));
    const items = own.filter((member) => !methods.includes(member));
    this.#blocks.push(text.paragraph, [...text.items, ...this.#itemsOf(items)].join("\n"));
    this.#addPending("####");
    for (const method of methods) {
      this.#addMethod("####", `${type.name}.${method.name}`, method);
    }
  }

  /** @param {string} level @param {string} title @param {Member} method */
  #addMethod(level, title, method) {
    this.#addHeading(level, `${title}()`);
    const { items, links } = this.#explain(codeOf(method));
    const paragraphs = method.forms.flatMap(({ code, description }) => [quoted(code), description]);
    this.#blocks.push(...paragraphs.slice(0, -1), sentences(paragraphs.at(-1), links));
    this.#blocks.push(items.join("\n"));
    this.#addPending("####");
  }

  /** @param {string} level */
  #addPending(level) {
    for (const name of this.#pending.splice(0)) {
      if (!this.#anchors.has(name)) {
        this.#addType(level, this.#types.get(name));
      }
    }
  }

  /**
   * Returns a type's introduction, and the members that no earlier type has described.
   * @param {Type} type
   * @returns {{ own: Member[], text: { paragraph: string, items: string[] } }}
   */
  #introduce({ alias, members, name, summary }) {
    const shared = this.#sharedWithEarlier(members);
    this.#anchors.set(name, this.#anchor);
    const { items, links } = this.#explain([alias, ...shared.map(({ code }) => code)].join(), name);
    const paragraph = sentences(
      summary,
      alias === "" ? "" : `It is ${quoted(alias)}.`,
      ...shared.map(({ sentence }) => sentence),
      links,
    );
    const own = members.filter((member) => !shared.some((each) => each.members.includes(member)));
    return { own, text: { paragraph, items } };
  }

  /**
   * Groups the members whose descriptions repeat those of types that the page has already.
   * @param {Member[]} members
   * @returns {{ members: Member[], code: string, sentence: string }[]}
   */
  #sharedWithEarlier(members) {
    const twinIn = (name, member) =>
      this.#types.get(name).members.find((other) => other.name === member.name);
    const isRepeated = (name, member) => {
      const [twin, description] = [twinIn(name, member), descriptionOf(member)];
      return twin !== undefined && description !== "" && descriptionOf(twin) === description;
    };
    const [best] = [...this.#anchors.keys()]
      .map((name) => ({ name, repeated: members.filter((member) => isRepeated(name, member)) }))
      .sort((one, other) => other.repeated.length - one.repeated.length);
    if (best === undefined || best.repeated.length < 2) {
      return [];
    }
    // A member with other types than its twin's is shown with them.
    const codes = best.repeated.flatMap((member) =>
      codeOf(member) === codeOf(twinIn(best.name, member))
        ? member.name
        : codeOf(member).split("\n"),
    );
    const list = codes.map(quoted).join(", ");
    return [
      { members: best.repeated, code: list, sentence: `Like [${best.name}](#), it has ${list}.` },
      ...this.#sharedWithEarlier(members.filter((member) => !best.repeated.includes(member))),
    ];
  }

  /** @param {Member[]} members @returns {string[]} the lines of a list */
  #itemsOf(members) {
    return members.flatMap((member) => {
      const { items, links } = this.#explain(codeOf(member));
      const code = [...new Set(member.forms.map((form) => quoted(form.code)))].join(", ");
      return [itemOf(code, sentences(descriptionOf(member), links)), ...items.map(indent)];
    });
  }

  /**
   * Describes the types that only this code names, and links the others.
   * @param {string} code
   * @param {string} [own] the type that the code belongs to
   * @returns {{ items: string[], links: string }}
   */
  #explain(code, own) {
    const items = [];
    const linked = [];
    for (const name of this.#typesIn(code).filter((each) => each !== own && each !== "Duration")) {
      const isPlaced = this.#entries.has(name) || this.#anchors.has(name);
      if (!isPlaced && this.#uses.get(name) === 1) {
        const { own: members, text } = this.#introduce(this.#types.get(name));
        const lines = [...text.items, ...this.#itemsOf(members)];
        items.push(itemOf(`**${name}**`, text.paragraph), ...lines.map(indent));
      } else {
        linked.push(`[${name}](#)`);
        this.#pending.push(...(isPlaced ? [] : [name]));
      }
    }
    return { items, links: linked.length === 0 ? "" : `See ${linked.join(", ")}.` };
  }
}

/** @param {string} line @returns {string} */
const indent = (line) => `  ${line}`;

/**
 * @param {import("typedoc").ProjectReflection} project
 * @returns {string} the content of the package's page
 */
export function sdkPage(project) {
  const chapters = Object.entries(features[project.name]);
  const page = new Page(modelOf(project), Object.values(features[project.name]).flat());
  for (const [title, entries] of chapters) {
    page.addChapter(title, entries);
  }
  page.addRest();
  const contents = chapters.map(([title]) => `[${title}](#${slugOf(title)})`).join(" · ");
  return `${[introduction(project.name), contents, page].join("\n\n")}\n`;
}

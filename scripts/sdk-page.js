// Renders the one-page reference of a package. Each type is described once: inside the member that
// uses it, or, if several do, under a heading behind the first of them. The later ones link it.

import { slugOf } from "./heading-slug.js";
import { features } from "./sdk-features.js";
import { modelOf } from "./sdk-model.js";

/** @typedef {import("./sdk-model.js").Member} Member */
/** @typedef {import("./sdk-model.js").Type} Type */

/** @param {string} name the package's @returns {string} */
const introduction = (name) => `# Reference: \`${name.replace(/^@/, "")}\`

<!-- Generated from the doc comments by \`npm run docs:update\`. -->

The [SDK](sdk.md), [streams](sdk-streams.md) and the [test broker](sdk-testing.md) each have a page with all their classes, methods, options and functions.
A \`Duration\` is milliseconds, or [a text with a unit](limits.md#times-sizes-and-other-values) such as \`"5s"\`. [\`CallOptions\`](sdk.md#calloptions) and its like take a \`signal\`. The codes behind **Throws** are those of a [\`MillraceError\`](errors.md).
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

/** A first sentence that repeats the signature with the type, such as "The options of `poll`." */
const RESTATEMENT =
  /^(?:(?:The )?(?:options|result|argument) of|For) (?:one call of )?`[\w.()]+`\.(?: |$)/i;

/** A first sentence that only names a type, such as "A topic to create." Its one use describes it. */
const LABEL = /^(?:The|An?|One|Options|Where)(?: (?:(?!that)[a-z']+|`[\w.()]+`)){1,7}\.(?: |$)/;

/** The introduction describes these types, so no signature links them. */
const COMMON = /^(?:Duration|\w*CallOptions)$/;

/** @param {Type} type @returns {Type} */
const withoutLabel = (type) =>
  type.members.length === 0 ? type : { ...type, summary: type.summary.replace(LABEL, "") };

/** @param {string[]} codes @returns {string} */
const listOf = (codes) => codes.map(quoted).join(", ");

/** @param {string} start @param {string[]} codes @returns {string} */
const clause = (start, codes) => (codes.length === 0 ? "" : `${start} ${listOf(codes)}`);

/**
 * @param {Member} method
 * @returns {string[]} its signatures and descriptions; overloads share an equal description
 */
const paragraphsOf = ({ forms }) =>
  forms.flatMap(({ code, description }, index) =>
    description === forms[index + 1]?.description ? quoted(code) : [quoted(code), description],
  );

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
      const items = types.flatMap((type) =>
        this.#anchors.has(type.name) ? [] : this.#itemOfType(type),
      );
      this.#blocks.push(items.join("\n"));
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
    const { items, links } = this.#explain(codeOf(method), title.split(".")[0]);
    const paragraphs = paragraphsOf(method);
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
  #introduce(type) {
    const { alias, members, name, summary } = type;
    const shared = this.#sharedWithEarlier(type);
    this.#anchors.set(name, this.#anchor);
    const { items, links } = this.#explain([alias, ...shared.map(({ code }) => code)].join(), name);
    const paragraph = sentences(
      summary.replace(RESTATEMENT, ""),
      alias === "" ? "" : `It is ${quoted(alias)}.`,
      ...shared.map(({ sentence }) => sentence),
      links,
    );
    const own = members.filter((member) => !shared.some((each) => each.members.includes(member)));
    return { own, text: { paragraph, items } };
  }

  /**
   * Groups the members whose descriptions repeat those of types that the page has already.
   * @param {Type} type
   * @param {Member[]} members those of its members that no group has yet
   * @returns {{ members: Member[], code: string, sentence: string }[]}
   */
  #sharedWithEarlier(type, members = type.members) {
    const twinIn = (name, member) =>
      this.#types.get(name).members.find((other) => other.name === member.name);
    const repeatsIn = (name, member) => {
      const twin = twinIn(name, member);
      return twin !== undefined && descriptionOf(twin) === descriptionOf(member);
    };
    const [best] = [...this.#anchors.keys()]
      .map((name) => ({ name, repeated: members.filter((member) => repeatsIn(name, member)) }))
      .map((each) => ({ ...each, count: each.repeated.filter(descriptionOf).length }))
      .sort((one, other) => other.count - one.count);
    if (best === undefined || best.count < 2) {
      return [];
    }
    const { name, repeated } = best;
    const isSame = (member) => codeOf(member) === codeOf(twinIn(name, member));
    // A member with other types than its twin's is shown with them.
    const codes = repeated.flatMap((each) => (isSame(each) ? each.name : codeOf(each).split("\n")));
    const changed = codes.filter((code) => !/^\w+$/.test(code));
    const lacking = this.#types
      .get(name)
      .members.map((member) => member.name)
      .filter((each) => !type.members.some((member) => member.name === each));
    const sentence =
      lacking.length + changed.length < codes.length - 2
        ? `It has the members of [${name}](#)${clause(" except", lacking)}${clause(", with", changed)}.`
        : `Like [${name}](#), it has ${listOf(codes)}.`;
    const rest = members.filter((member) => !repeated.includes(member));
    return [
      { members: repeated, code: listOf(codes), sentence },
      ...this.#sharedWithEarlier(type, rest),
    ];
  }

  /**
   * @param {Member[]} members
   * @returns {string[]} the lines of a list, in which the fields without a description share the first
   */
  #itemsOf(members) {
    const entries = members.map((member) => this.#entryOf(member));
    const bare = entries.filter(({ lines, text }) => text === "" && lines.length === 0);
    return [
      ...(bare.length === 0 ? [] : [itemOf(bare.map(({ code }) => code).join(", "), "")]),
      ...entries
        .filter((entry) => !bare.includes(entry))
        .flatMap(({ code, lines, text }) => [itemOf(code, text), ...lines.map(indent)]),
    ];
  }

  /**
   * A property takes the text and the fields of a type that only it has.
   * @param {Member} member
   * @returns {{ code: string, text: string, lines: string[] }}
   */
  #entryOf(member) {
    const code = listOf([...new Set(member.forms.map((form) => form.code))]);
    const types = this.#typesIn(codeOf(member)).map((name) => this.#types.get(name));
    // TypeDoc gives a property without a comment that of its type.
    const isBorrowed = types.some(({ summary }) => summary === descriptionOf(member));
    const description = isBorrowed ? "" : descriptionOf(member);
    const isPlain = types.length === 1 && !member.isMethod && !codeOf(member).includes("=>");
    if (isPlain && this.#isInlined(types[0].name)) {
      const { lines, paragraph } = this.#inline(description ? withoutLabel(types[0]) : types[0]);
      const label = description && paragraph && `**${types[0].name}**:`;
      return { code, text: sentences(description, label, paragraph), lines };
    }
    const { items, links } = this.#explain(codeOf(member));
    return { code, text: sentences(description, links), lines: items };
  }

  /** @param {string} name a type's @returns {boolean} */
  #isInlined(name) {
    return !this.#entries.has(name) && !this.#anchors.has(name) && this.#uses.get(name) === 1;
  }

  /**
   * @param {Type} type
   * @returns {{ paragraph: string, lines: string[] }}
   */
  #inline(type) {
    const { own, text } = this.#introduce(type);
    return { paragraph: text.paragraph, lines: [...text.items, ...this.#itemsOf(own)] };
  }

  /** @param {Type} type @returns {string[]} the lines of a list's item */
  #itemOfType(type) {
    const { lines, paragraph } = this.#inline(type);
    return [itemOf(`**${type.name}**`, paragraph), ...lines.map(indent)];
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
    for (const name of this.#typesIn(code).filter((each) => each !== own)) {
      if (this.#isInlined(name)) {
        items.push(...this.#itemOfType(withoutLabel(this.#types.get(name))));
      } else if (this.#entries.has(name) || this.#anchors.has(name)) {
        linked.push(...(COMMON.test(name) ? [] : [`[${name}](#)`]));
      } else {
        // It follows this section, so it needs no link.
        this.#pending.push(name);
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

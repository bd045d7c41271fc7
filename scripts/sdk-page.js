// Renders the one-page reference of a package, from TypeDoc's model of its doc comments.

import { ReflectionKind } from "typedoc";

/** @typedef {import("typedoc").DeclarationReflection} Declaration */
/** @typedef {import("typedoc").Comment} Comment */

/** These sections come first, in this order. The others follow by name. */
const leading = [
  ...["Millrace", "MillraceOptions", "TlsOptions"],
  ...["Producer", "ProducerOptions", "ProducerRecord", "Transaction", "TransactionOptions"],
  ...["Consumer", "ConsumerOptions", "RunOptions", "RetryOptions", "ConsumerRecord", "Admin"],
  ...["Streams", "StreamsOptions", "Stream"],
];

/** These interfaces describe the platform's objects. */
const platform = new Set(["AbortSignalLike", "ConsoleLike", "LineLogger", "Logger"]);

/** @param {string} name the package's */
const introduction = (name) => `# Reference: \`${name.replace(/^@/, "")}\`

<!-- Generated from the doc comments by \`npm run docs:update\`. -->

The [SDK](sdk.md), [streams](sdk-streams.md) and the [test broker](sdk-testing.md) each have a page with all their classes, methods, options and functions.
[Errors](errors.md) lists the error codes.
Guides describe the entries for [a page that only reads](../guides/browser.md#a-page-that-only-reads), [Avro and Protobuf](../guides/schema-registry.md#avro-and-protobuf), [OpenTelemetry](../guides/tracing.md) and [NestJS](../guides/frameworks.md).
`;

/**
 * @param {string} text
 * @returns {string} the text as one cell of a Markdown table
 */
const cell = (text) => text.replace(/\s+/g, " ").replaceAll("|", "\\|").trim();

/**
 * @param {Comment | undefined} comment
 * @returns {string}
 */
function summaryOf(comment) {
  const deprecation = comment?.getTag("@deprecated")?.content;
  const parts = deprecation ?? comment?.summary ?? [];
  const text = parts.map((part) => part.text).join("");
  return deprecation === undefined ? text : `Deprecated. ${text}`;
}

/** @param {import("typedoc").SomeType | undefined} type @returns {string} */
const typeText = (type) =>
  String(type)
    .replace(/<(ArrayBufferLike|Time)>/g, "")
    // Methods fill this type parameter with `Duration`.
    .replace(/^Time$/, "Duration");

/** @param {string} type @returns {string} the type of an optional member */
const withoutUndefined = (type) => type.replace(/^undefined \| | \| undefined$/, "");

/**
 * @param {import("typedoc").ParameterReflection} parameter
 * @returns {string} its name and type; a destructured one is named by the last word of its type
 */
function parameterText({ defaultValue, flags, name, type }) {
  const lastWord = type?.name?.match(/[A-Z][a-z]+$/)?.[0].toLowerCase() ?? "options";
  const text = name === "__namedParameters" ? lastWord : name;
  return flags.isOptional || defaultValue !== undefined
    ? `${text}?: ${withoutUndefined(typeText(type))}`
    : `${flags.isRest ? "..." : ""}${text}: ${typeText(type)}`;
}

/** @param {Comment | undefined} comment @returns {string[]} a sentence for each `@throws` */
const throwsOf = (comment) =>
  (comment?.getTags("@throws") ?? []).map(
    ({ content }) => `**Throws** ${content.map((part) => part.text).join("")}`,
  );

/**
 * @param {string} declaration
 * @param {string} description
 * @param {Set<string>} sections the names that have a section
 * @returns {string} a table row, with links to the declaration's types
 */
function rowOf(declaration, description, sections) {
  const types = new Set(declaration.match(/\b[A-Z]\w+/g));
  const links = [...types]
    .filter((name) => sections.has(name))
    .map((name) => `[${name}](#${name.toLowerCase()})`);
  return `| \`${cell(declaration)}\` | ${cell(description)} | ${links.join(", ")} |`;
}

/**
 * @param {Declaration} member
 * @param {Set<string>} sections the names that have a section
 * @returns {string[]} one table row for a property, or one for each overload of a method
 */
function rowsOf(member, sections) {
  if (member.signatures !== undefined) {
    return member.signatures.map(({ comment, parameters = [], type }) => {
      const signature = `${member.name}(${parameters.map(parameterText).join(", ")}): ${typeText(type)}`;
      // An overload without a comment shares that of another.
      const summary = [comment, ...member.signatures.map((each) => each.comment)].map(summaryOf);
      return rowOf(signature, [summary.find(Boolean), ...throwsOf(comment)].join(" "), sections);
    });
  }
  const { comment, type } = member.getSignature ?? member;
  const declaration = member.flags.isOptional
    ? `${member.name}?: ${withoutUndefined(typeText(type))}`
    : `${member.name}: ${typeText(type)}`;
  return [rowOf(declaration, summaryOf(comment) || summaryOf(type?.reflection?.comment), sections)];
}

/**
 * @param {Declaration} declaration
 * @param {Set<string>} sections the names that have a section
 * @returns {string}
 */
function sectionOf({ children = [], comment, name, type }, sections) {
  const rows = children
    .filter((member) => !member.kindOf(ReflectionKind.Constructor) && !member.name.startsWith("["))
    .flatMap((member) => rowsOf(member, sections));
  const table = ["| member | description | types |", "| --- | --- | --- |", ...new Set(rows)];
  const paragraphs = [
    `## ${name}`,
    summaryOf(comment),
    type === undefined ? "" : `\`type ${name} = ${typeText(type)}\``,
    rows.length === 0 ? "" : table.join("\n"),
  ];
  return `${paragraphs.filter((paragraph) => paragraph !== "").join("\n\n")}\n`;
}

/** @param {Declaration} declaration @returns {boolean} whether a program calls or fills it */
function needsDescriptions({ children = [], kind, name }) {
  const hasMethods = children.some((member) => member.kindOf(ReflectionKind.Method));
  const isUsed = hasMethods || name.endsWith("Options") || leading.includes(name);
  return kind === ReflectionKind.Class || (kind === ReflectionKind.Interface && isUsed);
}

/** @param {Declaration} declaration @returns {boolean} */
const hasSection = (declaration) =>
  declaration.kindOf([ReflectionKind.Class, ReflectionKind.Interface, ReflectionKind.TypeAlias]) &&
  !platform.has(declaration.name);

/** @param {Declaration} declaration @returns {number} */
const rankOf = ({ name }) => (leading.includes(name) ? leading.indexOf(name) : leading.length);

/**
 * @param {import("typedoc").ProjectReflection} project
 * @returns {string} the content of the package's page
 */
export function sdkPage({ children = [], name }) {
  const types = children
    .filter(hasSection)
    .sort((one, other) => rankOf(one) - rankOf(other) || one.name.localeCompare(other.name, "en"));
  const names = new Set(types.map((type) => type.name));
  const functions = children.filter((child) => child.kindOf(ReflectionKind.Function));
  const sections = [...types, { name: "Functions", children: functions }];
  return [introduction(name), ...sections.map((each) => sectionOf(each, names))].join("\n");
}

/**
 * @param {import("typedoc").ProjectReflection} project
 * @returns {string[]} the members whose description is empty, as `Section.member`
 */
export const undescribed = ({ children = [] }) =>
  children
    .filter((declaration) => hasSection(declaration) && needsDescriptions(declaration))
    .flatMap((declaration) =>
      Array.from(
        sectionOf(declaration, new Set()).matchAll(/^\| `(\w+).*` \| {2}\| {2}\|$/gm),
        ([, member]) => `${declaration.name}.${member}`,
      ),
    );

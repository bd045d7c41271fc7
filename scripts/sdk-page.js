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
const introduction = (name) => `# Reference: \`${name}\`

<!-- Generated from the doc comments by \`npm run docs:update\`. -->

The [SDK](sdk.md), [streams](sdk-streams.md) and the [test broker](sdk-testing.md) each have a page with all their classes, methods, options and functions.
In a clone, \`npm run docs:api\` adds the types of results, in \`docs/api\`. [Errors](errors.md) lists the error codes.
Guides describe the entries for [Avro and Protobuf](../guides/schema-registry.md#avro-and-protobuf), [OpenTelemetry](../guides/tracing.md) and [NestJS](../guides/frameworks.md).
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

/**
 * @param {import("typedoc").ParameterReflection} parameter
 * @returns {string} its name; a destructured one is named by the last word of its type
 */
function parameterText({ defaultValue, flags, name, type }) {
  const lastWord = type?.name?.match(/[A-Z][a-z]+$/)?.[0].toLowerCase() ?? "options";
  const text = name === "__namedParameters" ? lastWord : name;
  return flags.isOptional || defaultValue !== undefined ? `${text}?` : text;
}

/**
 * @param {Declaration} member
 * @returns {string[]} one table row for a property, or one for each overload of a method
 */
function rowsOf(member) {
  if (member.signatures !== undefined) {
    return member.signatures.map(({ comment, parameters = [] }) => {
      const names = parameters.map(parameterText);
      // An overload without a comment shares that of another.
      const summary = [comment, ...member.signatures.map((each) => each.comment)].map(summaryOf);
      return `| \`${member.name}(${names.join(", ")})\` | ${cell(summary.find(Boolean) ?? "")} |`;
    });
  }
  const { comment, type } = member.getSignature ?? member;
  const typeName = String(type)
    .replace(/undefined \| | \| undefined/, "")
    .replace(/<(ArrayBufferLike|Time)>/g, "")
    // Methods fill this type parameter with `Duration`.
    .replace(/^Time$/, "Duration");
  const declaration = `${member.name}${member.flags.isOptional ? "?" : ""}: ${typeName}`;
  const summary = summaryOf(comment) || summaryOf(type?.reflection?.comment);
  return [`| \`${cell(declaration)}\` | ${cell(summary)} |`];
}

/**
 * @param {string} title
 * @param {Declaration} declaration
 * @returns {string}
 */
function sectionOf(title, declaration) {
  const members = (declaration.children ?? []).filter(
    (member) => !member.kindOf(ReflectionKind.Constructor) && !member.name.startsWith("["),
  );
  const table = ["| member | description |", "| --- | --- |", ...new Set(members.flatMap(rowsOf))];
  const paragraphs = [title, summaryOf(declaration.comment), table.join("\n")];
  return `${paragraphs.filter((paragraph) => paragraph !== "").join("\n\n")}\n`;
}

/** @param {Declaration} declaration @returns {boolean} */
function hasSection({ children = [], kind, name }) {
  const hasMethods = children.some((member) => member.kindOf(ReflectionKind.Method));
  const isUsed = hasMethods || name.endsWith("Options") || leading.includes(name);
  return (
    kind === ReflectionKind.Class ||
    (kind === ReflectionKind.Interface && isUsed && !platform.has(name))
  );
}

/** @param {Declaration} declaration @returns {number} */
const rankOf = ({ name }) => (leading.includes(name) ? leading.indexOf(name) : leading.length);

/**
 * @param {import("typedoc").ProjectReflection} project
 * @returns {string} the content of the package's page
 */
export function sdkPage({ children = [], name }) {
  const sections = children
    .filter(hasSection)
    .sort((one, other) => rankOf(one) - rankOf(other) || one.name.localeCompare(other.name, "en"))
    .map((declaration) => sectionOf(`## ${declaration.name}`, declaration));
  const functions = children.filter((child) => child.kindOf(ReflectionKind.Function));
  const last = sectionOf("## Functions", { children: functions });
  return [introduction(name), ...sections, last].join("\n");
}

/**
 * @param {string} page
 * @returns {string[]} the members whose description is empty, as `Section.member`
 */
export const undescribed = (page) =>
  page
    .split(/^## /m)
    .flatMap((section) =>
      Array.from(
        section.matchAll(/^\| `(\w+).*\| {2}\|$/gm),
        ([, member]) => `${section.split("\n", 1)[0]}.${member}`,
      ),
    );

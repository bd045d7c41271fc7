// Renders docs/sdk.md, the one-page reference of the SDK, from TypeDoc's model of its doc comments.

import { ReflectionKind } from "typedoc";

/** @typedef {import("typedoc").DeclarationReflection} Declaration */
/** @typedef {import("typedoc").Comment} Comment */

/** The classes and interfaces of the page, in its order. */
const sections = [
  ...["Millrace", "MillraceOptions", "TlsOptions"],
  ...["Producer", "ProducerOptions", "ProducerRecord", "Transaction", "TransactionOptions"],
  ...["Consumer", "ConsumerOptions", "RunOptions", "RetryOptions", "ConsumerRecord"],
  ...["Admin", "SchemaRegistry", "Tracing"],
];

/** Properties of `Admin` that hold further methods. */
const adminAreas = ["users", "tokens", "acls", "quotas", "transactions", "quorum"];

const introduction = `# SDK reference

<!-- Generated from the doc comments by \`npm run docs:update\`. -->

This page lists the main classes and options of \`millrace\`. In a clone, \`npm run docs:api\` writes
the complete reference, with every type, to \`docs/api\`. [Errors](errors.md) lists the error codes.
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
 * @param {Declaration} member
 * @returns {string[]} one table row for a property, or one for each overload of a method
 */
function rowsOf(member) {
  if (member.signatures !== undefined) {
    return member.signatures.map(({ comment, parameters = [] }) => {
      const names = parameters.map(({ defaultValue, flags, name }) =>
        flags.isOptional || defaultValue !== undefined ? `${name}?` : name,
      );
      return `| \`${member.name}(${names.join(", ")})\` | ${cell(summaryOf(comment))} |`;
    });
  }
  const { comment, type } = member.getSignature ?? member;
  const typeName = String(type)
    .replace(/undefined \| | \| undefined/, "")
    .replace(/<(ArrayBufferLike|Time)>/g, "")
    // Methods fill this type parameter with `Duration`.
    .replace(/^Time$/, "Duration");
  const declaration = `${member.name}${member.flags.isOptional ? "?" : ""}: ${typeName}`;
  return [`| \`${cell(declaration)}\` | ${cell(summaryOf(comment))} |`];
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

/**
 * @param {Declaration} admin
 * @returns {string[]}
 */
function adminAreaSections(admin) {
  return adminAreas.map((name) => {
    const property = admin.getChildByName(name);
    const declaration = (property?.getSignature ?? property)?.type?.reflection;
    if (declaration === undefined) {
      throw new Error(`docs/sdk.md lists admin.${name}, whose type the SDK does not export`);
    }
    return sectionOf(`### admin.${name}`, declaration);
  });
}

/**
 * @param {import("typedoc").ProjectReflection} project
 * @returns {string} the content of docs/sdk.md
 */
export function sdkPage(project) {
  const parts = sections.flatMap((name) => {
    const declaration = project.getChildByName(name);
    if (declaration === undefined) {
      throw new Error(`docs/sdk.md lists ${name}, which the SDK does not export`);
    }
    const section = sectionOf(`## ${name}`, declaration);
    return name === "Admin" ? [section, ...adminAreaSections(declaration)] : [section];
  });
  return [introduction, ...parts].join("\n");
}

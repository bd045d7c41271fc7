// Reads the members of a package's declarations, as text, from TypeDoc's model of its doc comments.

import { ReflectionKind } from "typedoc";

/** @typedef {import("typedoc").DeclarationReflection} Declaration */
/** @typedef {import("typedoc").Comment} Comment */
/** @typedef {{ code: string, description: string }} Form a property, or one overload of a method */
/** @typedef {{ name: string, isMethod: boolean, forms: Form[] }} Member */
/** @typedef {{ name: string, summary: string, alias: string, members: Member[] }} Type */

/** These interfaces describe the platform's objects. */
const platform = new Set([
  ...["AbortSignalLike", "PlatformAbortSignal", "NodeSink", "WebSink"],
  ...["ConsoleLike", "LineLogger", "Logger"],
]);

/** @param {string} text @returns {string} */
const oneLine = (text) => text.replace(/\s+/g, " ").trim();

/**
 * @param {Comment | undefined} comment
 * @returns {string}
 */
function summaryOf(comment) {
  const deprecation = comment?.getTag("@deprecated")?.content;
  const parts = deprecation ?? comment?.summary ?? [];
  const text = oneLine(parts.map((part) => part.text).join(""));
  return deprecation === undefined ? text : `Deprecated. ${text}`;
}

/**
 * Shows a type that is derived from a message's schema as the plain type that it equals.
 * @param {string} text
 * @returns {string}
 */
function withoutSchemas(text) {
  if (!text.includes("ShapeOf<")) {
    return text;
  }
  /** @type {boolean[]} for each open bracket, whether it is left out */
  const open = [];
  return text.replace(/\b(?:ShapeOf|Schema)<|=>|[<>]/g, (token) => {
    if (token.endsWith("<")) {
      open.push(token !== "<");
      return token === "<" ? token : "";
    }
    return token === ">" && open.pop() ? "" : token;
  });
}

/** @param {import("typedoc").SomeType | undefined} type @returns {string} */
const typeText = (type) =>
  withoutSchemas(String(type))
    .replace(/"NONE"(?: \| "[A-Z_]+"){20,}/g, "ErrorName")
    .replace(/<(ArrayBufferLike|Time)>|\breadonly /g, "")
    .replace(/(AsyncGenerator<.*), void, undefined>/, "$1>")
    // The compiler infers these from a definition's codecs.
    .replace(/<\w*In, \w*Out, \w+In, \w+Out>/g, "<…>")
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
  (comment?.getTags("@throws") ?? []).map(({ content }) =>
    `**Throws** ${oneLine(content.map((part) => part.text).join("")).replace(/\.?$/, ".")}`.replace(
      /MillraceError (?=`|as |what )/g,
      "",
    ),
  );

/** @param {Declaration} member @returns {Member} */
function memberOf(member) {
  const { flags, name, signatures } = member;
  if (signatures !== undefined) {
    const forms = signatures.map(({ comment, parameters = [], type }) => ({
      code: `${name}(${parameters.map(parameterText).join(", ")}): ${typeText(type)}`,
      description: [summaryOf(comment), ...throwsOf(comment)].join(" ").trim(),
    }));
    return { name, isMethod: true, forms };
  }
  const { comment, type } = member.getSignature ?? member;
  const code = flags.isOptional
    ? `${name}?: ${withoutUndefined(typeText(type))}`
    : `${name}: ${typeText(type)}`;
  const description = summaryOf(comment) || summaryOf(type?.reflection?.comment);
  return { name, isMethod: false, forms: [{ code, description }] };
}

/** @param {Declaration} declaration @returns {Type} */
const typeOf = ({ children = [], comment, name, type }) => ({
  name,
  summary: summaryOf(comment),
  // A type that is computed, from a value, a field or a condition, tells a reader nothing.
  alias: type === undefined || /typeof |\["| extends /.test(String(type)) ? "" : typeText(type),
  members: children
    .filter((member) => !member.kindOf(ReflectionKind.Constructor) && !/^[[~]/.test(member.name))
    .map(memberOf),
});

/** @param {Declaration} declaration @returns {boolean} */
const isType = (declaration) =>
  declaration.kindOf([ReflectionKind.Class, ReflectionKind.Interface, ReflectionKind.TypeAlias]) &&
  !platform.has(declaration.name);

/**
 * @param {import("typedoc").ProjectReflection} project
 * @returns {{ types: Type[], functions: Member[] }}
 */
export const modelOf = ({ children = [] }) => ({
  types: children.filter(isType).map(typeOf),
  functions: children.filter((child) => child.kindOf(ReflectionKind.Function)).map(memberOf),
});

/** @param {Declaration} declaration @returns {boolean} whether a program calls or fills it */
function needsDescriptions({ children = [], kind, name }) {
  const hasMethods = children.some((member) => member.kindOf(ReflectionKind.Method));
  const isUsed = hasMethods || /Options$|^ProducerRecord$/.test(name);
  return kind === ReflectionKind.Class || (kind === ReflectionKind.Interface && isUsed);
}

/**
 * @param {import("typedoc").ProjectReflection} project
 * @returns {string[]} the members whose description is empty, as `Type.member`
 */
export const undescribed = ({ children = [] }) =>
  children
    .filter((declaration) => isType(declaration) && needsDescriptions(declaration))
    .map(typeOf)
    .flatMap(({ members, name }) =>
      members
        .filter(({ forms }) => forms.every(({ description }) => description === ""))
        .map((member) => `${name}.${member.name}`),
    );

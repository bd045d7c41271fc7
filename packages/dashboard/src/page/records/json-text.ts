// JSON as it was sent, laid out for reading. The text is split into tokens and reindented. A parser
// would round numbers above 2^53, and drop duplicate keys.

export interface Token {
  readonly kind: "key" | "string" | "number" | "word" | "mark" | "space";
  readonly text: string;
}

/** Strings, marks, and what is between them. Only for text that is JSON. */
const tokenShape = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;

/** The tokens without white space; undefined when the text is no JSON. */
export function tokensOf(text: string): readonly Token[] | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  const texts = text.match(tokenShape) ?? [];
  return texts.map((token, index) => ({ kind: kindOf(token, texts[index + 1]), text: token }));
}

function kindOf(token: string, next: string | undefined): Token["kind"] {
  if (token.startsWith('"')) {
    return next === ":" ? "key" : "string";
  }
  if (/^[{}[\],:]$/.test(token)) {
    return "mark";
  }
  return /^[-\d]/.test(token) ? "number" : "word";
}

const opens = (token: Token | undefined): boolean =>
  token?.kind === "mark" && "{[".includes(token.text);
const closes = (token: Token | undefined): boolean =>
  token?.kind === "mark" && "}]".includes(token.text);

/** With line breaks and two spaces for each level. Empty lists and objects stay on their line. */
export function laidOut(tokens: readonly Token[]): readonly Token[] {
  const result: Token[] = [];
  let level = 0;
  for (const [index, token] of tokens.entries()) {
    const before = tokens[index - 1];
    level -= closes(token) ? 1 : 0;
    const isNewLine =
      (opens(before) && !closes(token)) ||
      (closes(token) && !opens(before)) ||
      (before?.kind === "mark" && before.text === ",");
    if (isNewLine) {
      result.push({ kind: "space", text: `\n${"  ".repeat(level)}` });
    } else if (before?.kind === "mark" && before.text === ":") {
      result.push({ kind: "space", text: " " });
    }
    result.push(token);
    level += opens(token) ? 1 : 0;
  }
  return result;
}

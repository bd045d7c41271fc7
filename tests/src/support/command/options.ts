// Reads, checks and explains the options of a harness: `npm run verify -- chaos --minutes 5`.

import { parseArgs } from "node:util";

const whole = {
  text: "a whole number",
  fits: (value: number) => Number.isSafeInteger(value) && value >= 0,
};
const numbers = {
  amount: { text: "a number above 0", fits: (value: number) => value > 0 && value < Infinity },
  count: {
    text: "a whole number above 0",
    fits: (value: number) => whole.fits(value) && value > 0,
  },
  whole,
  /** Drawn, if none is given. */
  seed: whole,
};

export interface Option {
  /** `list`: texts with commas between them. */
  readonly kind: keyof typeof numbers | "text" | "list" | "flag";
  readonly default?: number | string;
  /** The only texts that it takes. */
  readonly of?: readonly string[];
  readonly help: string;
}

type Options = Readonly<Record<string, Option>>;
type TextOf<O extends Option> = O extends { of: readonly (infer Text)[] } ? Text : string;
type Value<O extends Option> = {
  readonly [Kind in keyof typeof numbers]: number;
} & { readonly text: TextOf<O>; readonly list: readonly TextOf<O>[]; readonly flag: boolean };
type Always = { readonly default: number | string } | { readonly kind: "flag" | "seed" };
export type Values<All extends Options> = {
  readonly [Name in keyof All]:
    | Value<All[Name]>[All[Name]["kind"]]
    | (All[Name] extends Always ? never : undefined);
};

/** @throws an error whose message is for who typed them */
export function readOptions<const All extends Options>(
  options: All,
  parameters: readonly string[],
): Values<All> {
  const { values } = parseArgs({
    args: [...parameters],
    options: Object.fromEntries(
      Object.entries(options).map(([name, { kind }]) => [
        name,
        { type: kind === "flag" ? "boolean" : "string" },
      ]),
    ),
  });
  return Object.fromEntries(
    Object.entries(options).map(([name, option]) => [name, parseValue(name, option, values[name])]),
  ) as Values<All>;
}

function parseValue(name: string, option: Option, given: string | boolean | undefined): unknown {
  const { kind, of } = option;
  if (kind === "flag") {
    return given === true;
  }
  if (given === undefined && option.default === undefined) {
    return kind === "seed" ? Math.floor(Math.random() * 2 ** 31) : undefined;
  }
  const text = String(given ?? option.default);
  if (kind === "text" || kind === "list") {
    const texts = kind === "list" ? text.split(",") : [text];
    const unknown = texts.find((one) => of?.includes(one) === false);
    if (unknown !== undefined) {
      throw new Error(`--${name} takes ${of?.join(", ")}; not "${unknown}"`);
    }
    return kind === "list" ? texts : text;
  }
  const value = text.trim() === "" ? Number.NaN : Number(text);
  if (!numbers[kind].fits(value)) {
    throw new Error(`--${name} takes ${numbers[kind].text}, not "${text}"`);
  }
  return value;
}

/** @param command the words that start the program */
export function helpOf(command: string, about: string, options: Options): string {
  const lines = Object.entries(options).map(([name, { default: usual, help, kind, of }]) => {
    const value = kind === "flag" ? "" : kind === "text" || kind === "list" ? " TEXT" : " N";
    const texts = of === undefined ? "" : `: ${of.join(", ")}`;
    const otherwise = usual === undefined ? "" : ` (default ${usual})`;
    return `  ${`--${name}${value}`.padEnd(18)} ${help}${texts}${otherwise}`;
  });
  return [`${command} [options]`, "", about, "", ...lines].join("\n");
}

/** Ends the process. */
export function refuse(problem: string): never {
  console.error(`${problem} (--help lists the options)`);
  process.exit(1);
}

/** Returns the options of a harness that `npm run verify` starts, as `programOptions` reads them. */
export function commandOptions<const All extends Options>(
  harness: string,
  about: string,
  options: All,
): Values<All> {
  return programOptions(`npm run verify -- ${harness}`, about, options);
}

/** Returns the options that this process was started with. Ends it if they are invalid, or ask for help. */
export function programOptions<const All extends Options>(
  command: string,
  about: string,
  options: All,
): Values<All> {
  const parameters = process.argv.slice(2);
  if (parameters.includes("--help")) {
    console.log(helpOf(command, about, options));
    process.exit(0);
  }
  try {
    return readOptions(options, parameters);
  } catch (error) {
    // Node.js adds advice that does not fit here.
    return refuse((error as Error).message.split(/\.\s/)[0] ?? "");
  }
}

/** What to type for a run with these options. */
export function commandLine(command: string, values: Readonly<Record<string, unknown>>): string {
  const given = Object.entries(values).filter(
    ([, value]) => value !== undefined && value !== false,
  );
  const words = given.map(([name, value]) => {
    const text = String(value);
    return value === true ? `--${name}` : `--${name} ${text.includes(" ") ? `"${text}"` : text}`;
  });
  return ["npm run verify --", command, ...words].join(" ");
}

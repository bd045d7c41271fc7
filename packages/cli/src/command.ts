// How a command is defined: commander's class, with the options that commands share.

import { Command, type ErrorOptions, Option } from "commander";
import type { CommandContext, DefaultBootstrap } from "./context.js";

export const DEFAULT_BOOTSTRAP = "ws://127.0.0.1:9092";

/** The options of commands that print a result. */
export interface OutputOptions {
  readonly json?: boolean;
}

/** The options of commands that connect to a broker. */
export interface ClientOptions extends OutputOptions {
  readonly bootstrap: string;
}

/** Gives a command its arguments, options and action. Its name and summary are the catalogue's. */
export type Definition = (command: CliCommand) => Command;

function bootstrapOption(description: string, given: DefaultBootstrap | undefined): Option {
  const option = new Option("-b, --bootstrap <url>", description);
  return given ? option.default(given.url, `${given.url}, from ${given.source}`) : option;
}

export class CliCommand extends Command {
  readonly #context: CommandContext;
  readonly #hints = new Map<string, string>();

  constructor(name: string, context: CommandContext) {
    super(name);
    this.#context = context;
  }

  /** Adds the options that several commands of a noun share. */
  with(addOptions: (command: this) => void): this {
    addOptions(this);
    return this;
  }

  jsonOption(description = "print the result as JSON"): this {
    const option = new Option("--json", description);
    if (this.#context.defaults.json !== true) {
      return this.addOption(option);
    }
    this.addOption(option.default(true, "from the profile"));
    return this.option("--no-json", "print for people, whatever the profile says");
  }

  /** Adds `--bootstrap`, `--profile`, the TLS options and `--json`. */
  clientOptions(): this {
    const { bootstrap } = this.#context.defaults;
    const option = bootstrapOption("broker to talk to: ws://HOST:PORT", bootstrap);
    this.addOption(bootstrap ? option : option.default(DEFAULT_BOOTSTRAP));
    return this.#earlyOptions().jsonOption();
  }

  /**
   * As `clientOptions`, for commands that start a broker of their own when none is named. The
   * profile in use does not name one: what loads a broker should hit one that was meant.
   */
  optionalClientOptions(descriptions: { readonly bootstrap: string; readonly json: string }): this {
    const { bootstrap } = this.#context.defaults;
    const given = bootstrap?.isDeliberate === true ? bootstrap : undefined;
    this.addOption(bootstrapOption(descriptions.bootstrap, given));
    return this.#earlyOptions().jsonOption(descriptions.json);
  }

  /** Adds the examples that `--help` shows under the options. */
  examples(lines: readonly string[]): this {
    const title = lines.length === 1 ? "Example:" : "Examples:";
    return this.addHelpText(
      "after",
      `\n${title}\n${lines.map((line) => `  $ ${line}`).join("\n")}`,
    );
  }

  /** Adds a hint to each usage error whose message contains `mistake`. */
  hint(mistake: string, hint: string): this {
    this.#hints.set(mistake, hint);
    return this;
  }

  override error(message: string, options?: ErrorOptions): never {
    const hints = [...this.#hints].flatMap(([mistake, hint]) =>
      message.includes(mistake) ? hint : [],
    );
    return super.error([message, ...hints].join("\n"), options);
  }

  /** Sets the action. It receives the context, the command's arguments, and then its options. */
  runs<Values extends unknown[]>(
    action: (context: CommandContext, ...values: Values) => void | Promise<void>,
  ): this {
    return this.action((...values) => action(this.#context, ...(values as Values)));
  }

  /**
   * Read before the commands are built (profile-defaults.ts); here so that `--help` shows them and
   * parsing accepts them.
   */
  #earlyOptions(): this {
    return this.option("--profile <name>", "take defaults from this profile")
      .option("--ca <file>", "trust this certificate authority (PEM) (MILLRACE_CA)")
      .option(
        "--fingerprint <sha256>",
        "trust the certificate with this fingerprint, or what it signed (MILLRACE_FINGERPRINT)",
      )
      .option("--cert <file>", "log in with this certificate (PEM) (MILLRACE_CERT)")
      .option("--cert-key <file>", "its key, unless --cert holds it, too (MILLRACE_CERT_KEY)");
  }
}

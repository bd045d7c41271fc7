import { Logger } from "@nestjs/common";
import { Millrace, type MillraceOptions } from "millrace";

/** The options of `new Millrace()`. The default `logger` is NestJS'. */
export type ClientOptions = Partial<MillraceOptions>;

export const logger: Logger = new Logger("Millrace");

export function checkedOptions<Options extends ClientOptions>(options: Options): Options {
  if (typeof options !== "object" || options === null || Array.isArray(options)) {
    throw new TypeError(
      'Millrace needs an object of options, such as { bootstrap: "ws://HOST:9092" }',
    );
  }
  return options;
}

export const createClient = (options: ClientOptions): Millrace =>
  new Millrace({ logger, ...checkedOptions(options) });

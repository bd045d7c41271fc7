// The option `logger`: a structured logger, the platform's console, or NestJS' logger.

import { rule } from "@millrace/client-core";
import { type Clock, createConsoleLogger, type Logger } from "@millrace/runtime";

/** `console`, and what is made like it. */
export interface ConsoleLike {
  debug(line: string): void;
  info(line: string): void;
  warn(line: string): void;
  error(line: string): void;
}

/** NestJS' `Logger` or `LoggerService`. */
export interface LineLogger {
  /** Receives the lines of the level info. */
  log(line: string): unknown;
  /** Receives warnings. */
  warn(line: string): unknown;
  /** Receives errors. */
  error(line: string): unknown;
}

export type AnyLogger = Logger | ConsoleLike | LineLogger;

const has = (value: unknown, names: readonly string[]): boolean =>
  names.every((name) => typeof Object(value)[name] === "function");
const isLogger = (value: unknown): value is Logger =>
  has(value, ["trace", "debug", "info", "fatal", "child"]);

export const loggerRule = rule<AnyLogger>(
  "a logger with info() or log(), warn() and error(), such as pino's, NestJS' or console",
  (value) => has(value, ["warn", "error"]) && (has(value, ["info"]) || has(value, ["log"])),
);

/** One for each console: clients that share a log tell it each trouble once. */
const loggers = new WeakMap<ConsoleLike | LineLogger, Logger>();

export function loggerOf(given: AnyLogger, clock: Pick<Clock, "nowMs">): Logger {
  if (isLogger(given)) {
    return given;
  }
  const logger = loggers.get(given) ?? consoleLogger(given, clock);
  loggers.set(given, logger);
  return logger;
}

function consoleLogger(given: ConsoleLike | LineLogger, clock: Pick<Clock, "nowMs">): Logger {
  return createConsoleLogger({
    level: "info",
    format: "text",
    // NestJS' logger adds the time itself.
    ...("info" in given && { nowMs: () => clock.nowMs() }),
    write(line, level) {
      if (level !== "info") {
        given[level === "warn" ? "warn" : "error"](line);
      } else if ("info" in given) {
        given.info(line);
      } else {
        given.log(line);
      }
    },
  });
}

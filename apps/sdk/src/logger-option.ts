// The option `logger`: a structured logger, or the platform's console.

import { rule } from "@millrace/client-core";
import { type Clock, createConsoleLogger, type Logger } from "@millrace/runtime";

/** `console`, and what is made like it. */
export interface ConsoleLike {
  debug(line: string): void;
  info(line: string): void;
  warn(line: string): void;
  error(line: string): void;
}

const has = (value: unknown, names: readonly string[]): boolean =>
  names.every((name) => typeof Object(value)[name] === "function");
const isLogger = (value: unknown): value is Logger => has(value, ["trace", "fatal", "child"]);

export const loggerRule = rule<Logger | ConsoleLike>(
  "a logger with trace() to fatal() and child(), such as pino's, or console",
  (value) => has(value, ["debug", "info", "warn", "error"]),
);

/** One for each console: clients that share a log tell it each trouble once. */
const loggers = new WeakMap<ConsoleLike, Logger>();

export function loggerOf(given: Logger | ConsoleLike, clock: Pick<Clock, "nowMs">): Logger {
  if (isLogger(given)) {
    return given;
  }
  const logger = loggers.get(given) ?? consoleLogger(given, clock);
  loggers.set(given, logger);
  return logger;
}

function consoleLogger(given: ConsoleLike, clock: Pick<Clock, "nowMs">): Logger {
  const names = { trace: "debug", debug: "debug", info: "info", warn: "warn" } as const;
  return createConsoleLogger({
    level: "info",
    format: "text",
    nowMs: () => clock.nowMs(),
    write: (line, level) =>
      given[level === "error" || level === "fatal" ? "error" : names[level]](line),
  });
}

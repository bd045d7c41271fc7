// Reads Millrace's settings from the environment of a process.

/**
 * Returns the default bootstrap addresses from the environment. `millrace dev -- PROGRAM` sets it
 * for the program.
 */
export const bootstrapFromEnvironment = (): string =>
  process.env["MILLRACE_BOOTSTRAP"] || "ws://127.0.0.1:9092";

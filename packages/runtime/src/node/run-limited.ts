// Stops synchronous work after a time. Only `node:vm` can interrupt a regular expression.

import { type Context, createContext, Script } from "node:vm";

let runner: { readonly context: Context; readonly script: Script } | undefined;

export function runLimited<Result>(
  limitMs: number,
  work: () => Result,
): { readonly result: Result } | undefined {
  runner ??= { context: createContext(), script: new Script("work()") };
  const { context, script } = runner;
  context["work"] = work;
  try {
    return { result: script.runInContext(context, { timeout: limitMs, displayErrors: false }) };
  } catch (error) {
    // The timeout's error belongs to the script's realm, so it is no instance of `Error`.
    if (Object(error).code === "ERR_SCRIPT_EXECUTION_TIMEOUT") {
      return undefined;
    }
    throw error;
  } finally {
    context["work"] = undefined;
  }
}

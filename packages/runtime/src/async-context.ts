// The context that follows a chain of awaits: `AsyncLocalStorage` in Node. Applications keep their
// tenants and database transactions there, so a library must not carry it from one caller to another.

/** Calls `work` in a context that was captured earlier. Changes to it end with that work. */
export type InContext = <T>(work: () => T) => T;

export interface AsyncContexts {
  /** Captures the caller's context. */
  capture(): InContext;
  /** Starts background work, which belongs to no caller. */
  readonly detached: InContext;
}

const directly: InContext = (work) => work();

const noContexts: AsyncContexts = { capture: () => directly, detached: directly };

/** Returns the runtime's contexts. Browsers have none, so work is simply called there. */
export const contextsOf = (runtime: {
  readonly contexts?: AsyncContexts | undefined;
}): AsyncContexts => runtime.contexts ?? noContexts;

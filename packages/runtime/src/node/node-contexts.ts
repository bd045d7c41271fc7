// Node's async contexts. An `AsyncResource` carries the stores of all `AsyncLocalStorage` instances,
// and does not switch on the promise hooks that slow down a process without any.

import { AsyncResource } from "node:async_hooks";
import type { AsyncContexts, InContext } from "../async-context.js";

const RESOURCE_TYPE = "Millrace";
/** Looking up the default trigger is a third of the cost of a call. */
const NO_TRIGGER = 0;

class Context extends AsyncResource {
  /** It keeps no process alive. Jest's search for open handles lists every resource that does not say so. */
  hasRef(): boolean {
    return false;
  }
}

/**
 * Each call gets a resource of its own. With `AsyncLocalStorage.snapshot()`, one call's state would
 * reach the next in a library that keeps it by `executionAsyncResource()`, and through `enterWith`
 * under --no-async-context-frame.
 */
const inOwnResource = <T>(work: () => T): T =>
  new Context(RESOURCE_TYPE, NO_TRIGGER).runInAsyncScope(work);

function capture(): InContext {
  const captured = new Context(RESOURCE_TYPE);
  return <T>(work: () => T): T => captured.runInAsyncScope(inOwnResource<T>, undefined, work);
}

/** The context in which Millrace was loaded. Timers and sockets are created in it. */
export const background: AsyncResource = new Context(RESOURCE_TYPE);

export const nodeContexts: AsyncContexts = { capture, detached: capture() };

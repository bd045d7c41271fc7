// Matches methods and paths.
//
// The build inlines rou3 here (scripts/inline-dependency.mjs), because it ships only as an ES
// module, which Jest cannot require.

import { addRoute, createRouter, findRoute } from "rou3";

export interface Match<Target> {
  readonly target: Target;
  /** The values of the pattern's `:name` segments, still percent-encoded. */
  readonly params: Readonly<Record<string, string>>;
}

export class Router<Target> {
  readonly #routes = createRouter<Target>();
  readonly #patterns = new Set<string>();
  readonly #methods = new Set<string>();

  add(method: string, path: string, target: Target): void {
    const pattern = `${method} ${path}`;
    if (this.#patterns.has(pattern)) {
      throw new Error(`the route ${pattern} is declared twice`);
    }
    this.#patterns.add(pattern);
    this.#methods.add(method);
    addRoute(this.#routes, method, path, target);
  }

  find(method: string, path: string): Match<Target> | undefined {
    const found = path.startsWith("/") ? findRoute(this.#routes, method, path) : undefined;
    return found && { target: found.data, params: found.params ?? {} };
  }

  /** Returns the routes, such as `GET /v1/topics/:topic`, that begin with the path's first segment. */
  routesBeside(path: string): string[] {
    const first = path.split("/")[1];
    return [...this.#patterns].filter((pattern) => pattern.split("/")[1] === first);
  }

  /** Returns the methods that have a route for the path. */
  methodsAt(path: string): string[] {
    return [...this.#methods].filter((method) => this.find(method, path) !== undefined);
  }
}

/**
 * The dashboard that a broker serves, as built files. `@millrace/server` hands them to its
 * listener.
 * @packageDocumentation
 */

/** The folder with `index.html`; beside each file may stand one for `br` and one for `gzip`. */
export const dashboardFolder: URL = new URL("../dist/page/", import.meta.url);

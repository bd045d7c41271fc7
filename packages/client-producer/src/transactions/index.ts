/**
 * The lazily loaded code of transactions. The client loads it when it is needed; simulations, where
 * no file may be waited for, import it.
 * @packageDocumentation
 */

export { GroupResults } from "./group-results.js";
export { Transactions } from "./transactions.js";

/**
 * Transactions in trouble, from one seed, and mistakes that have to show there. For tests and
 * simulations.
 * @packageDocumentation
 */

export { type Bugs, ModelWorld } from "./model-world.js";
export { plantedBugs } from "./planted-bugs.js";

/** Nodes over disks in memory, for tests of the core and of what is built on it. */

export { type ModelBatch, ModelLog, type ModelSnapshot, nextState } from "./model-log.js";
export { type Applied, type Letter, ModelNode, type ModelNodeOptions } from "./model-node.js";

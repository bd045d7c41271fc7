// The operators of one task, connected as the graph describes.

import type { OperatorState } from "../state/operator-state.js";
import type { Graph, Node, Operator, Push, TaskContext } from "../topology/graph.js";
import type { Progress } from "./event-time.js";

/** A node's operator, with the event time that has reached it. */
export interface Stage extends Progress {
  readonly node: Node;
  readonly operator: Operator;
  readonly state: OperatorState | undefined;
  /** The event time of each parent's output, or of the node's topic. */
  readonly sources: Progress[];
  readonly outputs: readonly { readonly progress: Progress; readonly delayMs: number }[];
  /** The failed attempts of the operator's earliest timer. */
  attempts: number;
}

/** Returns the stages, each after its parents. */
export function createPipeline(graph: Graph, task: TaskContext): Stage[] {
  const stages: Stage[] = [];
  for (const node of graph.nodes.toReversed()) {
    const edges = stages.flatMap((child) =>
      child.node.parents.flatMap(({ node: parent, port, delayMs }, index) => {
        const push = child.operator.inputs[index] as Push;
        const progress = child.sources[index] as Progress;
        return parent === node ? [{ port, delayMs, push, progress }] : [];
      }),
    );
    const emitter = (port: number): Push =>
      fanOut(edges.filter((edge) => edge.port === port).map(({ push }) => push));
    stages.unshift({
      ...silent(),
      node,
      operator: node.create(task, emitter(0), emitter(1)),
      state: node.store && task.state(node.store.name),
      sources: node.parents.map(silent),
      outputs: edges,
      attempts: 0,
    });
  }
  return stages;
}

const silent = (): Progress => ({ time: -1, isIdle: true });

function fanOut(targets: readonly Push[]): Push {
  if (targets.length === 1) {
    return targets[0] as Push;
  }
  return (record, id) => {
    for (const push of targets) {
      push(record, id);
    }
  };
}

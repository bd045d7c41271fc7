// Whether one broker may stop or leave now, as `millrace brokers safe-to-stop` says it.

import type { StopSafety } from "millrace";
import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { usePolling } from "../data/polling.js";
import { Problem, State } from "../ui/bits.js";
import "./problems.css";

function Answer({
  goal,
  safety,
}: {
  readonly goal: string;
  readonly safety: StopSafety;
}): JSX.Element {
  const { isSafe, obstacles } = safety;
  return (
    <li>
      <State tone={isSafe ? "good" : "plain"}>{`${isSafe ? "safe" : "not safe"} to ${goal}`}</State>
      <span>{obstacles.map(({ message }) => message).join(" ")}</span>
    </li>
  );
}

export function NodeSafety({ nodeId }: { readonly nodeId: number }): JSX.Element | null {
  const { data, error } = usePolling(
    () => Promise.all([admin.safeToStop([nodeId]), admin.safeToRemove([nodeId])]),
    2_000,
    String(nodeId),
  );
  // An earlier "safe" must not stay on the page when the cluster stops answering.
  if (error !== undefined) {
    return <Problem error={error} />;
  }
  return data === undefined ? null : (
    <ul class="problems">
      <Answer goal="stop" safety={data[0]} />
      <Answer goal="remove" safety={data[1]} />
    </ul>
  );
}

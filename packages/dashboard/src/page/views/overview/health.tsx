// The verdict at the top of the overview: problems of the brokers, and problems of the work.

import type { ClusterTraffic } from "millrace";
import type { JSX } from "preact";
import { reason } from "../../data/cluster.js";
import { count, plural } from "../../data/format.js";
import type { Polled } from "../../data/polling.js";
import { link } from "../../data/router.js";
import { clusterFigures, trafficProblems } from "../../data/shared.js";
import type { Work } from "../../data/work.js";

const PROBLEMS_SHOWN = 8;

export function Health({
  stats,
  work,
}: {
  readonly stats: ClusterTraffic;
  readonly work: Polled<Work>;
}): JSX.Element {
  const ofCluster = trafficProblems(stats).map(({ message, topic }) => ({
    message,
    href: link(topic === undefined ? ["cluster"] : ["topics", topic, "partitions"]),
  }));
  const ofWork = [...(work.data?.links ?? [])];
  if (work.error !== undefined) {
    const message = `Groups and dead letters could not be checked: ${reason(work.error)}`;
    ofWork.unshift({ message, href: link(["cluster"]) });
  }
  const problems = [...ofCluster, ...ofWork];
  if (problems.length === 0) {
    const { groupCount, topicCount } = clusterFigures(stats);
    const isChecked = work.data !== undefined;
    return (
      <section class={`health ${isChecked ? "good" : "pending"}`}>
        <h1>{isChecked ? "All is well" : "Checking groups and dead letters…"}</h1>
        <p>
          {plural(topicCount, "topic")}, {plural(groupCount, "group")},{" "}
          {plural(stats.cluster.brokers.length, "node")}
        </p>
      </section>
    );
  }
  return (
    <section class={`health ${ofCluster.length > 0 ? "bad" : "warn"}`}>
      <h1>{plural(problems.length, "problem")}</h1>
      <ul>
        {problems.slice(0, PROBLEMS_SHOWN).map(({ href, message }) => (
          <li key={message}>
            <a href={href}>{message}</a>
          </li>
        ))}
      </ul>
      {problems.length > PROBLEMS_SHOWN ? (
        <p>
          and {count(problems.length - PROBLEMS_SHOWN)} more: see{" "}
          <a href={link(["groups"])}>Groups</a> and{" "}
          <a href={link(["dead-letters"])}>Dead letters</a>
        </p>
      ) : null}
    </section>
  );
}

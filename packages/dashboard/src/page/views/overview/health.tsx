// The summary at the top of the overview: problems of the brokers, and problems of the work.

import type { ClusterTraffic } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { blockedNodes, reason } from "../../data/cluster.js";
import { count, plural } from "../../data/format.js";
import type { Polled } from "../../data/polling.js";
import { link } from "../../data/router.js";
import { clusterFigures, trafficProblems } from "../../data/shared.js";
import type { Work } from "../../data/work.js";
import { Button, State } from "../../ui/bits.js";
import "../../cluster/problems.css";

const PROBLEMS_SHOWN = 8;

const tones = { error: "bad", warning: "warn", notice: "plain" } as const;
const severities = Object.keys(tones);

type Shown = Pick<Work["links"][number], "href" | "message" | "severity" | "title">;

function ProblemList({ problems }: { readonly problems: readonly Shown[] }): JSX.Element | null {
  const [most, setMost] = useState(PROBLEMS_SHOWN);
  return problems.length === 0 ? null : (
    <ul class="problems">
      {problems.slice(0, most).map(({ href, message, severity, title }) => (
        <li key={message}>
          <State tone={tones[severity]}>{severity}</State>
          <span>
            <b>{title}.</b> <a href={href}>{message}</a>
          </span>
        </li>
      ))}
      {problems.length > most && (
        <li>
          <Button look="link" onClick={() => setMost(Number.POSITIVE_INFINITY)}>
            Show {count(problems.length - most)} more
          </Button>
        </li>
      )}
    </ul>
  );
}

function pageOf({
  message,
  topic,
}: ReturnType<typeof trafficProblems>[number]): Pick<Shown, "href" | "title"> {
  if (topic !== undefined) {
    return { title: "Partitions", href: link(["topics", topic, "partitions"]) };
  }
  return /^Brokers? [\d, ]+: mirror /.test(message)
    ? { title: "Mirrors", href: link(["mirrors"]) }
    : { title: "Brokers", href: link(["cluster"]) };
}

export function Health({
  stats,
  work,
}: {
  readonly stats: ClusterTraffic;
  readonly work: Polled<Work>;
}): JSX.Element {
  const ofCluster = trafficProblems(stats).map((problem) => {
    const blocked = blockedNodes.value.find(
      (id) => problem.message === `Node ${id} does not respond.`,
    );
    const message =
      blocked === undefined
        ? problem.message
        : `This page cannot reach node ${blocked}, so its figures are unknown.`;
    return { ...problem, message, ...pageOf(problem) };
  });
  const ofWork: Shown[] = [...(work.data?.links ?? [])];
  if (work.error !== undefined) {
    const message = `Groups and dead letters could not be checked: ${reason(work.error)}`;
    ofWork.unshift({ message, severity: "warning", title: "Not checked", href: link(["cluster"]) });
  }
  const problems = [...ofCluster, ...ofWork].sort(
    (one, other) => severities.indexOf(one.severity) - severities.indexOf(other.severity),
  );
  const problemCount = problems.filter(({ severity }) => severity !== "notice").length;
  if (problemCount === 0) {
    const { groupCount, topicCount } = clusterFigures(stats);
    const isChecked = work.data !== undefined;
    return (
      <section class={`health ${isChecked ? "good" : "pending"}`}>
        <h1>{isChecked ? "All is well" : "Checking groups and dead letters…"}</h1>
        <p>
          {plural(topicCount, "topic")}, {plural(groupCount, "group")},{" "}
          {plural(stats.cluster.brokers.length, "node")}
        </p>
        <ProblemList problems={problems} />
      </section>
    );
  }
  return (
    <section
      class={`health ${ofCluster.length > 0 || problems[0]?.severity === "error" ? "bad" : "warn"}`}
    >
      <h1>{plural(problemCount, "problem")}</h1>
      <ProblemList problems={problems} />
    </section>
  );
}

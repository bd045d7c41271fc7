// How the cluster is, in one sentence, four numbers and four plots.

import type { ClusterTraffic, TopicTraffic } from "millrace";
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { isRefusal } from "../../data/errors.js";
import { bytes, count, micros, short } from "../../data/format.js";
import { usePolling } from "../../data/polling.js";
import { link } from "../../data/router.js";
import {
  clusterFigures,
  type GroupHealth,
  lagText,
  recentValue,
  trafficProblems,
} from "../../data/shared.js";
import { clusterWatch } from "../../data/stats.js";
import { useWork } from "../../data/use-work.js";
import { Choices, Empty, Pending } from "../../ui/bits.js";
import { Chart, Spark } from "../../ui/chart.js";
import { later } from "../../ui/later.js";
import { GroupState } from "../groups/group-state.js";
import { byLag, LagChart } from "../groups/lag-chart.js";
import { isWhole } from "../silent-nodes.js";
import { Health } from "./health.js";

const FirstSteps = later(async () => (await import("./first-steps.js")).FirstSteps);

const spans = [
  { label: "5 min", points: 300, intervalSeconds: 1 },
  { label: "1 h", points: 360, intervalSeconds: 10 },
  { label: "24 h", points: 1440, intervalSeconds: 60 },
] as const;

type Span = (typeof spans)[number];

/** More topics than this are hundreds of kilobytes: the plots do not wait for them each time. */
const MANY = 500;
const MANY_EVERY_MS = 10_000;

export function Overview(): JSX.Element {
  const [span, setSpan] = useState<Span>(spans[0]);
  const { intervalSeconds, label, points } = span;
  const everyMs = intervalSeconds === 1 ? 2_000 : 10_000;
  const topics = useRef<{ readonly all: readonly TopicTraffic[]; readonly atMs: number }>(
    undefined,
  );
  const load = async (): Promise<ClusterTraffic> => {
    const known = topics.current;
    if (known !== undefined && known.all.length > MANY && Date.now() - known.atMs < MANY_EVERY_MS) {
      const rest = await clusterWatch.read({ points, intervalSeconds, include: ["groups"] });
      return { ...rest, topics: known.all };
    }
    const all = await clusterWatch.read({ points, intervalSeconds, include: ["topics", "groups"] });
    topics.current = { all: all.topics, atMs: Date.now() };
    return all;
  };
  const { data, error } = usePolling(load, everyMs, label);
  const work = useWork();
  const groups = work.data?.groups ?? [];
  const last = useRef<ClusterTraffic>(undefined);
  last.current = data ?? last.current;
  const stats = last.current;
  if (isRefusal(error)) {
    return (
      <Empty title="You may not see the cluster's figures">
        <p>
          They take the right <code>describe cluster</code>. You can open your{" "}
          <a href={link(["topics"])}>topics</a>, <a href={link(["groups"])}>groups</a> and{" "}
          <a href={link(["queues"])}>queues</a>.
        </p>
      </Empty>
    );
  }
  if (stats === undefined) {
    return <Pending error={error} />;
  }
  if (stats.topics.every(({ isInternal }) => isInternal)) {
    return (
      <>
        {trafficProblems(stats).length > 0 ? <Health stats={stats} work={work} /> : null}
        <FirstSteps />
      </>
    );
  }
  return (
    <>
      {error === undefined ? (
        <Health stats={stats} work={work} />
      ) : (
        <h1>The cluster's health is unknown</h1>
      )}
      <Numbers stats={stats} />
      <div class="head">
        <h2>Traffic</h2>
        <Choices
          label="Time span"
          choices={spans.map((each) => each.label)}
          chosen={label}
          onChoose={(name) => setSpan(spans.find((each) => each.label === name) ?? spans[0])}
        />
      </div>
      <Plots stats={stats} span={span} />
      <LagChart groups={groups} />
      <div class="lists">
        <Busiest topics={stats.topics} />
        <Behind groups={groups} />
      </div>
    </>
  );
}

function Numbers({ stats }: { readonly stats: ClusterTraffic }): JSX.Element {
  const { diskFreeBytes, storedBytes } = clusterFigures(stats);
  const acknowledgedUs = recentValue(stats, "produceP50Us");
  // The sums lack a node that does not respond.
  const bound = isWhole(stats) ? "" : "≥ ";
  const numbers = [
    ["Written", bound + short(recentValue(stats, "appendedRecords")), "records/s"],
    ["In", bound + bytes(recentValue(stats, "appendedBytes")), "per second"],
    ["Out", bound + bytes(recentValue(stats, "fetchedBytes")), "per second"],
    [
      "Produce latency, p50",
      acknowledgedUs > 0 ? micros(acknowledgedUs) : "–",
      acknowledgedUs > 0
        ? `p99 ${micros(recentValue(stats, "produceP99Us"))}`
        : "nothing written lately",
    ],
    [
      "Stored",
      bound + bytes(storedBytes),
      diskFreeBytes === undefined ? "" : `${bytes(diskFreeBytes)} free`,
    ],
  ] as const;
  return (
    <dl class="numbers">
      {numbers.map(([name, value, unit]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>
            {value} <small>{unit}</small>
          </dd>
        </div>
      ))}
    </dl>
  );
}

function Plots({
  stats,
  span,
}: {
  readonly stats: ClusterTraffic;
  readonly span: Span;
}): JSX.Element {
  const endMs = Math.max(...stats.nodes.map((node) => node?.endMs ?? 0));
  const common = { endMs, points: span.points, intervalSeconds: span.intervalSeconds };
  const line = (name: string, series: string) => ({ name, values: stats.series(series) });
  return (
    <div class="charts">
      <Chart
        {...common}
        title="Records written per second"
        format={short}
        lines={[line("written", "appendedRecords")]}
      />
      <Chart
        {...common}
        title="Bytes per second"
        format={bytes}
        lines={[line("in", "appendedBytes"), line("out", "fetchedBytes")]}
      />
      <Chart
        {...common}
        title="Produce latency"
        format={micros}
        lines={[
          line("p99", "produceP99Us"),
          line("p50", "produceP50Us"),
          line("sync p99", "syncP99Us"),
        ]}
      />
      <Chart
        {...common}
        title="Event loop delay"
        format={micros}
        lines={[line("p99", "loopDelayP99Us")]}
      />
    </div>
  );
}

const history = new Map<string, number[]>();

/** The rates that this page has seen: what a sparkline is drawn from. */
function remembered(topics: readonly TopicTraffic[]): void {
  for (const { name, recordsPerSecond } of topics) {
    if (recordsPerSecond !== undefined) {
      const values = history.get(name) ?? [];
      values.push(recordsPerSecond);
      history.set(name, values.slice(-30));
    }
  }
}

function Busiest({ topics }: { readonly topics: readonly TopicTraffic[] }): JSX.Element {
  const seen = useRef<readonly TopicTraffic[]>(undefined);
  const rows = topics
    .filter(({ isInternal }) => !isInternal)
    .sort(
      (a, b) =>
        (b.recordsPerSecond ?? 0) - (a.recordsPerSecond ?? 0) || b.lastAppendMs - a.lastAppendMs,
    )
    .slice(0, 10);
  if (seen.current !== topics) {
    seen.current = topics;
    remembered(rows);
  }
  return (
    <section>
      <div class="head">
        <h2>Busiest topics</h2>
        <a href={link(["topics"])}>All topics</a>
      </div>
      <ul class="busiest">
        {rows.map(({ bytesPerSecond, name, recordsPerSecond }) => (
          <li key={name}>
            <a href={link(["topics", name])}>{name}</a>
            <Spark values={history.get(name) ?? []} />
            <span>
              {recordsPerSecond === undefined ? "" : `${short(recordsPerSecond)} records/s`}
            </span>
            <span>{bytesPerSecond === undefined ? "" : `${bytes(bytesPerSecond)}/s`}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}

function behindText(group: GroupHealth): string {
  const lag = lagText(group, count);
  if (lag !== "0") {
    return lag === "unknown" ? "lag unknown" : `${lag} behind`;
  }
  return group.deleted ? `missed ${count(group.deleted)}` : "up to date";
}

function Behind({ groups }: { readonly groups: readonly GroupHealth[] }): JSX.Element | null {
  return groups.length === 0 ? null : (
    <section>
      <div class="head">
        <h2>Groups</h2>
        <a href={link(["groups"])}>All groups</a>
      </div>
      <ul class="busiest behind">
        {byLag(groups)
          .slice(0, 10)
          .map((group) => (
            <li key={group.groupId}>
              <a href={link(["groups", group.groupId])}>{group.groupId}</a>
              <GroupState {...group} />
              <span>{behindText(group)}</span>
            </li>
          ))}
      </ul>
    </section>
  );
}

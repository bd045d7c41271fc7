// The stream applications, and one of them with its topology and lag.

import {
  type ApplicationDescription,
  describeApplication,
  listApplications,
} from "@millrace/streams/internal";
import type { JSX } from "preact";
import { cluster } from "../data/cluster.js";
import { count, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { go, link } from "../data/router.js";
import { useWork } from "../data/use-work.js";
import { Empty, Missing, Problem, Snippet, State } from "../ui/bits.js";
import { type Column, Table } from "../ui/table.js";
import { LagChart } from "../views/groups/lag-chart.js";
import { Topology } from "./topology.js";

const TIMEOUT_MS = 10_000;
const EXAMPLE = `const app = new Streams({ client, name: "large-orders" });
app.stream("orders").filter(({ value }) => value.amount > 100).to("large");
await app.run();`;

/** The reader of a manifest would wait for an offline partition for ever. */
async function inTime<T>(read: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    return await read(signal);
  } catch (error) {
    const message =
      "The applications could not be read in time: see Cluster for offline partitions.";
    throw signal.aborted ? new Error(message, { cause: error }) : error;
  }
}

const lagOf = ({ lag }: ApplicationDescription): string => (lag === null ? "unknown" : count(lag));

const tones = { running: "good", retrying: "bad", stalled: "bad", stopped: "warn" } as const;

const stateOf = ({ state }: ApplicationDescription): JSX.Element => (
  <State tone={tones[state]}>{state}</State>
);

async function readApplications(signal: AbortSignal) {
  const refusals: string[] = [];
  const onRefused = (name: string, reason: string): void =>
    void refusals.push(`${name} is left out: ${reason}`);
  return { applications: await listApplications(cluster(), { signal, onRefused }), refusals };
}

const columns: readonly Column<ApplicationDescription>[] = [
  {
    title: "Application",
    class: "name wide",
    cell: ({ name }) => <a href={link(["streams", name])}>{name}</a>,
  },
  { title: "State", cell: stateOf },
  { title: "Processes", isNumber: true, cell: ({ members }) => count(members) },
  { title: "Tasks", isNumber: true, cell: ({ tasks }) => count(tasks) },
  { title: "Stores", isNumber: true, class: "minor", cell: ({ stores }) => count(stores.length) },
  { title: "Lag", isNumber: true, cell: lagOf },
];

function Applications(): JSX.Element {
  const { data, error } = usePolling(() => inTime(readApplications), 5_000);
  if (data === undefined) {
    return <Missing what="the stream applications" error={error} />;
  }
  const { applications, refusals } = data;
  return (
    <>
      <div class="head">
        <h1>Streams</h1>
        <span class="fill">{plural(applications.length, "application")}</span>
      </div>
      {refusals.map((text) => (
        <p class="quiet" key={text}>
          {text}
        </p>
      ))}
      {applications.length > 0 ? (
        <Table
          label="Stream applications"
          columns={columns}
          rows={applications}
          keyOf={({ name }) => name}
          onOpen={({ name }) => go(link(["streams", name]))}
        />
      ) : refusals.length > 0 ? null : (
        <Empty title="No stream applications yet">
          <p>
            An application filters, joins and aggregates topics. It appears here at its first start:
          </p>
          <Snippet label="the code" code={EXAMPLE} />
        </Empty>
      )}
    </>
  );
}

function Application({ name }: { readonly name: string }): JSX.Element {
  const { data, error } = usePolling(
    () => inTime((signal) => describeApplication(cluster(), name, { signal })),
    3_000,
    name,
  );
  const groups = useWork().data?.groups.filter(({ groupId }) => groupId === name) ?? [];
  if (data === undefined) {
    return <Missing what={name} error={error} />;
  }
  return (
    <>
      <div class="head">
        <h1>
          <a href={link(["streams"])}>Streams</a> <span>/</span> {name}
        </h1>
        {stateOf(data)}
        <span class="fill facts">
          {plural(data.tasks, "task")}, lag {lagOf(data)}.{" "}
          <a href={link(["groups", name])}>Processes and partitions</a>
        </span>
      </div>
      {data.problems.map((problem) => (
        <Problem key={problem} error={problem} />
      ))}
      <Topology application={data} />
      {data.edges === undefined ? (
        <p class="quiet">The outputs appear once the application has started with this release.</p>
      ) : null}
      <LagChart groups={groups} />
    </>
  );
}

export const StreamsView = ({ name }: { readonly name: string | undefined }): JSX.Element =>
  name === undefined ? <Applications /> : <Application name={name} />;

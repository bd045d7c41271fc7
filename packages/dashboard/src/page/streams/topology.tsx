// The picture of an application: its topics and stores, and the flow of records between them.

import type { ApplicationDescription } from "@millrace/streams/internal";
import type { JSX } from "preact";
import { count } from "../data/format.js";
import { link } from "../data/router.js";
import { type Edge, isLane, routesOf } from "./layers.js";
import "./topology.css";

const HEIGHT = 52;
const ROW = HEIGHT + 40;
const GAP = 12;
const LANE_WIDTH = 16;

/** A box is as wide as its name, because names often differ only at their ends. */
const widthOf = (id: string): number =>
  isLane(id) ? LANE_WIDTH : Math.max(164, 24 + 8.5 * (id.length - id.indexOf(":") - 1));

/** The middle of a box's upper edge. */
interface Point {
  readonly x: number;
  readonly y: number;
}

/** An earlier release records only the topics that feed each store. */
const edgesOf = ({ edges, stores }: ApplicationDescription): readonly Edge[] =>
  edges ??
  stores.flatMap(({ name, topics }) =>
    topics.map((topic): Edge => [`topic:${topic}`, `store:${name}`]),
  );

/** An arrow bends only between rows, where no box is. */
function arrow(points: readonly Point[]): string {
  const steps = points.map(({ x, y }, index) => {
    const last = points[index - 1];
    const bend = y - (ROW - HEIGHT) / 2;
    return last === undefined
      ? `M${x} ${y + HEIGHT}`
      : `V${last.y + HEIGHT}C${last.x} ${bend} ${x} ${bend} ${x} ${y - 6}v6`;
  });
  return `${steps.join("")}m-4 -6l4 6l4 -6`;
}

function Box({
  id,
  application,
}: {
  readonly id: string;
  readonly application: ApplicationDescription;
}): JSX.Element {
  const [, kind, name = id] = /^(\w+):(.*)$/.exec(id) ?? [];
  if (kind === "store") {
    const detail = `store · ${application.stores.find((store) => store.name === name)?.kind}`;
    return (
      <div class="store" title={`${name}: ${detail}`}>
        <b>{name}</b>
        <small>{detail.split(",")[0]}</small>
      </div>
    );
  }
  const role = application.topics.find((topic) => topic.name === name)?.role;
  const records = application.lags[name] ?? null;
  const lag = records === null ? "unknown" : count(records);
  return (
    <div title={name}>
      <a href={link(["topics", name])}>{name}</a>
      <small>{kind === "output" ? "output" : `${role} · lag ${lag}`}</small>
    </div>
  );
}

export function Topology({
  application,
}: {
  readonly application: ApplicationDescription;
}): JSX.Element {
  const edges = edgesOf(application);
  const inputs = application.topics.filter(({ role }) => role !== "changelog");
  const { paths, rows } = routesOf(
    inputs.map(({ name }) => `topic:${name}`),
    edges,
  );
  const rowWidths = rows.map((row) => row.reduce((sum, id) => sum + widthOf(id) + GAP, -GAP));
  const width = Math.max(0, ...rowWidths);
  const places = new Map<string, Point>();
  for (const [index, row] of rows.entries()) {
    let left = (width - (rowWidths[index] ?? 0)) / 2;
    for (const id of row) {
      places.set(id, { x: left + widthOf(id) / 2, y: index * ROW });
      left += widthOf(id) + GAP;
    }
  }
  const { deadLetter } = application;
  return (
    <section class="topology" aria-label="Topology">
      <svg width={width} height={(rows.length - 1) * ROW + HEIGHT}>
        <title>{edges.map((edge) => edge.join(" feeds ")).join("\n")}</title>
        {paths.map((path) => (
          <path key={path.join()} d={arrow(path.flatMap((id) => places.get(id) ?? []))} />
        ))}
        {[...places]
          .filter(([id]) => !isLane(id))
          .map(([id, { x, y }]) => (
            <foreignObject
              key={id}
              x={x - widthOf(id) / 2}
              y={y}
              width={widthOf(id)}
              height={HEIGHT}
            >
              <Box id={id} application={application} />
            </foreignObject>
          ))}
      </svg>
      {deadLetter !== undefined && (
        <p>
          Records that fail in any step go to{" "}
          <a href={link(["dead-letters", deadLetter])}>{deadLetter}</a>.
        </p>
      )}
    </section>
  );
}

// A table of any length: only the rows in sight are in the page. Rows have one height, so that a
// place in the list is a place on the screen.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Numbers stand at the right. */
  readonly isNumber?: boolean;
  /** Sorts by it when the title is clicked. */
  readonly sortBy?: (row: Row) => number | string;
  readonly class?: string;
}

export interface TableProps<Row> {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  readonly sort?: Sort;
  readonly onSort?: (sort: Sort) => void;
  readonly onOpen?: (row: Row) => void;
  readonly selected?: string | undefined;
  readonly class?: string;
}

export interface Sort {
  readonly column: string;
  readonly isDescending: boolean;
}

const SPARE_ROWS = 12;
/** As in style.css: narrow screens show a row in two lines. */
const narrow = matchMedia("(max-width: 640px)");
const rowHeight = (): number => (narrow.matches ? 58 : 34);

/** orders-9 before orders-10 */
const names = new Intl.Collator("en", { numeric: true });

export function sorted<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  { column, isDescending }: Sort,
): readonly Row[] {
  const by = columns.find(({ title }) => title === column)?.sortBy;
  if (by === undefined) {
    return rows;
  }
  const sign = isDescending ? -1 : 1;
  return [...rows].sort((one, other) => {
    const [a, b] = [by(one), by(other)];
    return sign * (typeof a === "number" ? a - Number(b) : names.compare(a, String(b)));
  });
}

export function Table<Row>(props: TableProps<Row>): JSX.Element {
  const { columns, label, rows } = props;
  const box = useRef<HTMLDivElement>(null);
  const window = useWindow(box, rows.length);
  const height = rowHeight();
  const { keyOf, selected } = props;
  useEffect(() => {
    const element = box.current;
    const top = rows.findIndex((row) => keyOf(row) === selected) * height;
    if (element !== null && top >= 0) {
      // The titles cover one row.
      const least = top + 2 * height - element.clientHeight;
      element.scrollTop = Math.min(top, Math.max(element.scrollTop, least));
    }
  }, [selected]);
  const shown = rows.slice(window.from, window.to);
  return (
    <div class={`table ${props.class ?? ""}`} ref={box}>
      <table aria-label={label} aria-rowcount={rows.length + 1}>
        <thead>
          <tr>
            {columns.map((column) => (
              <Title key={column.title} column={column} {...props} />
            ))}
          </tr>
        </thead>
        <tbody>
          <Spacer height={window.from * height} />
          {shown.map((row, index) => (
            <Line key={props.keyOf(row)} row={row} index={window.from + index} {...props} />
          ))}
          <Spacer height={(rows.length - window.from - shown.length) * height} />
        </tbody>
      </table>
    </div>
  );
}

/** Stands for the rows that are not in the page. */
const Spacer = ({ height }: { readonly height: number }): JSX.Element | null =>
  height <= 0 ? null : <tr class="spacer" style={{ height: `${height}px` }} />;

function Title<Row>({
  column,
  sort,
  onSort,
}: TableProps<Row> & { readonly column: Column<Row> }): JSX.Element {
  const { isNumber = false, sortBy, title } = column;
  const name = `${isNumber ? "number" : ""} ${column.class ?? ""}`;
  if (sortBy === undefined || onSort === undefined) {
    return <th class={name}>{title || <span>Actions</span>}</th>;
  }
  const isSorted = sort?.column === title;
  const direction = sort?.isDescending === true ? "descending" : "ascending";
  const isDescending = isSorted ? !sort?.isDescending : isNumber;
  return (
    <th class={name} aria-sort={isSorted ? direction : "none"}>
      <button type="button" onClick={() => onSort({ column: title, isDescending })}>
        {title}
      </button>
    </th>
  );
}

function Line<Row>(
  props: TableProps<Row> & { readonly row: Row; readonly index: number },
): JSX.Element {
  const { columns, index, keyOf, onOpen, row, selected } = props;
  const isSelected = selected !== undefined && selected === keyOf(row);
  const open = onOpen && ((): void => onOpen(row));
  return (
    <tr
      aria-rowindex={index + 2}
      class={`${open === undefined ? "" : "open"} ${isSelected ? "selected" : ""}`}
      onClick={(event) => {
        const isOwnClick = (event.target as Element).closest("a, button, input") === null;
        if (isOwnClick && getSelection()?.isCollapsed !== false) {
          open?.();
        }
      }}
    >
      {columns.map(({ cell, class: own = "", isNumber = false, title }) => (
        <td key={title} class={`${isNumber ? "number" : ""} ${own}`} data-title={title}>
          {cell(row)}
        </td>
      ))}
    </tr>
  );
}

/** Which rows are in sight, and some more. */
function useWindow(
  box: { readonly current: HTMLDivElement | null },
  length: number,
): { from: number; to: number } {
  const [window, setWindow] = useState({ from: 0, to: 60 });
  useEffect(() => {
    const element = box.current;
    if (element === null) {
      return undefined;
    }
    const look = (): void => {
      const first = Math.floor(element.scrollTop / rowHeight());
      const count = Math.ceil(element.clientHeight / rowHeight());
      const from = Math.max(0, first - SPARE_ROWS);
      const to = first + count + SPARE_ROWS;
      setWindow((before) => (before.from === from && before.to === to ? before : { from, to }));
    };
    const observer = new ResizeObserver(look);
    observer.observe(element);
    element.addEventListener("scroll", look, { passive: true });
    look();
    return () => {
      observer.disconnect();
      element.removeEventListener("scroll", look);
    };
  }, [box, length > 0]);
  const from = Math.max(0, Math.min(window.from, length - 1));
  return { from, to: Math.max(window.to, from + 1) };
}

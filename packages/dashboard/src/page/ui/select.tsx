// A drop-down list whose values keep their type.

import type { JSX } from "preact";

/** An option's value, and its label unless the value is the label. */
type Option<Value> = readonly [value: Value, label?: string, ...rest: unknown[]];

export function Select<Value extends string | number>(props: {
  /** The name for screen readers, where no `Field` gives one. */
  readonly label?: string;
  readonly options: readonly Option<Value>[];
  readonly value: Value;
  readonly onChange: (value: Value) => void;
}): JSX.Element {
  const { onChange, options } = props;
  const choose = (index: number): void => onChange((options[index] as Option<Value>)[0]);
  return (
    <select
      aria-label={props.label}
      value={props.value}
      onChange={(event) => choose(event.currentTarget.selectedIndex)}
    >
      {options.map(([value, label]) => (
        <option key={value} value={value}>
          {label ?? value}
        </option>
      ))}
    </select>
  );
}

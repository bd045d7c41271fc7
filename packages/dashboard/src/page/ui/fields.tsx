// The fields for names and for numbers. Each kind has one rule, in every form.

import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type NumberRule, typedNumber } from "../data/typed-number.js";
import { TextField, type TextFieldProps } from "./dialog.js";

/** Its value has no spaces at its ends, with which a rule or a quota would apply to nothing. */
export function NameField({ onChange, value, ...field }: TextFieldProps): JSX.Element {
  const [text, setText] = useState(value);
  const change = (typed: string): void => {
    setText(typed);
    onChange(typed.trim());
  };
  return (
    <TextField
      autocomplete="off"
      spellcheck={false}
      {...field}
      value={text.trim() === value ? text : value}
      onChange={change}
    />
  );
}

/** Its form is submitted only if the field is empty, or has a number that `typedNumber` reads. */
export function NumberField({
  rule,
  ...field
}: TextFieldProps & { readonly rule: NumberRule }): JSX.Element {
  const { hasFraction, least } = rule;
  const isValid = field.value === "" || typedNumber(field.value, rule) !== undefined;
  const expected = hasFraction ? "a number above 0, such as 0.5" : `a whole number from ${least}`;
  const problem = isValid ? "" : `Expected ${expected}.`;
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => input.current?.setCustomValidity(problem), [problem]);
  return (
    <TextField
      {...field}
      inputRef={input}
      inputMode={hasFraction ? "decimal" : "numeric"}
      aria-invalid={!isValid}
      hint={problem || field.hint}
    />
  );
}

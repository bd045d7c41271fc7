// A window over the page: Esc and its button close it, and the keyboard stays inside. A click beside it
// does not, because a selection that ends there would discard the input.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Button, Problem } from "./bits.js";

/** The input that gets the focus; otherwise the browser picks the close button. */
const FIRST_INPUT = ":is(input, textarea, select):not(:disabled)";

export function Dialog({
  title,
  wide = false,
  onClose,
  children,
}: {
  readonly title: string;
  readonly wide?: boolean;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}): JSX.Element {
  const element = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    element.current?.showModal();
    element.current?.querySelector<HTMLElement>(FIRST_INPUT)?.focus();
  }, []);
  return (
    <dialog ref={element} class={wide ? "wide" : ""} aria-label={title} onClose={onClose}>
      <header>
        <h2>{title}</h2>
        <Button icon="close" look="bare" aria-label="Close" onClick={onClose} />
      </header>
      {children}
    </dialog>
  );
}

/**
 * A form in a dialog: one button that does it, disabled while it is done, and what went wrong
 * beside it.
 */
export function Form({
  action,
  look = "main",
  disabled = false,
  onSubmit,
  children,
}: {
  readonly action: string;
  readonly look?: string;
  readonly disabled?: boolean;
  readonly onSubmit: () => Promise<void>;
  readonly children: ComponentChildren;
}): JSX.Element {
  const [state, setState] = useState<{ isBusy: boolean; error?: unknown }>({ isBusy: false });
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setState({ isBusy: true });
    try {
      await onSubmit();
      setState({ isBusy: false });
    } catch (error) {
      setState({ isBusy: false, error });
    }
  };
  return (
    <form onSubmit={submit}>
      {children}
      <Problem error={state.error} />
      <footer>
        <Button type="submit" look={look} disabled={disabled || state.isBusy}>
          {action}
        </Button>
      </footer>
    </form>
  );
}

export function Field({
  label,
  hint,
  children,
}: {
  readonly label: string;
  readonly hint?: string | undefined;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the control is the child.
    <label class="field">
      <span>{label}</span>
      {children}
      {hint === undefined ? null : <small>{hint}</small>}
    </label>
  );
}

/** A union by the input's type, which `Omit` flattens. */
type InputProps = JSX.IntrinsicElements["input"];

type TextFieldProps = Omit<InputProps, "onChange" | "value"> & {
  readonly label: string;
  readonly hint?: string | undefined;
  readonly value: string;
  readonly onChange: (value: string) => void;
};

/** A field for one line of text. Other properties are those of its input. */
export const TextField = ({ label, hint, onChange, ...input }: TextFieldProps): JSX.Element => (
  <Field label={label} hint={hint}>
    <input {...(input as InputProps)} onInput={(event) => onChange(event.currentTarget.value)} />
  </Field>
);

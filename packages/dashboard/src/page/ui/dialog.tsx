// A window over the page: Esc and its button close it, and the keyboard stays inside. A click beside it
// does not, because a selection that ends there would discard the input.

import type { ComponentChildren, JSX, Ref } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { act, useHold } from "../data/actions.js";
import { reason } from "../data/cluster.js";
import { Button, notifyFailure, Problem } from "./bits.js";

/** The input that gets the focus; otherwise the browser picks the close button. A box may be a consent. */
const FIRST_INPUT = ":is(input, textarea, select):not(:disabled, [type=checkbox])";
/** A form says that it waits after this time. */
const SLOW_MS = 1_500;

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
  useHold();
  useEffect(() => {
    const opener = document.activeElement;
    element.current?.showModal();
    element.current?.querySelector<HTMLElement>(FIRST_INPUT)?.focus();
    // The browser returns the focus only after Esc, and not when the dialog is removed.
    return () => queueMicrotask(() => opener instanceof HTMLElement && opener.focus());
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
  waitText = "This is still running, and goes on if you close this window.",
  onSubmit,
  children,
}: {
  readonly action: string;
  readonly look?: string;
  readonly disabled?: boolean;
  /** Shown while a slow action runs. */
  readonly waitText?: string;
  /** The signal aborts when the form is closed. */
  readonly onSubmit: (closed: AbortSignal) => Promise<void>;
  readonly children: ComponentChildren;
}): JSX.Element {
  const [state, setState] = useState<{ isBusy: boolean; isSlow?: true; error?: unknown }>({
    isBusy: false,
  });
  const [closing] = useState(() => new AbortController());
  useEffect(() => () => closing.abort(), [closing]);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setState({ isBusy: true });
    const timer = setTimeout(() => setState({ isBusy: true, isSlow: true }), SLOW_MS);
    try {
      await act(() => onSubmit(closing.signal));
      setState({ isBusy: false });
    } catch (error) {
      setState({ isBusy: false, error });
      if (closing.signal.aborted) {
        notifyFailure(`${action}: ${reason(error)}`);
      }
    } finally {
      clearTimeout(timer);
    }
  };
  return (
    <form onSubmit={submit}>
      {children}
      {state.isSlow && <p role="status">{waitText}</p>}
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

export type TextFieldProps = Omit<InputProps, "onChange" | "value"> & {
  readonly inputRef?: Ref<HTMLInputElement>;
  readonly label: string;
  readonly hint?: string | undefined;
  readonly value: string;
  readonly onChange: (value: string) => void;
};

/** A field for one line of text. Other properties are those of its input. */
export const TextField = ({
  label,
  hint,
  inputRef = null,
  onChange,
  ...input
}: TextFieldProps): JSX.Element => (
  <Field label={label} hint={hint}>
    <input
      {...(input as InputProps)}
      ref={inputRef}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  </Field>
);

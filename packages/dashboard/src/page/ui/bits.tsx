// Small things that every view uses.

import { signal } from "@preact/signals";
import type { ButtonHTMLAttributes, ComponentChildren, JSX } from "preact";
import { useRef } from "preact/hooks";
import { act } from "../data/actions.js";
import { reason, userName } from "../data/cluster.js";
import { isRefusal } from "../data/errors.js";
import { Icon, type IconName } from "./icons.js";

type Tone = "good" | "warn" | "bad" | "plain";

/** A state as a word and a shape: colour alone is not accessible. */
export function State({
  tone,
  children,
}: {
  readonly tone: Tone;
  readonly children: ComponentChildren;
}): JSX.Element {
  return <span class={`state ${tone}`}>{children}</span>;
}

interface ButtonProps extends Omit<ButtonHTMLAttributes, "onClick"> {
  readonly icon?: IconName;
  readonly look?: string;
  /** If it returns a promise, further clicks do nothing until that has settled. */
  readonly onClick?: ((event: MouseEvent) => unknown) | undefined;
}

export function Button(props: ButtonProps): JSX.Element {
  const { icon, look = "", children, onClick, ...rest } = props;
  const isBusy = useRef(false);
  const click = (event: MouseEvent): void => {
    const outcome = isBusy.current ? undefined : onClick?.(event);
    if (outcome instanceof Promise) {
      isBusy.current = true;
      void outcome.finally(() => {
        isBusy.current = false;
      });
    }
  };
  return (
    <button type="button" {...rest} onClick={click} class={`button ${look}`}>
      {icon === undefined ? null : <Icon name={icon} />}
      {children}
    </button>
  );
}

/** A few choices, one of them taken. */
export function Choices<Choice extends string>({
  label,
  choices,
  chosen,
  onChoose,
}: {
  readonly label: string;
  readonly choices: readonly Choice[];
  readonly chosen: Choice;
  readonly onChoose: (choice: Choice) => void;
}): JSX.Element {
  return (
    <fieldset class="choices" aria-label={label}>
      {choices.map((choice) => (
        <button
          key={choice}
          type="button"
          aria-pressed={choice === chosen}
          onClick={() => onChoose(choice)}
        >
          {choice}
        </button>
      ))}
    </fieldset>
  );
}

/** Says what went wrong, and stays. */
export function Problem({ error }: { readonly error: unknown }): JSX.Element | null {
  return error === undefined ? null : (
    <p class="problem" role="alert">
      <Icon name="warn" />
      <span>{reason(error)}</span>
    </p>
  );
}

/** An empty view: its purpose, and the step that fills it. */
export function Empty({
  title,
  children,
}: {
  readonly title: string;
  readonly children?: ComponentChildren;
}): JSX.Element {
  return (
    <div class="empty">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

export const Waiting = (): JSX.Element => <p class="waiting">Loading…</p>;

/** Stands in for data that is still loading, or that failed to load. */
export const Pending = ({ error }: { readonly error: unknown }): JSX.Element =>
  error === undefined ? <Waiting /> : <Problem error={error} />;

/** As `Pending`, for a whole view. A missing right is no fault, so it gets calm words. */
export const Missing = ({
  what,
  error,
}: {
  readonly what: string;
  readonly error: unknown;
}): JSX.Element =>
  isRefusal(error) ? (
    <Empty title={`You may not see ${what}`}>
      <p>{reason(error)}</p>
    </Empty>
  ) : (
    <Pending error={error} />
  );

/** Code to copy. */
export function Snippet({
  code,
  label,
}: {
  readonly code: string;
  readonly label: string;
}): JSX.Element {
  return (
    <div class="snippet">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, so the keyboard must reach it. */}
      <pre tabIndex={0}>{code}</pre>
      <CopyButton text={code} label={`Copy ${label}`} />
    </div>
  );
}

export function CopyButton({
  text,
  label,
  children,
}: {
  readonly text: string | (() => string);
  readonly label: string;
  readonly children?: ComponentChildren;
}): JSX.Element {
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(typeof text === "string" ? text : text());
      notify("Copied");
    } catch {
      // Browsers give the clipboard only to pages from this machine or over https.
      notify("This browser does not let the page copy: select the text instead");
    }
  };
  return (
    <Button
      icon="copy"
      look={children === undefined ? "bare" : ""}
      aria-label={label}
      title={label}
      onClick={copy}
    >
      {children}
    </Button>
  );
}

interface Note {
  readonly id: number;
  readonly text: string;
  readonly href?: string | undefined;
  readonly isFailure?: boolean;
}

const notes = signal<readonly Note[]>([]);
let lastNote = 0;

// A failure stays until it is dismissed, and may name things that the next user may not see.
userName.subscribe(() => {
  notes.value = notes.peek().filter(({ isFailure }) => !isFailure);
});

function dismiss(id: number): void {
  notes.value = notes.value.filter((note) => note.id !== id);
}

/** Says for a few seconds what was done. */
export function notify(text: string, href?: string): void {
  const id = ++lastNote;
  const kept = notes.value.filter((note) => note.isFailure || note.id >= id - 2);
  notes.value = [...kept, { id, text, href }];
  setTimeout(() => dismiss(id), 6_000);
}

/** Says what has failed, until the user dismisses it. */
export function notifyFailure(text: string): void {
  const others = notes.value.filter((note) => note.text !== text);
  notes.value = [...others.slice(-2), { id: ++lastNote, text, isFailure: true }];
}

/** Runs a change that has no dialog. @param verb completes "Could not …" */
export const attempt = (verb: string, change: () => Promise<void>): Promise<void> =>
  act(change).catch((error: unknown) => notifyFailure(`Could not ${verb}: ${reason(error)}`));

export function Notes(): JSX.Element {
  return (
    <div class="notes" role="status">
      {notes.value.map(({ href, id, isFailure, text }) => (
        <p key={id}>
          {text} {href === undefined ? null : <a href={href}>Show it</a>}
          {isFailure && (
            <Button look="link" onClick={() => dismiss(id)}>
              Dismiss
            </Button>
          )}
        </p>
      ))}
    </div>
  );
}

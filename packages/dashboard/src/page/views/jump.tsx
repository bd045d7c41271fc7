// Ctrl-K: to any topic or group by a part of its name.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { usePolling } from "../data/polling.js";
import { go, link } from "../data/router.js";
import { Problem } from "../ui/bits.js";
import { Dialog } from "../ui/dialog.js";

interface Destination {
  readonly kind: string;
  readonly name: string;
  readonly href: string;
}

const SHOWN = 12;

async function places(): Promise<readonly Destination[]> {
  const [topics, groups] = await Promise.all([admin.listTopics(), admin.listGroups()]);
  return [
    ...topics.map(({ name }) => ({ kind: "topic", name, href: link(["topics", name]) })),
    ...groups.map(({ groupId }) => ({
      kind: "group",
      name: groupId,
      href: link(["groups", groupId]),
    })),
  ];
}

/** Names that begin with the text come first. */
function matching(all: readonly Destination[], text: string): readonly Destination[] {
  const wanted = text.toLowerCase();
  const at = ({ name }: Destination): number => name.toLowerCase().indexOf(wanted);
  return all
    .filter((place) => at(place) >= 0)
    .sort((one, other) => at(one) - at(other) || one.name.length - other.name.length)
    .slice(0, SHOWN);
}

export function Jump({ onClose }: { readonly onClose: () => void }): JSX.Element {
  const { data = [], error } = usePolling(places, 0);
  const [text, setText] = useState("");
  const [index, setIndex] = useState(0);
  const found = matching(data, text);
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (step !== 0) {
      event.preventDefault();
      setIndex((index + step + found.length) % Math.max(1, found.length));
    }
    const chosen = found[index];
    if (event.key === "Enter" && chosen !== undefined) {
      onClose();
      go(chosen.href);
    }
  };
  return (
    <Dialog title="Go to" onClose={onClose}>
      <div class="jump-list">
        <input
          role="combobox"
          aria-expanded="true"
          aria-controls="places"
          aria-activedescendant={`place-${index}`}
          aria-label="A part of a topic's or group's name"
          placeholder="Topic or group"
          spellcheck={false}
          value={text}
          onInput={(event) => {
            setText(event.currentTarget.value);
            setIndex(0);
          }}
          onKeyDown={onKeyDown}
        />
        <Problem error={error} />
        <div id="places" role="listbox" aria-label="Topics and groups">
          {found.map(({ href, kind, name }, place) => (
            <a
              key={href}
              id={`place-${place}`}
              role="option"
              aria-selected={place === index}
              tabIndex={-1}
              href={href}
              onClick={onClose}
            >
              <span>{name}</span>
              <small>{kind}</small>
            </a>
          ))}
        </div>
      </div>
    </Dialog>
  );
}

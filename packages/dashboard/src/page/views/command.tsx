// The CLI command that is equivalent to a dialog's action.

import type { JSX } from "preact";
import { CopyButton } from "../ui/bits.js";

export const Command = ({ text }: { readonly text: string }): JSX.Element => (
  <p class="command">
    <code>{text}</code>
    <CopyButton label="Copy the command" text={text} />
  </p>
);

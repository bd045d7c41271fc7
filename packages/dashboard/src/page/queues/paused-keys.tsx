// Lists a queue's paused keys, and pauses or resumes one.

import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { plural } from "../data/format.js";
import { KeyPreview } from "../records/bytes-preview.js";
import { attempt, Button } from "../ui/bits.js";

export function PausedKeys(props: {
  readonly groupId: string;
  readonly keys: readonly Uint8Array[] | undefined;
}): JSX.Element {
  const { groupId, keys = [] } = props;
  const change = (action: "pause" | "resume", key: string | Uint8Array): Promise<void> =>
    attempt(`${action} the key`, async () => {
      // A deleted queue must get no settings.
      await admin.describeGroup(groupId);
      await admin.queues[action](groupId, { key });
    });
  const submit = (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    void change("pause", event.currentTarget.querySelector("input")?.value ?? "");
    event.currentTarget.reset();
  };
  return (
    <details class="paused-keys">
      <summary>
        {keys.length === 0 ? "Hold back one key" : plural(keys.length, "paused key")}
      </summary>
      <form class="job-search" onSubmit={submit}>
        <input aria-label="Key to pause" placeholder="Key" required />
        <Button type="submit">Pause key</Button>
      </form>
      {keys.map((key) => (
        <p key={key.join()}>
          <KeyPreview bytes={key} length={40} />{" "}
          <Button onClick={() => change("resume", key)}>Resume key</Button>
        </p>
      ))}
    </details>
  );
}

// The page's entry.

import "./data/async-dispose.js";

import { options, render } from "preact";
import { App } from "./app.js";

// By default, effects wait for the next frame. Input that comes before it would find no key handler,
// or be overwritten by an effect of the earlier state.
options.requestAnimationFrame = (runEffects) => queueMicrotask(runEffects);

const root = document.getElementById("app");
if (root !== null) {
  root.replaceChildren();
  render(<App />, root);
}

// The broker may be gone when a view is first needed, so its code is fetched soon. It runs on first use.
setTimeout(() => {
  const files = document.querySelector<HTMLMetaElement>("meta[name=later]")?.content ?? "";
  for (const file of files.split(" ").filter(Boolean)) {
    const link = { rel: "modulepreload", fetchPriority: "low", href: `./assets/${file}.js` };
    document.head.append(Object.assign(document.createElement("link"), link));
  }
}, 500);

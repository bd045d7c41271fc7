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

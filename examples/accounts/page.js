// Shows one account live. The page's link lets it read this key, and no other.

import { Millrace } from "millrace";

const user = new URLSearchParams(location.search).get("user") ?? "ada";
const form = document.querySelector("form");
const money = (cents) => (cents / 100).toFixed(2);

function show(selector, text) {
  document.querySelector(selector).textContent = text;
}

async function post(path, fields = {}) {
  const response = await fetch(`${path}?${new URLSearchParams({ user, ...fields })}`, {
    method: "POST",
  });
  const body = await response.json();
  if (!response.ok) {
    throw new Error(body.message);
  }
  return body;
}

async function watch() {
  const { bootstrap } = await post("/account");
  // The client calls this function again before the link expires.
  const client = new Millrace({
    bootstrap,
    auth: { token: async () => (await post("/link")).link },
  });
  let balance = 0;
  for await (const record of client.key("accounts", user).watch()) {
    const { cents, text } = record.json();
    balance += cents;
    show("#balance", money(balance));
    const item = Object.assign(document.createElement("li"), {
      textContent: `${text}: ${money(cents)}`,
    });
    document.querySelector("#entries").prepend(item);
  }
}

// The id stays until the form changes, so neither a double click nor a retry pays twice.
let id = crypto.randomUUID();
form.addEventListener("input", () => {
  id = crypto.randomUUID();
});
form.addEventListener("submit", (event) => {
  event.preventDefault();
  const { amount, to } = form.elements;
  post("/transfers", { id, to: to.value, cents: Math.round(amount.valueAsNumber * 100) }).then(
    ({ message }) => {
      form.reset();
      show("#status", message);
    },
    ({ message }) => show("#status", message),
  );
});

show("h1", `The account of ${user}`);
watch().catch(({ message }) => show("#balance", `unknown (${message})`));

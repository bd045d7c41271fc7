// Each account is one key of the topic `accounts`, and its balance is the sum of its entries.

import { isMillraceError } from "millrace";

const WELCOME_CENTS = 10_000;

/** A request that the bank declines. Its message is meant for the user. */
export class Refusal extends Error {}

const isConflict = (error) => isMillraceError(error) && error.code === "VERSION_CONFLICT";
const entry = (fields) => ({ value: JSON.stringify(fields) });

/** Opens the account, unless it exists. */
export async function open(client, name) {
  try {
    await client
      .key("accounts", name)
      .append(entry({ text: "Welcome", cents: WELCOME_CENTS }), { expect: "none" });
  } catch (error) {
    if (!isConflict(error)) {
      throw error;
    }
  }
}

async function load(client, name) {
  const key = client.key("accounts", name);
  const { mayBeIncomplete, records, version } = await key.read();
  if (mayBeIncomplete) {
    throw new Error(`The account ${name} may have lost entries, so its balance is unknown.`);
  }
  if (version === "none") {
    throw new Refusal(`There is no account ${name}.`);
  }
  const balance = records.reduce((sum, record) => sum + record.json().cents, 0);
  return { key, version, records, balance };
}

/** Moves money between two accounts. A repeat with the same id moves nothing. */
export async function transfer(client, { id, from, to, cents }) {
  if (!Number.isSafeInteger(cents) || cents <= 0 || from === to) {
    throw new Refusal("A transfer needs a positive amount and another account.");
  }
  // The payee also gets the transfers of other payers, who may choose the same id.
  const appendId = JSON.stringify([from, id]);
  for (;;) {
    const [payer, payee] = await Promise.all([load(client, from), load(client, to)]);
    // This comes first, because the transfer itself may have lowered the balance.
    if (payer.records.some((record) => record.appendId === appendId)) {
      return;
    }
    if (payer.balance < cents) {
      throw new Refusal("The balance is too low.");
    }
    try {
      await client.transaction((tx) => {
        tx.append(payer.key, entry({ text: `To ${to}`, cents: -cents }), {
          expect: payer.version,
          appendId,
        });
        // A credit is right whatever the payee's balance has become.
        tx.append(payee.key, entry({ text: `From ${from}`, cents }), { expect: "any", appendId });
      });
      return;
    } catch (error) {
      // After a conflict nothing is stored, so the loop decides again with the new balance.
      if (!isConflict(error)) {
        throw error;
      }
    }
  }
}

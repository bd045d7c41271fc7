// How much users and clients may ask of each broker.

import type { QuotaDescription, QuotaLimits } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { bytes, count } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { pasteable, shownName } from "../data/shared.js";
import { type NumberRule, typedNumber } from "../data/typed-number.js";
import { Button, Empty, Missing } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import { NameField, NumberField } from "../ui/fields.js";
import { type Column, Table } from "../ui/table.js";
import { Command } from "../views/command.js";
import { actionColumn } from "./parts.js";

const rate = (value: number): string => `${bytes(value)}/s`;

const limit = (
  title: string,
  key: keyof QuotaLimits,
  format: (value: number) => string,
): Column<QuotaDescription> => ({
  title,
  isNumber: true,
  cell: ({ limits: { [key]: value } }) => (value === undefined ? "–" : format(value)),
});

const whom = ({ clientId, user }: QuotaDescription): string => {
  const who = user === "*" ? "each other user" : user && shownName(user);
  const client = clientId === "*" ? "each other client" : `client ${shownName(clientId ?? "")}`;
  return [who, clientId === null ? null : client].filter((part) => part !== null).join(", ");
};

const columns: readonly Column<QuotaDescription>[] = [
  { title: "For", class: "wide", cell: whom },
  limit("Writes", "producer_byte_rate", rate),
  limit("Reads", "consumer_byte_rate", rate),
  limit("Time", "request_percentage", (value) => `${value}%`),
  { ...limit("Each connection", "connection_byte_rate", rate), class: "minor" },
  { ...limit("Connections", "max_connections", count), class: "minor" },
];

const nameOf = (quota: QuotaDescription): string => `the quota for ${whom(quota)}`;

const nobody: QuotaDescription = { user: null, clientId: null, limits: {} };

export function QuotasTable(): JSX.Element {
  const { data, error } = usePolling(() => admin.quotas.list(), 5_000);
  const [changed, setChanged] = useState<QuotaDescription>();
  if (data === undefined) {
    return <Missing what="quotas" error={error} />;
  }
  return (
    <>
      <div class="head">
        <span class="fill">{data.length === 0 ? "" : "Each is for one broker alone."}</span>
        <Button icon="plus" look="main" onClick={() => setChanged(nobody)}>
          Set a quota…
        </Button>
      </div>
      {data.length === 0 ? (
        <Empty title="No quotas">
          <p>A client that exceeds its quota is served more slowly.</p>
        </Empty>
      ) : (
        <Table
          label="Quotas"
          columns={[...columns, actionColumn("Change", nameOf, setChanged)]}
          rows={data}
          keyOf={({ clientId, user }) => JSON.stringify([user, clientId])}
        />
      )}
      {changed === undefined ? null : (
        <SetQuota quota={changed} onClose={() => setChanged(undefined)} />
      )}
    </>
  );
}

/** The input field of each limit, with its unit. */
const fields = [
  ["producer_byte_rate", "Writes, MB/s", 1_000_000],
  ["consumer_byte_rate", "Reads, MB/s", 1_000_000],
  ["request_percentage", "Time, %", 1],
  ["connection_byte_rate", "Each connection, MB/s", 1_000_000],
  ["max_connections", "Connections", 1],
] as const;

const ruleOf = (unit: number): NumberRule => ({ least: 1 / unit, hasFraction: unit > 1 });

function SetQuota({
  quota,
  onClose,
}: {
  readonly quota: QuotaDescription;
  readonly onClose: () => void;
}): JSX.Element {
  const isNew = quota === nobody;
  const [user, setUser] = useState(quota.user ?? "");
  const [clientId, setClientId] = useState(quota.clientId ?? "");
  // Only edited fields are sent, because a new quota's user may have other limits already.
  const [typed, setTyped] = useState<Readonly<Record<string, string>>>({});
  const limits = Object.fromEntries(
    fields.flatMap(([key, , unit]) => {
      const text = typed[key];
      const isEdit = text !== undefined && (text !== "" || key in quota.limits);
      const number = typedNumber(text ?? "", ruleOf(unit)) ?? Number.NaN;
      return isEdit ? [[key, text === "" ? null : Math.round(number * unit)]] : [];
    }),
  );
  const set = async (): Promise<void> => {
    if (Object.keys(limits).length > 0) {
      const entity = { user: user || undefined, clientId: clientId || undefined };
      await admin.quotas.alter(entity, limits);
    }
    onClose();
  };
  const target = [
    ...(user ? ["--user", user] : []),
    ...(clientId ? ["--client-id", clientId] : []),
  ];
  const given = Object.entries(limits).flatMap(([key, value]) =>
    value === null || Number.isNaN(value) ? [] : `${key}=${value}`,
  );
  const name = (label: string, value: string, change: (value: string) => void): JSX.Element => (
    <NameField label={label} disabled={!isNew} value={value} onChange={change} />
  );
  return (
    <Dialog title={isNew ? "Set a quota" : `The quota for ${whom(quota)}`} onClose={onClose}>
      <Form action="Set it" disabled={user === "" && clientId === ""} onSubmit={set}>
        <div class="row">
          {name("User", user, setUser)}
          {name("Client id", clientId, setClientId)}
        </div>
        <p class="quiet">
          Empty: any. <code>*</code>: each that has no quota of its own. A quota without limits
          goes.
        </p>
        <div class="row">
          {fields.map(([key, label, unit]) => (
            <NumberField
              key={key}
              label={label}
              rule={ruleOf(unit)}
              placeholder={isNew ? undefined : "no limit"}
              value={typed[key] ?? String((quota.limits[key] ?? 0) / unit || "")}
              onChange={(text) => setTyped({ ...typed, [key]: text })}
            />
          ))}
        </div>
        {given.length === 0 ? null : (
          <Command text={pasteable`millrace quotas set ${target} ${given}`} />
        )}
      </Form>
    </Dialog>
  );
}

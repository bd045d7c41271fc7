// Three fields that make one right: read, topic, orders-*.

import type { AclResourceType } from "millrace";
import type { JSX } from "preact";
import { Field } from "../ui/dialog.js";
import { NameField } from "../ui/fields.js";
import { Select } from "../ui/select.js";
import { isNamed, operationsOn, type TypedRight } from "./rights.js";

const things: Readonly<Record<AclResourceType, string>> = {
  topic: "topic",
  group: "group",
  transactionalId: "transactional id",
  subject: "subject",
  cluster: "cluster",
  everything: "everything there is",
};

export function RightFields({
  typed,
  onChange,
}: {
  readonly typed: TypedRight;
  readonly onChange: (typed: TypedRight) => void;
}): JSX.Element {
  const operations = operationsOn[typed.resourceType];
  const chooseThing = (resourceType: AclResourceType): void => {
    const [first = "all"] = operationsOn[resourceType];
    const isKept = operationsOn[resourceType].includes(typed.operation);
    onChange({ ...typed, resourceType, operation: isKept ? typed.operation : first });
  };
  return (
    <div class="row">
      <Field label="Do">
        <Select
          options={operations.map((operation) => [operation])}
          value={typed.operation}
          onChange={(operation) => onChange({ ...typed, operation })}
        />
      </Field>
      <Field label="With">
        <Select
          options={Object.entries(things) as [AclResourceType, string][]}
          value={typed.resourceType}
          onChange={chooseThing}
        />
      </Field>
      {isNamed(typed) ? (
        <NameField
          label="Called"
          placeholder="orders, orders-*, *"
          value={typed.name}
          onChange={(text) => onChange({ ...typed, name: text })}
        />
      ) : null}
    </div>
  );
}

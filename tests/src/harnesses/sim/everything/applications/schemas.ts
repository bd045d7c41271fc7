// Registers a new version of a schema, and at once sends a record that carries its id.

import { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { SchemaRegistry } from "@millrace/client-schemas";
import type { Site } from "../../site.js";
import { demand } from "../guarantees.js";
import { Application, type Run } from "./application.js";

const TOPIC = "typed";

export const schemaWith = (field: string): string =>
  JSON.stringify({
    type: "record",
    name: "Typed",
    fields: [{ name: field, type: "int", default: 0 }],
  });

/** Returns the header that names a value's schema. */
export const schemaHeader = (id: number): { key: string; value: Uint8Array } => ({
  key: "__value_schema_id",
  value: Uint8Array.of(0, id >>> 24, id >>> 16, id >>> 8, id),
});

export class Schemas extends Application {
  #count = 0;

  override async check(site: Site): Promise<void> {
    const registry = new SchemaRegistry(site.client);
    for (const { value } of await site.records(TOPIC)) {
      const [field = "", id] = value?.split(" ") ?? [];
      const found = await registry.getById(Number(id)).then(({ schema }) => schema, String);
      const detail = `a record with ${field} has the schema id ${id}, which gives ${found}`;
      demand("An id has one meaning", found.includes(`"${field}"`), detail);
    }
  }

  protected async run({ runtime, signal, site }: Run): Promise<void> {
    const client = new ClusterClient({ runtime, bootstrap: site.address });
    const [registry, producer] = [new SchemaRegistry(client), new Producer({ client })];
    await this.repeat(signal, 1_000, async () => {
      const field = `field${this.#count++}`;
      const version = await registry
        .register(`${TOPIC}-value`, { schemaType: "AVRO", schema: schemaWith(field) })
        .catch(() => undefined);
      if (version !== undefined) {
        const { id } = version;
        this.checker.means(`the schema id ${id}`, field);
        const record = { topic: TOPIC, value: `${field} ${id}`, headers: [schemaHeader(id)] };
        await this.checker.history(TOPIC).track(record, producer.send(record));
      }
    });
  }
}

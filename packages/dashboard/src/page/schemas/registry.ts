// The schema registry, over the page's connections.

import { SchemaRegistry } from "@millrace/client-schemas";
import { cluster } from "../data/cluster.js";

export const callOptions = { timeoutMs: 10_000 };

export const registry = (): SchemaRegistry => new SchemaRegistry(cluster());

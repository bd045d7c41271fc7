// An HTTP client for tests. It holds every response against the broker's OpenAPI description.

import { Ajv2020 } from "ajv/dist/2020.js";

// biome-ignore lint/suspicious/noExplicitAny: tests look into responses freely
type Json = any;

export interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  readonly body: Json;
}

export interface ServerEvent {
  readonly id: string | undefined;
  readonly event: string | undefined;
  readonly data: Json;
}

let described: Promise<{ readonly ajv: Ajv2020; readonly paths: Json }> | undefined;

async function describe(origin: string): Promise<{ ajv: Ajv2020; paths: Json }> {
  const description: Json = await (await fetch(`${origin}/v1/openapi.json`)).json();
  const ajv = new Ajv2020({ strict: false, validateFormats: false });
  return { ajv: ajv.addSchema(description, "api"), paths: description.paths };
}

export const originOf = ({ url }: { readonly url: string }): string => url.replace(/^ws/, "http");

/** @param path follows `/v1/topics/` */
export async function call(
  server: { readonly url: string },
  path: string,
  init: RequestInit = {},
): Promise<Reply> {
  const method = init.method ?? (init.body === undefined ? "GET" : "POST");
  described ??= describe(originOf(server));
  const { ajv, paths } = await described;
  const response = await fetch(`${originOf(server)}/v1/topics/${path}`, { ...init, method });
  const { headers, status } = response;
  const text = await response.text();
  const [, below = ""] = /^[^/?]*(\/links|\/keys)/.exec(path) ?? [];
  const pattern = `/v1/topics/{topic}${below === "/keys" ? "/keys/{key}" : below}`;
  const { responses } = paths[pattern][method.toLowerCase()];
  const schema = responses[status]?.content[headers.get("content-type") ?? ""]?.schema;
  const body = JSON.parse(text);
  if (schema === undefined || !ajv.validate(`api${schema.$ref}`, body)) {
    throw new Error(`${status} is outside the description (${ajv.errorsText()}): ${text}`);
  }
  return { status, headers, text, body };
}

export const lines = (...records: readonly unknown[]): RequestInit => ({
  headers: { "content-type": "application/x-ndjson" },
  body: records.map((line) => (typeof line === "string" ? line : JSON.stringify(line))).join("\n"),
});

/** Parses an event stream. Events without data are included, because they set the id. */
export async function* events(response: Response): AsyncGenerator<ServerEvent> {
  let rest = "";
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const blocks = (rest + chunk).replace(/\r\n?/g, "\n").split("\n\n");
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      const field = (name: string): string | undefined =>
        block
          .split("\n")
          .findLast((line) => line.startsWith(`${name}: `))
          ?.slice(name.length + 2);
      const data = field("data");
      yield { id: field("id"), event: field("event"), data: data && JSON.parse(data) };
    }
  }
}

/**
 * Yields records as an EventSource behind a load balancer would: it reconnects with the last id, to
 * the next server, and gives up on any status but 200.
 */
export async function* follow(
  servers: readonly { readonly url: string }[],
  path: string,
  { first = 0, signal }: { readonly first?: number; readonly signal: AbortSignal },
): AsyncGenerator<Json> {
  let lastId: string | undefined;
  for (let turn = first; !signal.aborted; turn++) {
    const url = `${originOf(servers[turn % servers.length] ?? { url: "" })}/v1/topics/${path}`;
    const headers = { accept: "text/event-stream", ...(lastId && { "last-event-id": lastId }) };
    try {
      const response = await fetch(url, { headers, signal });
      if (response.status !== 200) {
        throw new RangeError(`${response.status} ${await response.text()}`);
      }
      for await (const { data, id } of events(response)) {
        lastId = id ?? lastId;
        if (data !== undefined) {
          yield data;
        }
      }
    } catch (error) {
      if (error instanceof RangeError) {
        throw error;
      }
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

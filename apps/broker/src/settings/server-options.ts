// Every option of a server, defined once: its flag, its environment variable, its key in the
// configuration file, and how a text becomes its value. The bin and `millrace start` build their
// flags from this table.

import { allowedOriginProblem, certificateUserProblem } from "@millrace/broker";
import { isBrokerUrl, listenersProblem } from "./listener-option.js";

/** The server's settings; all are optional. */
export interface ServerSettings {
  readonly host?: string;
  readonly port?: number;
  readonly dataDirectory?: string;
  readonly nodeId?: number;
  readonly preferredNodeId?: number;
  readonly clusterId?: string;
  readonly rack?: string;
  /** The number of nodes that this server runs, each in a process of its own. */
  readonly nodes?: number;
  readonly hostId?: string;
  readonly advertise?: string;
  /** Further ports, each as `NAME:PORT=URL`. */
  readonly listeners?: readonly string[];
  /** Addresses of nodes of the cluster; each may hold several, with commas. */
  readonly join?: readonly string[];
  readonly nodeUrl?: string;
  readonly clusterSecretFile?: string;
  /**
   * From the environment alone: a secret in a file's settings or on a command line is seen by
   * others.
   */
  readonly clusterSecret?: string;
  /** Paths of PEM files. */
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  /** Path of a PEM file: certificates of clients that these authorities have signed log them in. */
  readonly tlsClientCa?: string;
  readonly tlsClientCrl?: string;
  readonly tlsClientUser?: string;
  readonly requireTlsClient?: boolean;
  readonly allowPlain?: boolean;
  readonly secure?: boolean;
  readonly requireLogin?: boolean;
  /** An identity provider whose tokens log in. */
  readonly oidcIssuer?: string;
  readonly oidcAudience?: string;
  readonly oidcAudienceClaim?: string;
  readonly oidcClaim?: string;
  /** The URL or file of the provider's JSON Web Key Set. */
  readonly oidcKeys?: string;
  readonly newAdminPassword?: boolean;
  readonly allowInsecureListen?: boolean;
  readonly allowedOrigins?: readonly string[];
  readonly withoutDashboard?: boolean;
  /** A topics file's path. */
  readonly topics?: string;
  readonly clampReplication?: boolean;
  readonly noKafka?: boolean;
  readonly noHttpApi?: boolean;
  /** Broker configuration by dotted key. */
  readonly config?: Readonly<Record<string, string>>;
  readonly logLevel?: LogLevelName;
  readonly logFormat?: "text" | "json";
}

const logLevels = ["trace", "debug", "info", "warn", "error", "fatal", "silent"] as const;
const logFormats = ["text", "json"] as const;
export type LogLevelName = (typeof logLevels)[number];

/**
 * How a value is written: `map` is `key=value`, given again for more; `list` is given again for
 * more.
 */
export type ServerOptionKind = "text" | "integer" | "boolean" | "list" | "map";

export interface ServerOption {
  readonly name: keyof ServerSettings;
  readonly kind: ServerOptionKind;
  /** As commander takes it: `--port <number>`. */
  readonly flag: string;
  /** The variable's name; of a map, an example: each key has a variable of its own. */
  readonly environment: string;
  readonly description: string;
  /** The default, for the help text. */
  readonly default?: string;
  /** Why a value is not acceptable ("expected ..."), or undefined. */
  readonly problem?: (value: unknown) => string | undefined;
}

const wholeNumber = (min: number, max: number) => (value: unknown) =>
  Number.isInteger(value) && Number(value) >= min && Number(value) <= max
    ? undefined
    : `expected a whole number from ${min} to ${max}`;

const oneOf = (values: readonly string[]) => (value: unknown) =>
  values.includes(String(value)) ? undefined : `expected one of ${values.join(", ")}`;

function urlProblem(value: unknown): string | undefined {
  return isBrokerUrl(String(value)) ? undefined : "expected ws://HOST:PORT, perhaps with a path";
}

function urlsProblem(value: unknown): string | undefined {
  return (value as readonly string[])
    .flatMap((text) => text.split(","))
    .map((text) => urlProblem(text.trim()))
    .find((found) => found !== undefined);
}

function originsProblem(value: unknown): string | undefined {
  return (value as readonly string[])
    .map(allowedOriginProblem)
    .find((found) => found !== undefined);
}

/**
 * Why this cannot be a provider's address; undefined: it can. An attacker who could change its
 * responses could log in as any user.
 */
export const issuerProblem = (issuer: unknown): string | undefined =>
  /^https:\/\/[^\s?#]+$/.test(String(issuer)) ||
  /^http:\/\/(localhost|127\.0\.0\.1|\[::1\])(:\d+)?(\/[^\s?#]*)?$/.test(String(issuer))
    ? undefined
    : "expected https://... as the provider's tokens have it in `iss`";

/** As `issuerProblem`, but the address of the keys may have a query. */
export const keysUrlProblem = (url: unknown): string | undefined =>
  issuerProblem(String(url).replace(/\?[^\s#]*$/, "")) &&
  "expected https://... or the path of a file";

export const serverOptions: readonly ServerOption[] = [
  {
    name: "host",
    kind: "text",
    flag: "--host <address>",
    environment: "MILLRACE_HOST",
    description: "address to listen on; beyond loopback see --allow-insecure-listen",
    default: "127.0.0.1",
  },
  {
    name: "port",
    kind: "integer",
    flag: "-p, --port <number>",
    environment: "MILLRACE_PORT",
    description: "port to listen on; 0 picks a free one",
    default: "9092",
    problem: wholeNumber(0, 65_535),
  },
  {
    name: "dataDirectory",
    kind: "text",
    flag: "-d, --data-dir <path>",
    environment: "MILLRACE_DATA_DIR",
    description: "directory of the data; created when missing",
    default: "./millrace-data",
  },
  {
    name: "topics",
    kind: "text",
    flag: "--topics <file>",
    environment: "MILLRACE_TOPICS",
    description:
      'JSON file of topics to create: [{ "name", "partitions", "replicationFactor", "config" }]',
  },
  {
    name: "clampReplication",
    kind: "boolean",
    flag: "--clamp-replication",
    environment: "MILLRACE_CLAMP_REPLICATION",
    description: "lower a replication factor above the number of brokers instead of refusing it",
  },
  {
    name: "noKafka",
    kind: "boolean",
    flag: "--no-kafka",
    environment: "MILLRACE_NO_KAFKA",
    description: "do not serve clients that speak Apache Kafka's protocol",
  },
  {
    name: "noHttpApi",
    kind: "boolean",
    flag: "--no-http-api",
    environment: "MILLRACE_NO_HTTP_API",
    description: "do not serve the HTTP API for topics under /v1",
  },
  {
    name: "advertise",
    kind: "text",
    flag: "--advertise <url>",
    environment: "MILLRACE_ADVERTISE",
    description:
      "the advertised address, ws://HOST:PORT, with a path if a proxy needs one; by default the address that the client used",
    problem: urlProblem,
  },
  {
    name: "listeners",
    kind: "list",
    flag: "--listener <name:port=url...>",
    environment: "MILLRACE_LISTENERS",
    description:
      "an additional port with its own advertised address, as outside:19092=ws://localhost:29092; all brokers use the same name",
    problem: listenersProblem,
  },
  {
    name: "join",
    kind: "list",
    flag: "--join <url...>",
    environment: "MILLRACE_JOIN",
    description:
      "ws://HOST:PORT of nodes: with an empty data directory this node joins their cluster, which the first one founds",
    problem: urlsProblem,
  },
  {
    name: "nodeUrl",
    kind: "text",
    flag: "--node-url <url>",
    environment: "MILLRACE_NODE_URL",
    description:
      "ws://HOST:PORT where other nodes reach this one; without it where it listens, or its own address in --join",
    problem: urlProblem,
  },
  {
    name: "clusterSecretFile",
    kind: "text",
    flag: "--cluster-secret-file <path>",
    environment: "MILLRACE_CLUSTER_SECRET_FILE",
    description:
      "file with the secret that all nodes of a cluster share; MILLRACE_CLUSTER_SECRET can hold it instead",
  },
  {
    name: "secure",
    kind: "boolean",
    flag: "--secure",
    environment: "MILLRACE_SECURE",
    description:
      "serve other machines: --host 0.0.0.0, --require-login with a first user, and TLS from a generated certificate authority (CA) unless --tls-cert is given",
  },
  {
    name: "tlsCert",
    kind: "text",
    flag: "--tls-cert <path>",
    environment: "MILLRACE_TLS_CERT",
    description:
      "file with this broker's certificate and its chain (PEM); turns TLS on, and reloads without a restart",
  },
  {
    name: "tlsKey",
    kind: "text",
    flag: "--tls-key <path>",
    environment: "MILLRACE_TLS_KEY",
    description: "file with the certificate's private key (PEM)",
  },
  {
    name: "tlsClientCa",
    kind: "text",
    flag: "--tls-client-ca <path>",
    environment: "MILLRACE_TLS_CLIENT_CA",
    description:
      "file with the certificate authorities (PEM) of client certificates, for mutual TLS",
  },
  {
    name: "tlsClientCrl",
    kind: "text",
    flag: "--tls-client-crl <path>",
    environment: "MILLRACE_TLS_CLIENT_CRL",
    description:
      "file with a certificate revocation list (CRL, PEM) for each of those CAs; reloads without a restart",
  },
  {
    name: "tlsClientUser",
    kind: "text",
    flag: "--tls-client-user <names>",
    environment: "MILLRACE_TLS_CLIENT_USER",
    description:
      "the user that such a certificate stands for, by its names: {cn}, {ou}, {o}, {email}, {dns}, {uri}",
    default: "{cn}",
    problem: (value) => certificateUserProblem(String(value)),
  },
  {
    name: "requireTlsClient",
    kind: "boolean",
    flag: "--require-tls-client",
    environment: "MILLRACE_REQUIRE_TLS_CLIENT",
    description: "serve only clients that show such a certificate",
  },
  {
    name: "allowPlain",
    kind: "boolean",
    flag: "--allow-plain",
    environment: "MILLRACE_ALLOW_PLAIN",
    description: "with TLS: also take connections without it from other machines, while they move",
  },
  {
    name: "requireLogin",
    kind: "boolean",
    flag: "--require-login",
    environment: "MILLRACE_REQUIRE_LOGIN",
    description:
      "serve only clients that log in as a user; a new cluster gets the superuser admin, and enforces ACLs",
  },
  {
    name: "oidcIssuer",
    kind: "text",
    flag: "--oidc-issuer <url>",
    environment: "MILLRACE_OIDC_ISSUER",
    description: "identity provider (OpenID Connect) whose tokens log in, as they have it in `iss`",
    problem: issuerProblem,
  },
  {
    name: "oidcAudience",
    kind: "text",
    flag: "--oidc-audience <name>",
    environment: "MILLRACE_OIDC_AUDIENCE",
    description: "the audience (`aud`) that those tokens must have",
  },
  {
    name: "oidcAudienceClaim",
    kind: "text",
    flag: "--oidc-audience-claim <name>",
    environment: "MILLRACE_OIDC_AUDIENCE_CLAIM",
    description: "the claim that holds the audience; client_id for Amazon Cognito's access tokens",
    default: "aud",
  },
  {
    name: "oidcKeys",
    kind: "text",
    flag: "--oidc-keys <url-or-file>",
    environment: "MILLRACE_OIDC_KEYS",
    description:
      "the provider's JSON Web Key Set, if its discovery document does not name the right one",
    problem: (value) => (/^\w+:\/\//.test(String(value)) ? keysUrlProblem(value) : undefined),
  },
  {
    name: "oidcClaim",
    kind: "text",
    flag: "--oidc-claim <name>",
    environment: "MILLRACE_OIDC_CLAIM",
    description: "the claim with the user's name; choose one that users cannot change themselves",
    default: "sub",
  },
  {
    name: "newAdminPassword",
    kind: "boolean",
    flag: "--new-admin-password",
    environment: "MILLRACE_NEW_ADMIN_PASSWORD",
    description: "recover access: make the user admin a superuser with a new password, shown once",
  },
  {
    name: "allowInsecureListen",
    kind: "boolean",
    flag: "--allow-insecure-listen",
    environment: "MILLRACE_ALLOW_INSECURE_LISTEN",
    description: "listen beyond loopback without required logins or without TLS",
  },
  {
    name: "allowedOrigins",
    kind: "list",
    flag: "--allow-origin <origin...>",
    environment: "MILLRACE_ALLOW_ORIGIN",
    description: "web pages of this origin may connect too (https://console.example.com)",
    problem: originsProblem,
  },
  {
    name: "withoutDashboard",
    kind: "boolean",
    flag: "--without-dashboard",
    environment: "MILLRACE_WITHOUT_DASHBOARD",
    description: "do not serve the dashboard at this port",
  },
  {
    name: "nodeId",
    kind: "integer",
    flag: "--node-id <number>",
    environment: "MILLRACE_NODE_ID",
    description:
      "number of this node in its cluster; without it 0, or what the cluster gives to a node that joins",
    problem: wholeNumber(0, 2 ** 31 - 1),
  },
  {
    name: "preferredNodeId",
    kind: "integer",
    flag: "--preferred-node-id <id>",
    environment: "MILLRACE_PREFERRED_NODE_ID",
    description:
      "id of a new node, if it is free and --node-id is absent; a node that has another id keeps it",
    problem: wholeNumber(0, 2 ** 31 - 1),
  },
  {
    name: "clusterId",
    kind: "text",
    flag: "--cluster-id <id>",
    environment: "MILLRACE_CLUSTER_ID",
    description: "cluster the data must belong to; without it generated at the first start",
  },
  {
    name: "nodes",
    kind: "integer",
    flag: "--nodes <count>",
    environment: "MILLRACE_NODES",
    description:
      "nodes to run on consecutive ports, each in a process; use one for every two cores",
    default: "1",
    problem: wholeNumber(1, 64),
  },
  {
    name: "hostId",
    kind: "text",
    flag: "--host-id <name>",
    environment: "MILLRACE_HOST_ID",
    description:
      "name of this machine; nodes with the same name never share a partition. --nodes generates one",
    problem: (value) =>
      /^[\w.-]{1,249}$/.test(String(value)) ? undefined : "expected letters, digits, . _ and -",
  },
  {
    name: "rack",
    kind: "text",
    flag: "--rack <name>",
    environment: "MILLRACE_RACK",
    description: "rack or zone of this node",
  },
  {
    name: "config",
    kind: "map",
    flag: "-s, --set <key=value...>",
    environment: "MILLRACE_CONFIG_NUM_PARTITIONS",
    description:
      "broker configuration: num.partitions=3; `millrace config describe --broker` lists the keys",
  },
  {
    name: "logLevel",
    kind: "text",
    flag: "--log-level <level>",
    environment: "MILLRACE_LOG_LEVEL",
    description: logLevels.join(", "),
    default: "info",
    problem: oneOf(logLevels),
  },
  {
    name: "logFormat",
    kind: "text",
    flag: "--log-format <format>",
    environment: "MILLRACE_LOG_FORMAT",
    description: "text or json; without it text on a terminal, else json",
    problem: oneOf(logFormats),
  },
];

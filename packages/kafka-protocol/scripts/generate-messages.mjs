// Writes src/messages and src/apis.ts from Kafka's own message definitions, which the `kafka-clients` jar carries:
//   node scripts/generate-messages.mjs kafka-clients-4.4.0.jar
// Names, types, versions and defaults are taken over; descriptions are not. A field that no served version has is left out.

import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The APIs and their highest versions, by folder. The lowest version is Kafka's own. */
const served = {
  records: {
    Produce: 13,
    Fetch: 13,
    ListOffsets: 11,
    DeleteRecords: 2,
    OffsetForLeaderEpoch: 4,
  },
  cluster: {
    Metadata: 13,
    ApiVersions: 5,
    AlterReplicaLogDirs: 2,
    DescribeLogDirs: 4,
    ElectLeaders: 2,
    AlterPartitionReassignments: 1,
    ListPartitionReassignments: 0,
    DescribeQuorum: 2,
    DescribeCluster: 2,
    DescribeTopicPartitions: 0,
  },
  admin: {
    CreateTopics: 7,
    DeleteTopics: 6,
    DescribeConfigs: 4,
    AlterConfigs: 2,
    CreatePartitions: 3,
    IncrementalAlterConfigs: 1,
    ListConfigResources: 1,
  },
  groups: {
    OffsetCommit: 9,
    OffsetFetch: 9,
    FindCoordinator: 6,
    JoinGroup: 9,
    Heartbeat: 4,
    LeaveGroup: 5,
    SyncGroup: 5,
    DescribeGroups: 6,
    ListGroups: 5,
    DeleteGroups: 2,
    OffsetDelete: 0,
    ConsumerGroupHeartbeat: 1,
    ConsumerGroupDescribe: 1,
  },
  "share-groups": {
    ShareGroupHeartbeat: 1,
    ShareGroupDescribe: 1,
    ShareFetch: 2,
    ShareAcknowledge: 2,
    DescribeShareGroupOffsets: 1,
    AlterShareGroupOffsets: 0,
    DeleteShareGroupOffsets: 0,
  },
  transactions: {
    InitProducerId: 5,
    AddPartitionsToTxn: 5,
    AddOffsetsToTxn: 4,
    EndTxn: 5,
    TxnOffsetCommit: 5,
    DescribeProducers: 0,
    DescribeTransactions: 0,
    ListTransactions: 2,
  },
  security: {
    SaslHandshake: 1,
    DescribeAcls: 3,
    CreateAcls: 3,
    DeleteAcls: 3,
    SaslAuthenticate: 2,
    DescribeClientQuotas: 1,
    AlterClientQuotas: 1,
    DescribeUserScramCredentials: 0,
    AlterUserScramCredentials: 0,
  },
};

const scalars = new Set([
  "bool",
  "int8",
  "int16",
  "uint16",
  "int32",
  "int64",
  "float64",
  "string",
  "uuid",
  "bytes",
  "records",
]);
const source = dirname(dirname(fileURLToPath(import.meta.url)));

const jar = process.argv[2];
if (jar === undefined) {
  console.error("usage: node scripts/generate-messages.mjs kafka-clients-VERSION.jar");
  process.exit(2);
}

function definition(name) {
  const text = execFileSync("unzip", ["-p", jar, `common/message/${name}.json`], {
    encoding: "utf8",
  });
  return JSON.parse(text.replace(/^\s*\/\/.*$/gm, ""));
}

function range(text) {
  if (text === undefined || text === "none") {
    return [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
  }
  const [from, to] = text.split(/[-+]/);
  return [Number(from), text.endsWith("+") ? Number.POSITIVE_INFINITY : Number(to ?? from)];
}

const camel = (name) => name[0].toLowerCase() + name.slice(1);
const kebab = (name) => name.replace(/(?<=[a-z])(?=[A-Z])/g, "-").toLowerCase();

function literal(type, text) {
  if (text === "null") {
    return "null";
  }
  if (type === "string") {
    return JSON.stringify(text);
  }
  return String(type === "bool" ? text === "true" || text === true : Number(text));
}

/** Writes the definitions of one API. */
class Printer {
  used = new Set(["api", "struct"]);

  constructor(versions, commonStructs) {
    this.versions = versions;
    this.commonStructs = commonStructs;
  }

  struct(fields) {
    const lines = fields.flatMap((field) => this.field(field));
    return `struct({ ${lines.join(", ")} })`;
  }

  /** `name: type`, or nothing when no served version has the field. */
  field(definition) {
    const { name, versions, tag, taggedVersions } = definition;
    const [min, max] = this.versions;
    const [from, to] = range(versions);
    if (from > max || to < min) {
      return [];
    }
    const type = this.within([Math.max(from, min), Math.min(to, max)], () => this.type(definition));
    if (taggedVersions !== undefined) {
      this.used.add("tagged");
      return [
        `${camel(name)}: tagged(${tag}, ${type}, "${versions}"${this.otherwise(definition)})`,
      ];
    }
    const isInAll = from <= min && to >= max;
    const otherwise = this.otherwise(definition);
    if (isInAll && otherwise === "") {
      return [`${camel(name)}: ${type}`];
    }
    this.used.add("field");
    return [`${camel(name)}: field(${type}, "${versions}"${otherwise})`];
  }

  /** Prints the struct inside a field, which exists only in the field's own versions. */
  within(versions, print) {
    const outer = this.versions;
    this.versions = versions;
    try {
      return print();
    } finally {
      this.versions = outer;
    }
  }

  /** The value of a field that is left out, where the definition has one, as a further argument. */
  otherwise({ name, type, default: value }) {
    // Only the responses to a throttled client set this field.
    const text = name === "ThrottleTimeMs" ? "0" : value;
    return text === undefined ? "" : `, ${literal(type, text)}`;
  }

  type({ type, fields, nullableVersions }) {
    const [nullFrom, nullTo] = range(nullableVersions);
    const isNullable = nullFrom <= this.versions[1] && nullTo >= this.versions[0];
    const inner = type.startsWith("[]")
      ? `array(${this.named(type.slice(2), fields)})`
      : this.named(type, fields);
    if (type.startsWith("[]")) {
      this.used.add("array");
    }
    return isNullable ? `${inner}.orNull` : inner;
  }

  named(type, fields) {
    if (scalars.has(type)) {
      this.used.add(type);
      return type;
    }
    const found = fields ?? this.commonStructs.find((common) => common.name === type)?.fields;
    if (found === undefined) {
      throw new Error(`unknown type ${type}`);
    }
    return this.struct(found);
  }
}

const jarVersion = /(\d[\d.]*\d)\.jar$/.exec(basename(jar))?.[1] ?? "unknown";
const banner = `// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka ${jarVersion}. Do not\n// edit.\n\n`;

function printApi(name, highest) {
  const request = definition(`${name}Request`);
  const response = definition(`${name}Response`);
  const versions = [range(request.validVersions)[0], highest];
  const [flexibleFrom] = range(request.flexibleVersions);
  if (range(response.flexibleVersions)[0] !== flexibleFrom && flexibleFrom <= highest) {
    throw new Error(`${name}: request and response are flexible from different versions on`);
  }
  const printer = new Printer(versions, [
    ...(request.commonStructs ?? []),
    ...(response.commonStructs ?? []),
  ]);
  const bodies = `request: ${printer.struct(request.fields)}, response: ${printer.struct(response.fields)}`;
  const flexible = request.flexibleVersions === "none" ? "Number.POSITIVE_INFINITY" : flexibleFrom;
  const places = { api: "api", field: "struct", struct: "struct", tagged: "struct" };
  const imports = ["api", "struct", "types"].map((place) => {
    const names = [...printer.used].filter((used) => (places[used] ?? "types") === place);
    return names.length === 0 ? "" : `import { ${names.join(", ")} } from "../../${place}.js";\n`;
  });
  return [
    banner,
    ...imports,
    `\nexport const ${camel(name)} = api({ key: ${request.apiKey}, versions: { min: ${versions[0]}, max: ${highest} }, `,
    `flexibleFrom: ${flexible}, ${bodies} });\n`,
  ].join("");
}

const folder = join(source, "src", "messages");
rmSync(folder, { recursive: true, force: true });
const written = [];
for (const [subject, apis] of Object.entries(served)) {
  mkdirSync(join(folder, subject), { recursive: true });
  for (const [name, highest] of Object.entries(apis)) {
    const path = `${subject}/${kebab(name)}`;
    writeFileSync(join(folder, `${path}.ts`), printApi(name, highest));
    written.push({ name: camel(name), path, key: definition(`${name}Request`).apiKey });
  }
}
written.sort((a, b) => a.key - b.key);
writeFileSync(
  join(source, "src", "apis.ts"),
  [
    banner,
    ...written.map(({ name, path }) => `import { ${name} } from "./messages/${path}.js";\n`),
    "\n/** Every API that this package knows, in the order of their keys. */\n",
    `export const apis = { ${written.map(({ name }) => name).join(", ")} } as const;\n`,
  ].join(""),
);
execFileSync("npx", ["biome", "check", "--write", folder, join(source, "src", "apis.ts")], {
  stdio: "inherit",
});

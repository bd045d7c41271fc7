// Kafka requests whose lists are as long as the broker allows, made from the table of APIs.

import { type ApiName, apis, ELEMENTS_MAX, encodeRequest } from "@millrace/kafka-protocol";
import type { Names } from "./list-names.js";

export interface LongKafkaList {
  readonly api: ApiName;
  readonly version: number;
  readonly path: string;
}

/** Returns a request with every field of the version, and one entry in each list. */
function sampleOf(api: ApiName, version: number): unknown {
  const one = (): number => 1;
  // The types have no description but their readers, so they read from a source of ones.
  const reader = {
    ...{ version, isFlexible: false, count: one, text: () => "text" },
    ...{ int8: one, int16: one, int32: one, int64: one, float64: one },
    bytes: (length: number) => new Uint8Array(length).fill(1),
  };
  return apis[api].request.read(reader as never);
}

const isStruct = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !(value instanceof Uint8Array);

const isList = (value: unknown): value is readonly unknown[] =>
  Array.isArray(value) && value.length > 0 && !(value[0] instanceof Uint8Array);

function listsOf(sample: unknown, path = ""): string[] {
  if (Array.isArray(sample)) {
    return isList(sample) ? [path, ...listsOf(sample[0], `${path}[]`)] : [];
  }
  return isStruct(sample)
    ? Object.entries(sample).flatMap(([name, field]) => listsOf(field, `${path}/${name}`))
    : [];
}

/** Each list, in the newest version that has it. */
export const longKafkaLists: readonly LongKafkaList[] = (Object.keys(apis) as ApiName[]).flatMap(
  (api) => {
    const byPath = new Map<string, LongKafkaList>();
    for (let version = apis[api].versions.min; version <= apis[api].versions.max; version++) {
      for (const path of listsOf(sampleOf(api, version))) {
        byPath.set(path, { api, version, path });
      }
    }
    return [...byPath.values()];
  },
);

/** With these values a request gets further into the broker. They go by the field's name. */
const values: Readonly<Record<string, unknown>> = {
  ...{ acks: -1, replicaId: -1, sessionEpoch: -1, currentLeaderEpoch: -1, timestamp: -1 },
  ...{ memberId: "", groupInstanceId: null, instanceId: null, generationIdOrMemberEpoch: -1 },
  ...{ memberEpoch: 0, shareSessionEpoch: 0, subscribedTopicRegex: null, serverAssignor: null },
  ...{ keyType: 0, resourceType: 2, resourceTypeFilter: 2, configOperation: 0, cursor: null },
  ...{ resourcePatternType: 3, patternTypeFilter: 3, operation: 3, permissionType: 3 },
  ...{ host: "*", hostFilter: null, principalFilter: null, fetchOffset: 0, maxWaitMs: 0 },
  ...{ timeoutMs: 30_000, sessionTimeoutMs: 6_000, rebalanceTimeoutMs: 6_000 },
  // Thousands of new logs would make the later requests slow.
  ...{ validateOnly: true, allowAutoTopicCreation: false },
};

/** A user has at most 1,000 ACLs, and this many users reach the cluster's limit. */
const ACL_USERS = 40;

interface Filling {
  readonly names: Names;
  readonly list: string;
  readonly length: number;
}

/** `number`: of the entry that the value is part of. */
function filled(sample: unknown, filling: Filling, path = "", number = 0): unknown {
  const { length, list, names } = filling;
  const field = path.slice(path.lastIndexOf("/") + 1);
  if (Object.hasOwn(values, field) && !list.includes(`${field}/`)) {
    return values[field];
  }
  if (isList(sample)) {
    // Other lists within the long one would use up the limit on elements.
    const count = path === list ? length : path.startsWith(`${list}[]`) ? 0 : 1;
    return Array.from({ length: count }, (_, index) =>
      filled(sample[0], filling, `${path}[]`, path === list ? index : number),
    );
  }
  if (typeof sample === "number") {
    return /(\[\]|partition|index)$/i.test(field) ? number : sample;
  }
  if (sample === "text") {
    const name = path.includes("[]") ? names.name(number) : names.outside;
    return field === "principal" ? `User:x${number % ACL_USERS}` : name;
  }
  if (typeof sample === "string" && sample.startsWith("01010101-")) {
    return names.topicId(number);
  }
  return isStruct(sample) && !Array.isArray(sample)
    ? Object.fromEntries(
        Object.entries(sample).map(([name, value]) => [
          name,
          filled(value, filling, `${path}/${name}`, number),
        ]),
      )
    : sample;
}

/** Returns the message whose list has `maxLength` entries, or as many as the other lists leave. */
export function longKafkaRequest(
  { api, path, version }: LongKafkaList,
  names: Names,
  maxLength: number,
): Uint8Array {
  const sample = sampleOf(api, version);
  const length = Math.min(maxLength, ELEMENTS_MAX - listsOf(sample).length);
  const body = filled(sample, { names, list: path, length });
  const header = { apiVersion: version, correlationId: 1, clientId: null };
  return Buffer.concat(encodeRequest(api, header, body as never));
}

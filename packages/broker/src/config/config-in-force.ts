// The configuration that a running broker goes by: its own for the keys with the scope `node`, and
// the cluster's effective values for the others.

import type { ClusterMetadata, MetadataImage } from "@millrace/controller";
import {
  departuresOf,
  isSharedKey,
  reportedValues,
  type StartUpValues,
  storedSettings,
  valuesInForce,
  withDepartures,
} from "@millrace/controller";
import {
  type BrokerConfig,
  type BrokerConfigKeyName,
  brokerConfigKeys,
  configText,
  fieldsOf,
  numberOf,
} from "./broker-config.js";
import { REMOTE_STORAGE_URL, remoteStorageUrl } from "./remote-storage-url.js";
import { topicDefaultKeys } from "./topic-default-keys.js";

const sharedNames = (Object.keys(brokerConfigKeys) as BrokerConfigKeyName[]).filter(isSharedKey);

/** Returns the start-up values of the keys with the scope `cluster`, as the broker reports them. */
export function startUpValues(config: BrokerConfig): StartUpValues {
  const values: Record<string, string> = {};
  for (const name of sharedNames) {
    const key = brokerConfigKeys[name];
    // A program may set a field without its entry. `--join` does so too, but chooses no value.
    const isChanged = config[name] !== key.default && name !== "default.replication.factor";
    if (isChanged || name in config.entries) {
      values[name] = configText(key, config[name] ?? key.default);
    }
  }
  for (const [name, key] of Object.entries(topicDefaultKeys)) {
    const value = config.topicDefaults[key];
    if (value !== undefined) {
      values[name] = value;
    }
  }
  // The parameters say how this broker reaches the store, and may differ.
  const store = remoteStorageUrl(config)?.replace(/\/*(\?.*)?$/, "");
  return store === undefined ? values : { ...values, [REMOTE_STORAGE_URL]: store };
}

function withValuesInForce(own: BrokerConfig, image: MetadataImage, nodeId: number): BrokerConfig {
  const departures = departuresOf(image, nodeId, startUpValues(own));
  const settings = storedSettings(image);
  const changed = sharedNames.filter((name) => departures.has(name) || settings.has(name));
  if (departures.size === 0 && changed.length === 0) {
    return own;
  }
  const values = changed.map(
    (name) => [name, numberOf(name, settings.get(name) ?? departures.get(name))] as const,
  );
  const entries = [...new Map([...Object.entries(own.entries), ...departures])].filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  return {
    ...fieldsOf({ ...own, ...Object.fromEntries(values) }, own),
    topicDefaults: withDepartures(own.topicDefaults, departures),
    entries: Object.fromEntries(entries),
  };
}

/** Returns an object whose `fields` are read from `current()` at each use. */
function following<T extends object>(own: T, fields: readonly (keyof T)[], current: () => T): T {
  const descriptors = fields.map(
    (field) => [field, { get: () => current()[field], enumerable: true }] as const,
  );
  return Object.defineProperties({ ...own }, Object.fromEntries(descriptors));
}

const fieldNames = <T extends object>(value: T): (keyof T)[] => Object.keys(value) as (keyof T)[];

/**
 * Returns a view that is never behind the metadata. Its `entries` and `topicDefaults` have the
 * effective start-up values, without the settings of `config set`.
 */
export function configInForce(
  own: BrokerConfig,
  metadata: Pick<ClusterMetadata, "image" | "nodeId">,
): BrokerConfig {
  let sources: readonly unknown[] = [];
  let config = own;
  const current = (): BrokerConfig => {
    const { image, nodeId } = metadata;
    const now = [valuesInForce.stored(image), reportedValues.stored(image), storedSettings(image)];
    if (now.some((source, index) => source !== sources[index])) {
      sources = now;
      config = withValuesInForce(own, image, nodeId);
    }
    return config;
  };
  const groups = following(own.groups, fieldNames(own.groups), () => current().groups);
  const transactions = following(
    own.transactions,
    fieldNames(own.transactions),
    () => current().transactions,
  );
  return following(
    { ...own, groups, transactions },
    [...sharedNames, "entries", "topicDefaults"],
    current,
  );
}

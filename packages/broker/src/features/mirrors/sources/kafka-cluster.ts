// The brokers of an Apache Kafka cluster, with a connection to each on demand.

import { AbortSource } from "@millrace/client-core";
import type { ApiName, RequestInput, ResponseOf } from "@millrace/kafka-protocol";
import { NO_UUID } from "@millrace/kafka-protocol";
import { errorCode, MillraceError, type NodeId } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { demandSuccess } from "../../cluster-requests.js";
import { covers, isPattern } from "../topics.js";
import { KafkaConnection } from "./kafka-connection.js";
import { LoginBackoff } from "./login-backoff.js";
import { checkClusterId, kafkaUrls, type RemoteSettings } from "./settings.js";
import { REQUEST_TIMEOUT_MS, TRANSFER_TIMEOUT_MS } from "./source.js";

export type KafkaTopic = ResponseOf<"metadata">["topics"][number] & { readonly name: string };

export interface KafkaMetadata {
  readonly clusterId: string;
  readonly controllerId: NodeId;
  /** The topics that match the mirror's pattern. */
  readonly topics: readonly KafkaTopic[];
}

export class KafkaCluster {
  readonly #runtime: ServerRuntime;
  readonly #settings: RemoteSettings;
  readonly #bootstrap: readonly string[];
  readonly #closing = new AbortSource();
  readonly #connections = new Map<string, { opened: Promise<unknown>; link: KafkaConnection }>();
  readonly #logins: LoginBackoff;
  #urls = new Map<NodeId, string>();
  #turn = 0;

  constructor(runtime: ServerRuntime, settings: RemoteSettings) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#logins = new LoginBackoff(runtime.clock);
    this.#bootstrap = kafkaUrls(settings.address);
  }

  /** The brokers as of the last `metadata` call. */
  get nodeIds(): NodeId[] {
    return [...this.#urls.keys()];
  }

  /** Asks the known brokers in turn, so that one with outdated metadata misleads only once. */
  async metadata(): Promise<KafkaMetadata> {
    const urls = [...new Set([...this.#bootstrap, ...this.#urls.values()])];
    for (let left = urls.length; ; left--) {
      try {
        return await this.#metadataFrom(urls[this.#turn++ % urls.length] as string);
      } catch (error) {
        if (left === 1) {
          throw error;
        }
      }
    }
  }

  async request<N extends ApiName>(
    nodeId: NodeId,
    name: N,
    body: RequestInput<N>,
  ): Promise<ResponseOf<N>> {
    const url = this.#urls.get(nodeId);
    if (url === undefined) {
      throw new MillraceError("BROKER_NOT_AVAILABLE", `Kafka's broker ${nodeId} is not available`);
    }
    // Records have a connection of their own, because Kafka serves one request at a time.
    const isTransfer = name === "fetch" || name === "produce";
    const connection = await this.#connect(url, isTransfer ? "records" : "control");
    return connection.request(name, body, isTransfer ? TRANSFER_TIMEOUT_MS : REQUEST_TIMEOUT_MS);
  }

  close(): Promise<void> {
    this.#closing.abort(new MillraceError("CLOSED"));
    for (const { link } of this.#connections.values()) {
      link.close();
    }
    return Promise.resolve();
  }

  async #metadataFrom(url: string): Promise<KafkaMetadata> {
    const { pattern } = this.#settings;
    const connection = await this.#connect(url, "control");
    const { brokers, controllerId, ...answer } = await connection.request("metadata", {
      topics: isPattern(pattern) ? null : [{ name: pattern, topicId: NO_UUID }],
      allowAutoTopicCreation: false,
    });
    const clusterId = answer.clusterId ?? "";
    checkClusterId(this.#settings, clusterId);
    const urlOf = (host: string, port: number): string =>
      `${url.slice(0, "tcp".length)}://${host.includes(":") ? `[${host}]` : host}:${port}`;
    this.#urls = new Map(brokers.map(({ host, nodeId, port }) => [nodeId, urlOf(host, port)]));
    const topics = answer.topics.filter(
      (topic): topic is KafkaTopic =>
        topic.errorCode !== errorCode("UNKNOWN_TOPIC_OR_PARTITION") &&
        !topic.isInternal &&
        covers(pattern, topic.name ?? ""),
    );
    demandSuccess(topics);
    return { clusterId, controllerId, topics };
  }

  async #connect(url: string, channel: string): Promise<KafkaConnection> {
    const key = `${url} ${channel}`;
    const known = this.#connections.get(key);
    if (known !== undefined) {
      await known.opened;
      if (known.link.isOpen) {
        return known.link;
      }
      if (this.#connections.get(key) !== known) {
        return await this.#connect(url, channel);
      }
    }
    const link = new KafkaConnection(this.#runtime, url);
    const opened = this.#logins.attempt(() => link.open(this.#settings, this.#closing.signal));
    this.#connections.set(key, { opened, link });
    return await opened.catch((error: unknown) => {
      this.#connections.delete(key);
      throw error;
    });
  }
}

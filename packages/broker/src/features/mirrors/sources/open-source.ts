// Chooses the client for a source's address.

import type { MirrorBroker } from "../services.js";
import { KafkaCluster } from "./kafka-cluster.js";
import { KafkaSource } from "./kafka-source.js";
import { MillraceSource } from "./millrace-source.js";
import { isKafka, type RemoteSettings } from "./settings.js";
import type { Source } from "./source.js";

/** Returns a source that connects with its first call. */
export const openSource = (broker: MirrorBroker, settings: RemoteSettings): Source =>
  isKafka(settings.address)
    ? new KafkaSource(new KafkaCluster(broker.runtime, settings))
    : new MillraceSource(broker, settings);

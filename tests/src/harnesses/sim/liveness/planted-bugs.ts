// Bugs that each undo one rule by which a faulty broker hands its work over.

import type { BrokerOptions } from "@millrace/broker";
import type { Controller } from "@millrace/controller";
import type { RequestOf } from "@millrace/protocol";
import { asking, type Planted, submitting } from "../cluster/planted-bugs.js";

type Heartbeat = RequestOf<"brokerHeartbeat">;
type Change = (parts: BrokerOptions) => BrokerOptions;

/** The controller's own broker submits its heartbeats, and the others send them. */
function reporting(change: (heartbeat: Heartbeat) => Heartbeat): Change {
  const [own, others] = [submitting("brokerHeartbeat", change), asking("brokerHeartbeat", change)];
  return (parts) => own(others(parts));
}

/** A broker that has lost the controller takes each silent broker for one that has ended. */
const takingSilenceForDeath: Change = (parts) => {
  const { nodes, controller, runtime } = parts;
  if (nodes === undefined) {
    return parts;
  }
  const onLost: typeof nodes.onLost = (listener) => {
    const repeat = (): void => {
      for (const nodeId of controller.image.brokers.keys()) {
        listener(nodeId);
      }
      runtime.clock.setTimer(100, repeat);
    };
    repeat();
    return () => {};
  };
  const request: typeof nodes.request = (...call) => nodes.request(...call);
  return { ...parts, nodes: { links: nodes.links, onLost, request } };
};

/** Each node keeps the first address that it has known of another. */
const keepingFirstAddresses: Change = (parts) => {
  const controller = parts.controller as Controller;
  const urlOf = controller.urlOf.bind(controller);
  const first = new Map<number, string | undefined>();
  for (const nodeId of controller.image.brokers.keys()) {
    first.set(nodeId, urlOf(nodeId));
  }
  Object.assign(controller, {
    urlOf: (nodeId: number) => first.get(nodeId) ?? urlOf(nodeId),
    // An epoch that never repeats discards each learned address.
    brokerEpochOf: () => Number.NaN,
  });
  return parts;
};

/** A leader answers its questions to the other replicas from its own metadata. */
const confirmingItself: Change = (parts) => {
  const { controller, nodes } = parts;
  if (nodes === undefined) {
    return parts;
  }
  const request: typeof nodes.request = (nodeId, api, body, options) => {
    if (api !== "leaderEpochs") {
      return nodes.request(nodeId, api, body, options);
    }
    const topics = Array.from(controller.image.topicsById, ([topicId, { partitions }]) => ({
      topicId,
      epochs: partitions.map(({ leaderEpoch }) => leaderEpoch),
    }));
    return Promise.resolve({ body: { topics, isCurrent: true } } as never);
  };
  const onLost: typeof nodes.onLost = (listener) => nodes.onLost(listener);
  return { ...parts, nodes: { links: nodes.links, onLost, request } };
};

export const livenessBugs: Readonly<Record<string, Planted>> = {
  "confirms-its-own-leadership": { changeBroker: confirmingItself },
  "does-not-watch-its-disk": { changeBroker: (parts) => ({ ...parts, diskWatch: undefined }) },
  "hides-unreached-brokers": {
    changeBroker: reporting(({ condition, ...heartbeat }) => ({
      ...heartbeat,
      condition: condition && { ...condition, links: [] },
    })),
  },
  "keeps-its-clients-when-cut-off": { changeBroker: takingSilenceForDeath },
  "keeps-the-first-address": { changeBroker: keepingFirstAddresses },
};

// The banners above every view: the data is old, a broker has joined, or the page's own has gone.

import type { BrokerDescription } from "millrace";
import type { ComponentChildren, JSX } from "preact";
import { useEffect } from "preact/hooks";
import { holdCount } from "../data/actions.js";
import {
  admin,
  blockedNodes,
  brokerUrl,
  cluster,
  knownUrls,
  reason,
  userName,
} from "../data/cluster.js";
import { isUnanswered } from "../data/errors.js";
import { time } from "../data/format.js";
import { outdated, usePolling } from "../data/polling.js";
import { link, route } from "../data/router.js";
import { servedPolicy } from "../data/served-policy.js";
import { storedSession } from "../data/session.js";
import { Button } from "./bits.js";
import { Icon } from "./icons.js";

const TIMEOUT_MS = 4_000;

interface Membership {
  /** A broker that the page may reach only after a reload, because of its content policy. */
  readonly joined?: BrokerDescription | undefined;
  /** A running broker, if the one that served the page does not answer. */
  readonly substitute?: BrokerDescription | undefined;
}

const originOf = (url: string): string => /^\w+:\/\/[^/]+/.exec(url)?.[0] ?? url;

/** The origins of the brokers when the page was loaded. */
let loaded: ReadonlySet<string> | undefined;

async function readMembership(): Promise<Membership> {
  const { brokers } = await admin.describeCluster({ timeoutMs: TIMEOUT_MS });
  // A view that names no topic would leave the client without another broker to turn to.
  if (cluster().metadata.brokers.length === 0) {
    await cluster().metadata.refresh([], { signal: AbortSignal.timeout(TIMEOUT_MS) });
  }
  const origins = new Set(brokers.map(({ url }) => originOf(url)));
  loaded ??= origins;
  const added = brokers.filter(({ url }) => !loaded?.has(originOf(url)));
  for (const { url } of brokers.filter((broker) => !added.includes(broker))) {
    knownUrls.add(url);
  }
  const running = brokers.filter(({ state }) => state === "running");
  if (added.length === 0 && origins.size === loaded.size && running.length === brokers.length) {
    return {};
  }
  const policy = await servedPolicy();
  // A policy that does not name a broker allows it in another way, such as through a proxy.
  const blocked = added.filter(({ url }) => policy?.includes(originOf(url)) !== false);
  blockedNodes.value = blocked.map(({ nodeId }) => nodeId);
  return policy === undefined
    ? { substitute: running.find(({ url }) => url !== brokerUrl) }
    : { joined: added.find(({ url }) => policy.includes(originOf(url))) };
}

const Banner = (props: {
  readonly class: string;
  readonly children: ComponentChildren;
}): JSX.Element => (
  <div class={`banner ${props.class}`} role="alert">
    <Icon name="warn" />
    <p>{props.children}</p>
  </div>
);

function Joined({ nodeId }: BrokerDescription): JSX.Element {
  const endsLogin = userName.value !== undefined && storedSession() === undefined;
  const isFree = !endsLogin && holdCount.value === 0;
  useEffect(() => {
    if (isFree) {
      location.reload();
    }
  }, [isFree]);
  return (
    <Banner class="">
      Node {nodeId} has joined. This page can reach it only after a reload
      {endsLogin && ", which ends your login"}.{" "}
      <Button look="link" onClick={() => location.reload()}>
        Reload
      </Button>
    </Banner>
  );
}

const Substitute = ({ nodeId, url }: BrokerDescription): JSX.Element => (
  <Banner class="">
    The broker that served this page does not answer, so a reload would fail.{" "}
    {blockedNodes.value.length > 0 &&
      `Node ${blockedNodes.value.join(", ")} has joined since, and is out of this page's reach. `}
    <a
      href={`${url.replace(/^ws/, "http").replace(/\/$/, "")}/${link(route.value.path, Object.fromEntries(route.value.query))}`}
    >
      Open this view on node {nodeId}
    </a>
  </Banner>
);

export function PageState(): JSX.Element {
  const { data, error } = usePolling(readMembership, 3_000);
  const old = outdated.value;
  const since = old && `What you see is from ${time(old.atMs).slice(0, -4)}`;
  if (isUnanswered(error)) {
    return (
      <Banner class="lost">
        {brokerUrl} does not answer. {since && `${since}.`} Trying again…
      </Banner>
    );
  }
  return (
    <>
      {old && (
        <Banner class="lost">
          {since}, and could not be renewed: {reason(old.error)}
        </Banner>
      )}
      {data?.joined && <Joined {...data.joined} />}
      {data?.substitute && <Substitute {...data.substitute} />}
    </>
  );
}

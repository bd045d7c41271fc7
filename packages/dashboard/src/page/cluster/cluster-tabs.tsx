// The tabs of the cluster view. Each loads on first use.

import type { JSX } from "preact";
import { later } from "../ui/later.js";
import { Tabs } from "../ui/navigation.js";

const NodeView = later(async () => (await import("../views/cluster.js")).NodeView);
const NodesView = later(async () => (await import("../views/cluster.js")).NodesView);
const BalanceView = later(async () => (await import("./balance.js")).BalanceView);
const BackupsView = later(async () => (await import("./backups.js")).BackupsView);
const ConfigTable = later(async () => (await import("../views/config-table.js")).ConfigTable);
const SettingsView = (): JSX.Element => <ConfigTable resource="cluster" />;

const tabs = [
  ["Nodes", undefined, NodesView],
  ["Balance", "balance", BalanceView],
  ["Backups", "backups", BackupsView],
  ["Settings", "settings", SettingsView],
] as const;

export function ClusterView({ tab }: { readonly tab: string | undefined }): JSX.Element {
  if (/^\d+$/.test(tab ?? "")) {
    return <NodeView nodeId={Number(tab)} />;
  }
  const [, shown, Tab] = tabs.find(([, path]) => path === tab) ?? tabs[0];
  return (
    <>
      <h1>Cluster</h1>
      <Tabs label="Parts of the cluster" path={["cluster"]} tabs={tabs} current={shown} />
      <Tab />
    </>
  );
}

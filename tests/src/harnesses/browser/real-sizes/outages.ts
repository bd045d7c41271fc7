import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createCertificate } from "@millrace/runtime/node";
import { startCluster } from "./clusters.js";
import { addRoot, type Cases, PASSWORD } from "./scene.js";

export const outageCases: Cases = {
  async "over HTTPS, a login lasts and a record is sent"(scene) {
    const open = await scene.broker();
    const client = scene.client(open.url);
    await client.admin().createTopic("notes");
    await addRoot(client);
    await open.stop();
    const validity = { name: "test", days: 1, nowMs: Date.now() };
    const issuer = createCertificate(validity);
    const own = createCertificate({ ...validity, hosts: ["127.0.0.1"], issuer });
    const [tlsCert, tlsKey] = [join(scene.directory, "own.pem"), join(scene.directory, "own.key")];
    await writeFile(tlsCert, own.certificate + issuer.certificate);
    await writeFile(tlsKey, own.key);
    scene.base = `https://127.0.0.1:${(await scene.broker({ requireLogin: true, tlsCert, tlsKey })).port}`;
    await scene.open("topics/notes");
    await scene.logIn("root", { stays: true });
    await scene.page.reload();
    await scene.press("Send…");
    await scene.dialog.getByLabel("Value", { exact: true }).fill("in private");
    await scene.press("Send");
    await scene.page.getByRole("button", { name: "in private" }).waitFor();
  },

  async "without its broker, the page confirms a login, names a new node, and logs out"(scene) {
    const cluster = await startCluster(scene);
    await addRoot(scene.client(cluster.urls));
    await Promise.all(cluster.servers.map((server) => server.stop()));
    const secured = { requireLogin: true };
    const servers = await Promise.all(
      [0, 1, 2].map((nodeId) => cluster.startNode(nodeId, secured)),
    );
    await scene.open("access");
    await scene.logIn("root", { stays: true });
    await scene.page.reload();
    await scene.sees("2 names");
    await scene.hasAllCode();
    await servers[0]?.stop();
    await scene.sees("a reload would fail");
    await scene.press("Create a user…");
    await scene.dialog.getByLabel("Name").fill("ada");
    await scene.dialog.getByLabel("Password").fill(PASSWORD);
    await scene.press("Create");
    await scene.page.getByLabel("Password of root").fill(PASSWORD);
    await scene.press("Confirm");
    await scene.sees("ada can log in");
    const fourth = await cluster.startNode(3, secured);
    await scene.follow("Cluster");
    await scene.sees("running, out of this page's reach");
    await scene.look("blocked-node");
    await scene.press("Log out");
    await scene.logIn("root", { stays: true });
    await Promise.all([fourth, servers[1]].map(async (server) => await server?.stop()));
    await scene.press("Log out");
    await scene.sees("stays valid until it expires");
    // Other notes last six seconds.
    await scene.page.waitForTimeout(6_500);
    await scene.sees("stays valid until it expires");
    await scene.look("logged-out");
  },
};

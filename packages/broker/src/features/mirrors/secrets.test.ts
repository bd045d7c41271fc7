import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { ClusterSecret } from "../../security/cluster-secret.js";
import { Keyring } from "../../security/keyring.js";
import { MirrorSecrets } from "./secrets.js";
import { blankMirror } from "./topics.js";

it.each(["password", "token", "key"])("seals a mirror's %s, for its address only", (field) => {
  const { runtime, simulation } = createSimRuntime();
  return simulation.run(async () => {
    await runtime.fileSystem.createDirectory("/data");
    const options = { runtime, directory: "/data", clusterId: "c", clusterSecret: undefined };
    const broker = { runtime, controller: { image: { brokers: new Map() } } };
    const secrets = new MirrorSecrets(broker, await Keyring.load(options));
    const credentials = {
      username: "u",
      password: null,
      token: null,
      key: null,
      [field]: "s€cret",
    };
    const mirror = { ...blankMirror, address: "ws://eu:9092", credentials };
    const sealed = await secrets.sealed(mirror);
    expect(JSON.stringify(sealed)).not.toContain("s€cret");
    expect(await secrets.sealed(mirror)).not.toEqual(sealed);
    expect(secrets.opened(sealed)).toEqual(mirror);
    const moved = { ...sealed, address: "ws://us:9092" };
    expect(secrets.opened(moved)).toBe(moved);
  });
});

it("keeps a login readable through a rotation of the cluster secret, and seals it again once", () => {
  const { runtime, simulation } = createSimRuntime();
  return simulation.run(async () => {
    const broker = { runtime, controller: { image: { brokers: new Map() } } };
    const start = async (directory: string, ...secrets: string[]) => {
      await runtime.fileSystem.createDirectory(directory).catch(() => {});
      const clusterSecret = new ClusterSecret(secrets.join("\n"), runtime);
      const options = { runtime, directory, clusterId: "c", clusterSecret };
      return new MirrorSecrets(broker, await Keyring.load(options));
    };
    const [old, next] = ["the-old-cluster-secret", "the-new-cluster-secret"];
    const credentials = { username: "u", password: "p", token: null, key: null };
    const mirror = { ...blankMirror, address: "ws://eu:9092", credentials };
    const sealed = await (await start("/a", old)).sealed(mirror);
    // This broker's disk is new.
    const swapped = await start("/b", next, old);
    expect(swapped.opened(sealed)).toEqual(mirror);
    expect(await swapped.resealed(sealed)).toBeUndefined();
    const unswapped = await start("/a", old, next);
    expect(unswapped.opened(await swapped.sealed(mirror))).toEqual(mirror);
    const resealed = await (await start("/b", next)).resealed(sealed);
    expect((await start("/c", next)).opened(resealed)).toEqual(mirror);
    expect(await swapped.resealed(resealed)).toBeUndefined();
  });
});

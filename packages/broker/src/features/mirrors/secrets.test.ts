import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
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

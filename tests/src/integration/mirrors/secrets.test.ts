import { ClusterSecret, loadMirrors } from "@millrace/broker";
import { describe, expect, it } from "vitest";
import { withMethod } from "../../harnesses/sim/cluster/planted-bugs.js";
import { Site } from "../../harnesses/sim/site.js";
import { World } from "../backups/world.js";
import { type Sites, withSites } from "./sites.js";

await loadMirrors();

const auth = { username: "mirror", password: "correct horse battery" };

const filesWith = ({ machines }: Site, secret = auth.password): string[] =>
  machines.flatMap(({ disk }) =>
    disk.paths().filter((path) => Buffer.from(disk.peek(path)).includes(secret)),
  );

async function begin({ eu, us }: Pick<Sites, "eu" | "us">): Promise<void> {
  await eu.admin.users.create(auth.username, auth.password);
  await us.admin.mirrors.create("orders", { from: eu.address, auth });
}

async function expectCopying({ eu, us }: Pick<Sites, "eu" | "us">): Promise<void> {
  await eu.write("orders", ["more"]);
  await us.caughtUp();
  expect(await us.read("orders")).toEqual(await eu.read("orders"));
}

async function restart(site: Site, whileDown?: () => void): Promise<void> {
  for (const host of site.host.hosts) {
    host.crash({ powerLoss: true }, 10, whileDown);
    await site.until(
      () => host.isServing,
      () => host.lastProblem,
    );
  }
}

const loseKeys = (site: Site) =>
  restart(site, () => site.machines[0]?.disk.loseFile("/data/keyring"));

describe("a mirror's password", () => {
  it.each([1, 3])("is on no disk of %i brokers, also after a reversal", (nodes) =>
    withSites(
      async (sites) => {
        const { eu, us } = sites;
        await begin(sites);
        await us.admin.mirrors.create("orders", { from: eu.address, auth });
        await us.admin.mirrors.alter("orders", { bytesPerSecond: 1_000_000 });
        expect(filesWith(us)).toEqual([]);
        await restart(us);
        await expectCopying(sites);
        await us.admin.mirrors.promote("orders");
        await us.admin.users.create(auth.username, auth.password);
        await eu.admin.mirrors.reverse("orders", { from: us.address, auth });
        await expectCopying({ eu: us, us: eu });
        expect([filesWith(us), filesWith(eu)]).toEqual([[], []]);
      },
      { us: { nodes } },
    ),
  );

  it("follows a cluster secret that is added, changed and removed", () => {
    let secret: string | undefined;
    const changeBroker = (parts) => ({
      ...parts,
      clusterSecret: secret && new ClusterSecret(secret, parts.runtime),
    });
    return withSites(
      async (sites) => {
        await begin(sites);
        for (secret of ["the-first-cluster-secret", "the-second-cluster-secret"]) {
          await restart(sites.us);
          await expectCopying(sites);
          // A broker that joins has only the secret.
          await loseKeys(sites.us);
          await expectCopying(sites);
        }
        secret = undefined;
        await restart(sites.us);
        await expectCopying(sites);
      },
      { us: { planted: { changeBroker } } },
    );
  });

  it("is asked for when its key is lost, which prevents no promotion", () =>
    withSites(async (sites) => {
      const { eu, simulation, us } = sites;
      await begin(sites);
      await loseKeys(us);
      await eu.write("orders", ["unseen"]);
      await simulation.sleep(10_000);
      const remedy = expect.stringContaining("millrace mirrors alter orders");
      expect(await us.admin.mirrors.list()).toMatchObject([
        { problems: [{ cause: "login", message: remedy }] },
      ]);
      expect(us.host.hosts[0]?.node?.health().stalls).toEqual([remedy]);
      expect(await us.read("orders")).toEqual([]);
      await us.admin.mirrors.alter("orders", { auth });
      await expectCopying(sites);
      await loseKeys(us);
      await us.admin.mirrors.promote("orders", { now: true });
      await us.write("orders", ["own"]);
    }));
});

/** A broker without AES-GCM stores a login as releases before 0.4.0 did. */
const withoutSealing = ({ runtime, ...parts }) => ({
  ...parts,
  runtime: { ...runtime, compute: withMethod(runtime.compute, "aes256Gcm", undefined) },
});

describe("a password that an earlier release stored", () => {
  /** `upgrade` takes effect at each broker's next start. */
  function stored(options, body: (sites: Sites, upgrade: () => void) => Promise<void>) {
    let isEarlier = true;
    return withSites(
      async (sites) => {
        await begin(sites);
        await expectCopying(sites);
        expect(filesWith(sites.us)).not.toEqual([]);
        await body(sites, () => {
          isEarlier = false;
        });
        await sites.us.until(
          () => filesWith(sites.us).length === 0,
          () => filesWith(sites.us),
        );
        await restart(sites.us);
        await expectCopying(sites);
      },
      {
        us: {
          ...options,
          planted: { changeBroker: (parts) => (isEarlier ? withoutSealing(parts) : parts) },
        },
      },
    );
  }

  const snapshots = { "metadata.log.max.record.bytes.between.snapshots": "1000" };

  it.each([
    { nodes: 1 },
    { nodes: 1, broker: snapshots },
    { nodes: 4 },
    { nodes: 3, broker: snapshots },
  ])("leaves all files after the upgrade: %j", (options) =>
    stored(options, async ({ us }, upgrade) => {
      upgrade();
      await restart(us);
    }),
  );

  it.each(["keyring", ".checkpoint", "log-start-offset", ".log"])(
    "leaves them after a power cut at the renaming of %s",
    (name) =>
      stored({}, async ({ us }, upgrade) => {
        let hasSealed = false;
        let hasCrashed = false;
        upgrade();
        us.machines[0]?.disk.onOperation(({ kind, path }) => {
          hasSealed ||= path.includes("keyring");
          if (hasSealed && !hasCrashed && kind === "rename" && path.includes(name)) {
            hasCrashed = true;
            us.host.hosts[0]?.crash({ powerLoss: true }, 10);
          }
        });
        await restart(us);
        await us.until(() => hasCrashed);
      }),
  );

  it("stays out of backups, and leaves the files with its mirror", () =>
    World.run(
      async (world) => {
        const { prod: us, simulation } = world;
        const eu = await Site.start(simulation, "eu");
        await eu.admin.createTopic("orders");
        await begin({ eu, us });
        await us.admin.backups.create();
        const metadata = Buffer.concat((await world.all()).flatMap((it) => it.snapshot.metadata));
        expect(metadata.includes(eu.address)).toBe(true);
        expect(metadata.includes(auth.password)).toBe(false);
        await us.admin.mirrors.delete("orders");
        await us.until(() => filesWith(us).length === 0);
      },
      { planted: { changeBroker: withoutSealing } },
    ));
});

// Schedules that are due together hold up no other queue.

import { withBudgets } from "@millrace/runtime";
import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const COUNT = 200;

it("runs another queue's job and request among schedules that are due together", () =>
  withBudgets(
    ({ defaultLimit, name }) => (name === "delay.round.schedules" ? 1 : defaultLimit),
    () =>
      simulated(async ({ client, sleep, world }) => {
        const [digests, mails] = ["digests", "mails"].map((name) =>
          client.queue(defineQueue(name)),
        );
        const scheduled = await Promise.all(
          Array.from({ length: COUNT }, (_, user) =>
            digests.schedule(`user-${user}`, { cron: "0 * * * *" }, user),
          ),
        );
        const { nextAt } = scheduled[0];
        await mails.add("due", { id: "due", deliverAt: nextAt + 1 });
        const { clock } = world.prod.machines[0].runtime();

        await sleep(nextAt - clock.nowMs() + 2);
        await mails.add("later", { id: "later", delayMs: "1h" });
        const addedAt = clock.nowMs();
        await sleep(10_000);
        const [mail] = await world.prod.records("mails");
        const times = (await world.prod.records("digests")).map(({ timestamp }) => timestamp);
        expect(times).toHaveLength(COUNT);
        const median = times.sort((a, b) => a - b)[COUNT / 2];
        expect(mail.timestamp - nextAt).toBeLessThan(median - nextAt);
        expect(addedAt - nextAt).toBeLessThan(median - nextAt);
      }),
  ));

// Ten thousand callers wait for their results at once, while workers and brokers come and go.

import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { Fleet, reportsWith } from "../../harnesses/sim/jobs/fleet.js";
import { routine } from "../../harnesses/sim/jobs/routine.js";
import { Answers, answerOf } from "../../harnesses/sim/ledger/answers.js";
import { Runs } from "../../harnesses/sim/ledger/runs.js";
import { Site } from "../../harnesses/sim/site.js";

const CALLERS = 10_000;

it("gives each of 10,000 callers its own result, through killed workers, a killed leader and a rolling restart", async () => {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 600_000 });
  const definition = reportsWith({ hasResults: true });
  const books = { definition, runs: new Runs(() => simulation.nowMs), answers: new Answers() };
  const names = Array.from({ length: CALLERS }, (_, index) => `job-${index}`);
  const answers = [];
  let waitingAfterFaults = 0;

  await simulation.run(async () => {
    const site = await Site.start(simulation, "eu", { nodes: 3 });
    const queues = ["a", "b"].map((name) =>
      new Millrace({ runtime: simulation.node(name).runtime(), bootstrap: site.host.urls }).queue(
        definition,
      ),
    );
    const fleet = new Fleet(simulation, site.host.urls, books);
    const call = async (name, index) => {
      const data = { name, behaviour: "succeeds", durationMs: 4_000 };
      const options = [{}, {}, { id: name }, { delayMs: 100 }][index % 4];
      const { jobId } = await queues[0].add(data, options);
      // Some callers wait in another process than the one that has added their jobs.
      const answer = await answerOf(queues[index % 5 === 0 ? 1 : 0].result(jobId));
      books.answers.named(name, jobId);
      books.answers.answered(name, answer);
      answers.push(answer);
    };
    for (let count = 0; count < 4; count++) {
      fleet.start(150);
    }
    const calls = Promise.all(names.map(call));
    for (const event of ["killed worker", "killed leader", "killed worker", "rolling restart"]) {
      await simulation.sleep(4_000);
      await routine[event]({ simulation, site, fleet });
    }
    waitingAfterFaults = CALLERS - answers.length;
    await calls;
    expect(fleet.problem).toBeUndefined();
  });

  expect(waitingAfterFaults).toBeGreaterThan(0);
  expect(books.answers.judge(names)).toEqual([]);
  expect(answers.filter((answer) => "value" in answer)).toHaveLength(CALLERS);
  // The killed workers had jobs, which ran again.
  expect(books.runs.count).toBeGreaterThan(CALLERS);
}, 300_000);

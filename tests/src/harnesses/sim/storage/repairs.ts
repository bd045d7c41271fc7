// An operator who repairs logs while the broker is down: what `millrace log repair` would give up is what was damaged and
// nothing else, it gives up just that, and after a kill on the way it can be repeated. The model then has placeholders there.

import { batchHeaders } from "@millrace/protocol";
import type { Random, ServerRuntime } from "@millrace/runtime";
import type { SimNode } from "@millrace/simulation";
import { type RepairedRange, type RepairReport, repairLog } from "@millrace/storage";
import { isError } from "./compare.js";
import type { Tally } from "./life.js";
import type { ModelBatch, ModelLog } from "./model-log.js";
import { armCrash } from "./trouble.js";

export interface RepairTools {
  readonly node: SimNode;
  /** The data directory. */
  readonly path: string;
  readonly random: Random;
  readonly tally: Tally;
  /** The operator's process. */
  start(): ServerRuntime;
}

/** Looks at one log that should be in order, and repairs some of those that are not. Returns whether files changed. */
export async function repairSome(
  tools: RepairTools,
  models: ReadonlyMap<string, ModelLog>,
): Promise<boolean> {
  const { node, random } = tools;
  const present = [...models.values()].filter(({ state }) => state === "present");
  const looked = present[random.below(Math.max(1, present.length))];
  const due = present.filter(({ isDamaged }) => isDamaged && random.float() < 0.5);
  if (looked !== undefined && !looked.isDamaged) {
    const plan = await planned(tools, looked);
    if (plan !== undefined) {
      checkPlan(looked, plan, []);
      tools.tally.count("nothing to repair");
    }
  }
  for (const model of due) {
    const plan = await planned(tools, model);
    if (plan !== undefined) {
      await repair(tools, model, plan);
    }
  }
  if (node.isRunning) {
    node.crash({});
  }
  return due.length > 0;
}

async function run(
  { path, start }: RepairTools,
  { id }: ModelLog,
  apply: boolean,
): Promise<RepairReport> {
  const { partition, topic } = id;
  return await repairLog({ runtime: start(), path, topic, partition, apply });
}

/** Undefined when the commit journal has a say in it: then the broker has to start first. */
async function planned(tools: RepairTools, model: ModelLog): Promise<RepairReport | undefined> {
  try {
    return await run(tools, model, false);
  } catch (error) {
    if (!isError(error, "KAFKA_STORAGE_ERROR") || !String(error).includes("commit journal")) {
      throw error;
    }
    tools.tally.count("repair waits for a start");
    return undefined;
  }
}

async function repair(tools: RepairTools, model: ModelLog, plan: RepairReport): Promise<void> {
  const { node, random, tally } = tools;
  checkPlan(model, plan, tornBatches(node, model));
  if (random.float() < 0.4) {
    await interrupted(tools, model);
  }
  const report = await run(tools, model, true);
  const isWhole = report.ranges.length === plan.ranges.length;
  tally.count(isWhole ? "repaired at once" : "repaired in two goes");
  for (const range of plan.ranges) {
    if (range.lastOffset < range.firstOffset) {
      model.cutTo(range.firstOffset);
    } else {
      replace(model, range, placeholderIn(node, model, range));
    }
  }
  tally.count("damaged range given up", plan.ranges.length);
  model.version++;
  if (!model.batches.some(({ isDamaged }) => isDamaged)) {
    model.isDamaged = false;
    model.damage = "";
  }
}

/** The operator's process is killed at some operation, or is done before. */
async function interrupted(tools: RepairTools, model: ModelLog): Promise<void> {
  const { node, random, tally } = tools;
  let stop = (): void => undefined;
  const killed = new Promise<void>((resolve) => {
    stop = armCrash(node, random, () => {
      node.crash({});
      tally.count("repair killed");
      resolve();
    });
  });
  await Promise.race([run(tools, model, true), killed]);
  stop();
}

/**
 * A power cut may tear batches that were never synced. Behind other damage they are not cut as a torn tail, so a repair gives
 * them up. Only what was not promised, and is not on the disk as it was written, counts.
 */
function tornBatches({ disk }: SimNode, model: ModelLog): ModelBatch[] {
  const segments = disk
    .paths()
    .filter((path) => path.includes(`/${model.name}/`) && path.endsWith(".log"))
    .map((path) => Buffer.from(disk.peek(path)));
  const floor = Math.max(model.promised, model.promisedOnKill);
  return model.batches.filter(
    ({ baseOffset, bytes }) =>
      baseOffset >= floor && !segments.some((segment) => segment.includes(Buffer.from(bytes))),
  );
}

/** Every range is made of damaged or torn batches, and of whole ones. */
function checkPlan(model: ModelLog, { ranges }: RepairReport, torn: readonly ModelBatch[]): void {
  for (const { firstOffset, lastOffset, problem } of ranges) {
    // A range without offsets is a tail past the recovery point. All of it goes, so none of it may have been promised.
    const isTail =
      lastOffset < firstOffset && firstOffset >= Math.max(model.promised, model.promisedOnKill);
    const last = isTail ? model.end - 1 : lastOffset;
    const hit = within(model, firstOffset, last);
    const undamaged = hit.find((batch) => !batch.isDamaged && !torn.includes(batch));
    // Of a lost log it begins where the log does, which may be within a batch, and later than was promised when the broker died.
    const isLogStart = firstOffset >= model.start && firstOffset <= model.startMax;
    const isAtStart = isLogStart || hit[0]?.baseOffset === firstOffset;
    const isWhole = isAtStart && hit.at(-1)?.lastOffset === last;
    if (undamaged !== undefined || !isWhole) {
      throw model.violation(
        `a repair would give up ${firstOffset} to ${lastOffset} (${problem}), which is not damaged`,
      );
    }
  }
}

function within({ batches }: ModelLog, first: number, last: number): ModelBatch[] {
  return batches.filter(({ baseOffset, lastOffset }) => lastOffset >= first && baseOffset <= last);
}

/** The batch that stands on the disk for what was given up. */
function placeholderIn(node: SimNode, model: ModelLog, range: RepairedRange): ModelBatch {
  const { firstOffset, lastOffset, segment } = range;
  const path = node.disk.paths().find((one) => one.endsWith(`/${model.name}/${segment}`));
  const bytes = path === undefined ? new Uint8Array(0) : node.disk.peek(path);
  for (const { position, header } of batchHeaders(bytes)) {
    if (header.baseOffset === firstOffset) {
      if (header.lastOffset !== lastOffset || header.recordCount !== 0) {
        break;
      }
      const { leaderEpoch: epoch, producerId, producerEpoch, baseSequence, lastSequence } = header;
      return {
        baseOffset: firstOffset,
        lastOffset,
        bytes: bytes.slice(position, position + header.sizeBytes),
        epoch,
        producerId,
        producerEpoch,
        baseSequence,
        lastSequence,
        timestamps: [],
        fate: "acknowledged",
        isDamaged: false,
      };
    }
  }
  throw model.violation(`nothing stands for ${firstOffset} to ${lastOffset} after a repair`);
}

/** What snapshots still know about the producers of what is gone is not to be foreseen. */
function replace(model: ModelLog, range: RepairedRange, placeholder: ModelBatch): void {
  const gone = within(model, range.firstOffset, range.lastOffset);
  const producers = new Set(gone.map(({ producerId }) => producerId));
  const at = model.batches.indexOf(gone[0] as ModelBatch);
  model.batches = model.batches
    .toSpliced(at, gone.length, placeholder)
    .map((batch) => (producers.has(batch.producerId) ? { ...batch, producerId: -1 } : batch));
  model.moveProducers();
}

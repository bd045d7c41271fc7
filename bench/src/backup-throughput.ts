// node bench/dist/backup-throughput.js
//
// Compares a producer's throughput without backups, and while the broker uploads to a directory on
// the same disk every second. The two cases alternate, and each gets a new broker process.

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { BrokerProcess } from "@millrace/tests/broker-process";

const ROUNDS = 3;
const RECORDS = 400_000;
const RECORD_BYTES = 1000;

const cli = fileURLToPath(new URL("../../packages/cli/dist/main.cjs", import.meta.url));

async function recordsPerSecond(hasBackups: boolean): Promise<number> {
  const root = mkdtempSync(join(tmpdir(), "millrace-measure-"));
  const settings = [
    `remote.storage.url=${pathToFileURL(join(root, "store")).href}`,
    "remote.storage.backup.interval.ms=1000",
  ];
  const broker = await BrokerProcess.start({
    dataDirectory: join(root, "data"),
    arguments: hasBackups ? settings.flatMap((setting) => ["--set", setting]) : [],
  });
  try {
    const argv = `bench produce --json --records ${RECORDS} --size ${RECORD_BYTES} -b ${broker.url}`;
    const { stdout } = await promisify(execFile)(process.execPath, [cli, ...argv.split(" ")]);
    return Number(/"recordsPerSecond": *([\d.]+)/.exec(stdout)?.[1]);
  } finally {
    await broker.kill();
    rmSync(root, { recursive: true });
  }
}

for (let round = 1; round <= ROUNDS; round++) {
  const [plain, uploading] = [await recordsPerSecond(false), await recordsPerSecond(true)];
  const ratio = (uploading / plain).toFixed(2);
  console.log(`${Math.round(plain)} records/s, ${Math.round(uploading)} uploading: ${ratio}`);
}

// The commands whose exit codes and `--json` a new release records. They run in this order, on the
// brokers of command-scene.ts. `{NAME}` stands for a value of the scene, or for the field of that name
// in the latest output that has one. A leading number is the exit code, if that is not 0.

/** Health comes first, because it has more to say about a scene that is a minute old. */
const TOPICS = `
1 cluster health --strict
top --once
topics create notes --partitions 2 --set retention.ms=1d
topics create accounts --set key.index=true --set retention.ms=-1
produce notes --file {folder}/lines.txt --partition 0
produce accounts --file {folder}/lines.txt --key ada --expect none
consume orders --from earliest --until-end
consume orders --until 2100-01-01
keys read accounts ada
keys version accounts ada
topics list
topics describe notes
topics describe stuck -b {second}
topics alter notes --set retention.ms=2d
topics alter notes accounts --replication-factor 1
topics role notes
topics role notes --set letters
topics role notes --clear --yes
topics add-partitions notes --to 3 --yes
topics add-partitions notes --to 4 --allow-reordering --yes
topics trim notes --partition 0 --before 1 --yes
schemas register parcels-value {folder}/text.avsc
schemas list
schemas list parcels-value
schemas get parcels-value
schemas check parcels-value {folder}/text.avsc
1 schemas check parcels-value {folder}/number.avsc
schemas config parcels-value --compatibility FULL
schemas delete parcels-value --yes
transactions list
transactions describe {producerId}
transactions abort {producerId} --yes`;

const GROUPS = `
groups list
groups describe billing
groups describe mails
groups reset-offsets archive --to latest --dry-run
groups reset-offsets archive --to latest --yes
groups delete archive --topic orders --yes
groups reset-offsets archive --topic orders --to latest --yes
groups delete archive --yes
streams list
streams describe totals
streams describe minutes -b {second}
streams reset totals --yes`;

const JOBS = `
queues pause mails
queues limit mails 100/m
queues limit mails --per-key 5/s --lock 1m
queues pause mails --key running
queues list
queues keys mails
queues jobs mails --state waiting
queues jobs mails --state running
queues jobs mails --state retrying
queues jobs mails --state delayed
queues jobs mails --state failed
queues jobs mails --state done
queues jobs mails --key running
queues jobs approvals --state retrying
queues job approvals asking
queues notify approvals asking approval true
queues job mails waiting
queues job mails running
queues job mails retrying
queues job mails delayed
queues job mails failed-1
queues job mails done
dead list mails-dead
dead list mails-dead --id failed-1 --search address
dead list mails-dead --records
dead replay mails-dead --key failed-1 --yes
dead drop mails-dead --key failed-2 --yes
dead replay mails-dead --id missing --all-groups --yes
dead drop mails-dead --id missing --search address --yes
queues retry mails --failed --key failed-1
queues retry mails --failed
queues retry mails retrying
queues retry mails --all
queues remove mails waiting
scheduled list
scheduled get delayed --topic mails
scheduled reschedule delayed --topic mails --delay 2d
scheduled cancel delayed --topic mails
schedules upsert digest --topic notes --every 1d --value run
schedules list
schedules delete digest
queues clear mails --key running --yes
queues clear mails --yes
queues prioritize mails
queues keep-unfinished mails
queues resume mails --key running
queues resume mails --all-keys
queues resume mails
1 groups delete retired --yes
groups delete retired --keep-topic --yes
queues delete unused --yes`;

const CLUSTER = `
doctor
cluster describe
cluster health --brokers-only
cluster rebalance --dry-run
cluster quorum
cluster losses
cluster losses --clear
cluster upgrade
brokers list
1 brokers safe-to-stop 0
1 brokers safe-to-remove 0
groups remove-members billing --all
partitions reassign notes --partition 0 --to 0
config describe retention
config set log.retention.ms=30d --yes
config show retention
config unset log.retention.ms --yes
backup now
backup list
backup verify
topics delete notes --yes
topics restore notes
restore {store} --data-dir {folder}/restored
mirrors create orders --name copy --from {first} -b {second}
mirrors alter copy --bandwidth 10MB -b {second}
mirrors pause copy -b {second}
mirrors resume copy -b {second}
mirrors promote copy -b {second}
mirrors list -b {second}
mirrors reverse copy --yes -b {second}
mirrors delete copy --yes -b {second}
log verify {folder}/stopped
log dump {folder}/stopped/orders-0/00000000000000000000.log --records
log resend {folder}/stopped/orders-0/00000000000000000000.log --topic notes --yes
log repair {folder}/stopped --topic-partition orders-0
cluster recover {folder}/stopped`;

const FAILURES = `
1 topics describe missing
1 topics create orders
64 topics create notes --partitions many
64 topics delete orders
65 produce orders --file {folder}/lines.txt --input-format json
66 produce orders --file {folder}/missing.txt
69 topics list -b {stopped}
64 start --port 0 --data-dir {folder}/third --set num.partitions=many
69 start --port {firstPort} --data-dir {folder}/third
73 start --port 0 --data-dir {folder}/first`;

const ACCESS = `
users create ada
users password ada
users list
acls add ada read topic:orders
acls list
acls check ada read topic:orders
acls enforce --off
acls remove ada --yes
quotas set --user ada producer_byte_rate=10MB
quotas list
quotas remove --user ada
tokens create --owner ada
tokens list
tokens revoke {tokenId}
users delete ada --yes
profile set local bootstrap={first}
profile use local
profile list
profile show local
profile delete local
completion bash
complete to`;

export interface CommandLine {
  readonly line: string;
  readonly exitCode: number;
}

export const commandLines: readonly CommandLine[] = Array.from(
  [TOPICS, GROUPS, JOBS, CLUSTER, FAILURES, ACCESS].join("").matchAll(/^(\d+ )?(.+)$/gm),
  ([, code = "0", line = ""]) => ({ line, exitCode: Number(code) }),
);

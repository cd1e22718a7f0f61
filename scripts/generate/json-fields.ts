const entry = '[entry](command-line.md#json-output)'
const masked = 'A [secret](command-line.md#secrets) has `masked` instead of a `value`'
const changes = `\`changes\`, each with the \`key\` and \`value\` \`before\` and \`after\`. ${masked}`
const reverted = `the numbers \`added\`, \`changed\` and \`deleted\`, \`dryRun\`, the \`revision\` written, the \`skipped\` keys of clients, and the previewed ${changes}`
const memberFiles = '`name`, `path`, `clientUrl`, `peerUrl` and `metricsUrl`'
const member = '`id`, `name`, `role` (`voter` or `learner`), `peerUrls` and `clientUrls`'
const permissions =
  'A permission has `access` (`read`, `write` or `write-only`) and a `prefix`, or a `key` and `rangeEnd`'
const snapshot =
  '`revision`, the numbers of `changes`, `leases`, `topics` and `records`, and `recordsPath`'
const quota = '`prefix`, the limits `bytes` and `writesPerSecond`, and `usedBytes`'
const topicSummary = '`name`, `id`, `partitionCount` and `replicationFactor`'
const topic = 'as in [`topic describe`](#metastore-topic-describe)'
const impaired = "the broker's `id` and `name`, `condition`, `file` and `reason`"

/** What each command prints with `--json`, as Markdown that completes "`--json` prints". */
export const jsonFields: Readonly<Record<string, string>> = {
  get: `an ${entry}, or an array of them for a prefix`,
  put: 'the new `revision`. A dry run has `exists`',
  del: 'the number `deleted`, and the `revision`',
  ls: `an array with an ${entry} for each key`,
  watch: `one ${entry} per line, with a \`type\``,
  cp: `the resolved \`source\` and \`destination\`, the number \`unchanged\`, ${reverted}`,
  mv: 'the same fields as [`cp`](#metastore-cp)',
  history: `an array with an ${entry} for each change. It also has \`type\` and \`kind\`, and \`time\` (UTC), \`author\`, \`address\` and \`reason\` if known. With \`--follow\`, each line is an object with one \`revision\`, its \`kind\`, \`time\`, \`author\`, \`address\` and \`reason\`, its \`changes\`, and the number \`omitted\` if there are too many. A put that adopts an edit has \`sameValue\`. ${masked}`,
  diff: `an array of objects with the ${entry} \`before\` and \`after\`. With two prefixes, these are the \`key\`, \`value\` and \`revision\` in the first and the second. ${masked}`,
  undo: `\`undoneRevision\`, the keys that changed later as \`conflicts\`, ${reverted}`,
  rollback: `\`targetRevision\`, ${reverted}`,
  export:
    'the [export](../guides/import-export.md#export-files) or, with `--output`, one object per line and event: `path`, `state` and `revision`. The state is `updated`, `unchanged` or `reloaded`. After a failure it is `kept` or `reload-failed`, with `error` and `output` instead of the revision',
  import: `the numbers \`added\`, \`changed\`, \`deleted\` and \`unchanged\`, \`dryRun\`, any \`skipped\` keys of clients, and the \`revision\` written. \`--wait\` adds \`wait\`, with the output of \`instances\`. Also \`undo\` with its commands, any \`editCount\`, \`adopted\` and \`adoptedRevision\`, \`rejected\` if \`--keep-edits\` prevents the import, and ${changes}.
Each of the \`edits\` and \`possibleEdits\` that it replaces has \`key\`, \`revision\`, \`time\`, \`kind\`, \`author\`, \`address\` and \`reason\`. Except in a dry run, these lists stop at 100 entries, and \`truncated\` is set`,
  instances: `\`revision\`, \`instances\`, \`disappeared\`, the \`skipped\` reports with their \`key\` and \`problem\`, \`rollouts\` and \`rejections\` if there are any, and the revisions \`lifted\` with \`--retry\` or \`promoted\` with \`--promote\`.
An instance has \`key\`, \`host\`, \`pid\`, \`state\`, \`prefixes\`, \`revision\`, \`undo\` and \`rejected\`, with its \`revision\`, \`key\`, \`reason\` and \`cause\`.
A rollout has \`reports\`, \`prefixes\`, the \`stable\` revision, a \`state\` of \`stable\`, \`pending\`, \`trial\`, \`halted\` or \`idle\`, and any \`trial\`, with its \`revision\`, \`stage\`, \`leftMs\`, \`repeats\`, \`reason\` and \`cause\`.
A rejection has \`prefixes\`, \`revision\`, \`reason\`, \`instances\`, \`undo\`, \`undone\`, \`candidates\`, \`rollback\`, \`heldUp\` and \`retry\``,
  init: `\`adminPath\`, \`backupUrl\`, \`backupKeyPath\`, \`expires\` and \`members\`, each with ${memberFiles}`,
  'cert member': `\`expires\`, the \`updated\` files, and the member's ${memberFiles}`,
  'cert forget': '`name`, and the names of the remaining `members`',
  'cert client': '`user`, `path` and `expires`',
  'cert browser': '`user`, `path`, `caPath`, `password` and `expires`',
  'cert renew': 'an array of objects with `path` and `expires`',
  'cert rotate': 'the `step`, the `files` to copy, and the `next` step',
  status: 'a [`ClusterStatus`](node-api.md#clusterstatus)',
  top: `\`prefix\`, \`windowSeconds\`, \`total\`, \`prefixCount\`, \`prefixes\`, \`clients\` and \`missingMembers\`, and any \`quotas\`, as in [\`quota list\`](#metastore-quota-list).
If leases have users, each of the \`leaseUsers\` has \`user\`, \`leases\`, \`limit\` (0 for none) and \`isRemoved\`, and \`leaseUserCount\` includes those not listed.
A prefix has \`prefix\`, \`isKey\`, \`keys\`, \`bytes\`, \`historyVersions\` and \`historyBytes\`.
A client has \`kind\`, \`name\`, \`address\`, \`requests\`, \`timeMs\`, \`receivedBytes\`, \`sentBytes\`, \`watches\` and its own \`prefixes\``,
  healthcheck: '`url` and `ready`, on success',
  'member list': `an array of objects with ${member}`,
  'member add': `\`initialCluster\`, and the member's ${member}. A dry run has \`name\` and \`peerUrls\``,
  'member promote': member,
  'member remove': member,
  'user list': `an array of objects with \`name\`, \`roles\` (for administrators), \`permissions\`, the prefixes that it \`owns\`, the \`team\` whose owners set its login, \`issuer\` and \`claims\`. ${permissions}`,
  'user add': `\`name\`, \`created\`, \`admin\`, and the \`permissions\`, \`owns\`, \`issuer\` and \`claims\` given. ${permissions}`,
  'user remove': `\`name\`, and the number of \`leases\` or with \`--read\`, \`--write\` or \`--own\` the \`permissions\` and \`owns\` revoked. ${permissions}`,
  'user passwd': '`name`',
  'auth enable': '`changed`',
  compact: '`changed`, and the `revision` compacted to',
  'schema set': '`prefix`, and the names of the stored `files`; `expand` if it defers references',
  'schema copy': '`prefix`, and the names of the stored `files`; `expand` if it defers references',
  'schema get':
    '`prefix` and `files`, root first, each with its `name` and `schema`; `expand` if it defers references',
  'schema list': 'an array of objects with `prefix` and `bytes`; `expand` if it defers references',
  'schema remove': '`prefix`',
  'quota set': quota,
  'quota list': `an array of objects with ${quota}`,
  'quota remove': '`prefix`',
  recover: `the [\`action\`](recovery.md#outcomes), the \`source\` of a \`seed\` action, \`reason\`, \`done\`, \`setAside\`, \`obstacle\` if the prepared member cannot start, and the texts in \`givesUp\`, \`warnings\` and \`next\`.
Each of the \`sources\` has \`kind\`, \`name\`, \`location\`, \`state\`, \`revision\`, \`lastWrite\` and \`problem\`.
[\`losses\`](../operations/recover.md#read-the-plan) has \`revisions\`, \`records\` and \`unknown\`.
\`access\` has \`comparedWith\`, \`kept\`, \`unread\`, \`notes\`, and \`droppedUsers\` if newer access is kept, or else \`changes\`.
Its \`changes.widens\` says whether anyone gains access, and \`comparedWith\` is null if nothing newer was readable`,
  accept:
    'for `backup-not-current`, the current `timeline` and its `revision`; for `recovery-ignored`, the deleted `files`; otherwise the `dataDirectory`',
  'snapshot delete': '`timeline`, and the names of its `snapshots`',
  'snapshot save': `\`path\`, ${snapshot}. With a backup key, it adds \`keyId\` and \`keyFile\`. A dry run has \`replaced\``,
  'snapshot status': `\`path\`, \`compactedRevision\`, \`users\`, \`sizeBytes\`, \`savedBy\`, \`storageVersion\`, \`checksum\`, ${snapshot}`,
  'snapshot restore': `\`name\`, \`dataDirectory\`, ${snapshot}. A dry run has \`maxRevision\``,
  'snapshot list': `\`location\`, \`problems\`, \`timelines\`, \`currentTimeline\`, and the \`snapshots\` without continuous backup, each with \`name\` and \`time\`.
A timeline has \`id\`, \`parent\`, \`clusterId\`, \`periods\` (from \`first\` to \`last\`, with their \`snapshots\` and \`segments\`) and \`gaps\` (between \`after\` and \`before\`). Each such point has \`revision\` and \`time\`.
\`--verify\` adds \`verified\`, with the numbers of \`periods\`, \`snapshots\` and \`hashes\`. With a backup key, that also has \`keys\`, each with \`id\`, the number of \`objects\` that need it, and an \`example\``,
  mirror:
    'one object per line: `state` (`copying`, `following`, `waiting`, `restarting` or `incomplete`), and `keys`, `behind` or `error`. A dry run has the counts `added`, `changed` and `deleted`, and the first 100 of each in `keys`',
  'topic create': `the topic, ${topic}`,
  'topic list': `an array of objects with ${topicSummary}`,
  'topic describe': `\`config\`, \`partitions\`, ${topicSummary}.
A partition has \`partition\`, the \`leader\`'s ID, \`replicas\`, \`movingTo\`, \`offline\`, \`underReplicated\` and \`impaired\`.
A replica has \`id\`, \`name\` and \`online\`, and an impaired one ${impaired}`,
  'topic delete': '`name`, `partitionsDeleted`, `raftGroupsStopped` and `failures`',
  'topic alter': `the topic, ${topic}. A dry run has \`name\` and \`changes\`, each with \`name\`, \`before\` and \`after\``,
  'topic append':
    'one object per line and batch: `partition`, the first `offset` and `count`. A dry run has `name` instead of the offset',
  'topic read':
    'an array of objects with `partition`, `offset` and `value`, or with `--follow` one per line',
  'topic reassign': `an array of the topics that are moving, each ${topic}. A dry run has \`name\`, \`partition\` and \`brokers\``,
  'topic reassignments': `an array of the topics that are moving, each ${topic}`,
  'topic elect': `the topic, ${topic}. A dry run has \`name\` and \`partitions\``,
  'topic consumers':
    'an array of objects with `namespace`, `name`, the total `lag` and `partitions`. A partition has `partition`, `offset`, `endOffset`, `lag` and `expired`. Unknown numbers are omitted',
  'topic quorum':
    "an array of replicas: `partition`, the broker's `id` and `name`, `state`, `firstOffset`, `endOffset`, `followers` with their `lag`, and `impaired`",
  'topic accept-loss': `\`name\`, \`partition\`, \`firstOffset\`, \`endOffset\` and the \`lost\` replicas, each with ${impaired}`,
  version: '`etcdVersion`, `metastoreVersion` and `nodeVersion`',
}

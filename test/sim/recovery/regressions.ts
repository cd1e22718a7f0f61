/** The steps are stored, because a new kind of step changes what a seed draws. The seed decides only the timing. */
export const regressions = [
  {
    fault: 'a second recovery overlooks a resumed partition in data without replicas',
    seed: 9500631,
    steps:
      '5 backup topics: reassign e, recreate-topic, blackout, recover e any, recover b local, recover c cluster, start abd, kill b, blackout, wait, prepare bd any, recover b any, race, wait',
  },
  {
    fault: 'a second recovery gives up records without naming them',
    seed: 9501363,
    steps:
      '3 backup auto topics: partition b, blackout, interrupt b local 1, backup-up, move abc, recover b any, recover a cluster, blackout, wipe ab, race, backup-down, interrupt a local 5, recover b any',
  },
  {
    fault: 'a second recovery gives up records without naming them',
    seed: 9501960,
    steps: '3 backup users topics: race, restrict, blackout, recover b backup, replicas 33',
  },
  {
    fault: 'a second recovery gives up records without naming them',
    seed: 9502240,
    steps:
      '5 backup auto wal users: restrict, fill d, restrict, blackout, recover c any, backup-down, start bc, backup-damage 40, restrict, wipe cde, race, old-disk b, wait, backup-up, fill d',
  },
  {
    fault: 'a removed member joins a cluster that has returned on old disks',
    seed: 9801509,
    steps:
      '3: recover c any, start abc, partition c, blackout, recover b any, recover b local, start abc, old-disk b',
  },
  {
    fault: "members of another cluster count towards a peer's quorum",
    seed: 10001492,
    steps:
      '5 users: prepare a any, restrict, blackout, recover d local, recover d cluster, move e, damage d, restrict, blackout, wipe ade, interrupt a cluster 32, recover d local, recover c local, restrict',
  },
  {
    fault: 'an offer is dropped when a member without a quorum writes the backup',
    seed: 10100214,
    steps:
      '3 backup auto topics: fill a, old-disk c, partition c, blackout, recover a local, backup-damage 14, recover c backup, fill b, race, backup-damage 3, wait, blackout, recover c local, damage a, kill bc, reassign c, reassign a',
  },
  {
    fault: 'an offer is dropped when a member without a quorum writes the backup',
    seed: 10200395,
    steps:
      '3 backup keys auto: fill b, backup-read-only, partition b, blackout, backup-read-only, recover c local, wait, start a, wipe c, change-key c',
  },
  {
    fault: 'a join after a return to an earlier state gives up records without naming them',
    seed: 10300776,
    steps:
      '3 backup auto wal users topics: reassign c, start abc, restrict, blackout, prepare c to, recover b any, kill b, restrict, blackout, backup-down, recover a to, backup-down, start abc, damage b',
  },
  {
    fault: 'two seeds both serve, because one was overtaken before it had a timeline',
    seed: 10400063,
    steps:
      '3 backup auto: kill b, blackout, recover a any, start a, wait, damage a, partition a, kill b, race, start c, start ab',
  },
  {
    fault: 'a plan omits the records of a history that it gives up',
    seed: 10500207,
    steps:
      '3 backup topics: recover a local, wipe c, recover b local, boot-copy b, prepare abc local, move ab, partition c, blackout, wipe b, prepare b any, recover b backup, replicas 108, replicas 6',
  },
  {
    fault: 'a restore reuses the revisions of a recovery that has no timeline yet',
    seed: 1,
    steps: '1 backup: blackout, recover a local, blackout, restore-archive',
  },
  {
    fault:
      'one snapshot without records fails the status until the next, although the archive has them',
    seed: 32000337,
    steps:
      '3 backup wal topics: snapshot, interrupt b to 57, partition c, kill ac, restore-file, backup-down, recover b any, backup-down, lose-wal a',
  },
  {
    fault:
      'a member that has lost its restored data before its first start serves empty partitions',
    seed: 1,
    steps: '3 backup auto topics: wait, snapshot, partition a, restore-file, wipe a',
  },
  {
    fault: 'a member on an old disk writes to the empty timeline of a later fork',
    seed: 35000274,
    steps:
      '1 backup auto topics: force a, blackout, slow-uploads, recover a any, race, start a, old-disk a',
  },
  {
    fault: 'a recovery just after a restore of the archive ignores its records',
    seed: 45000252,
    steps: '3 backup auto wal users topics: restore-archive, wipe ab',
  },
  {
    fault: 'accept-loss just after a restore of the archive ignores its records',
    seed: 45000252,
    steps: '3 backup auto wal users topics: restore-archive, wipe b',
  },
  {
    fault: 'two recoveries without a backup use the same revisions after a restore',
    seed: 45001955,
    steps:
      '5 wal programs: start acd, partition bd, snapshot, blackout, recover e any, restore-file, recover a local, old-disk e, recover c any, partition b, blackout, prepare ae any, recover d any, old-disk c, partition bce, prepare de any',
  },
  {
    fault: "a short-lived writer's chain of records hides that of the writer that goes on",
    seed: 45001974,
    steps:
      '3 backup auto topics: rehearse, blackout, restore-stale 12, reassign b, race, backup-down',
  },
  {
    fault: 'of two simultaneous recoveries, the one that opened last is expected to prevail',
    seed: 46000012,
    steps:
      '5 auto wal users: partition abd, kill c, restrict, blackout, clone b, race, recover e cluster, partition abe',
  },
  {
    fault: "a running consumer ignores that a restore has brought back an earlier topic's offsets",
    seed: 45,
    steps:
      '1 backup auto topics programs: start a, kill a, race, restore-archive, recreate-topic, wipe a, recover a backup',
  },
  {
    fault: 'the backup undoes the appends that followed a start on an old disk',
    seed: 78927696,
    steps: '3 backup users topics programs clocks: start bc, old-disk a, move abcd',
  },
  {
    fault: "a segment without its run manifest passes for the continuation of a copy's history",
    seed: 47000152,
    steps: '1 backup users: kill a, boot-copy a, mount-late 7',
  },
  {
    fault: 'a cluster that came back empty gets the users of an earlier one that had no login',
    seed: 78200572,
    steps: '1 backup users: mount-late 2',
  },
  {
    fault: "the status passes before a seed's timeline is current",
    seed: 77000194,
    steps: '1 backup auto wal: kill a, recover a backup, lose-all',
  },
  {
    fault: 'a seed that was restored, but never admitted, lets no member join',
    seed: 77000257,
    steps: '1 backup auto: grow, partition a, blackout, backup-lose 36, recover a any, lose-idle',
  },
  {
    fault: 'a join trusts a lineage from before a snapshot restore, and names no records',
    seed: 77001942,
    steps:
      '3 auto topics: kill a, partition ac, race, replicas 5, prepare b local, snapshot, restore-file, start a, partition c, wipe ab, race, start c, race, replicas 4, old-disk b',
  },
  {
    fault: "a former leader's uncommitted write makes a restore end every watch",
    seed: 78100206,
    steps: '3 backup keys auto wal topics programs: partition c, wipe ab, recover c backup',
  },
  {
    fault: 'the status passes although a restore at new addresses has ended the continuous backup',
    seed: 78100775,
    steps: '3 backup: wait, snapshot, blackout, move abc, restore-file',
  },
  {
    fault: 'a recovered cluster takes the backup that it has claimed for a shared one',
    seed: 7009,
    steps:
      '1 backup auto: snapshot, restore-file, kill a, blackout, start a, move a, race, blackout, start a, interrupt a any 39, kill a, prepare a any, start a, race, start a',
  },
  {
    fault: 'old disks wait for writes that their backup cannot restore, and name no way out',
    seed: 7086,
    steps:
      '3 backup topics programs: heal, shrink a, wipe b, backup-expire 64, old-disk b, race, backup-lose 11, partition b, kill c, old-disk c, recover b to, start c',
  },
  {
    fault: 'the removal of an awaited member leaves the learner as which it is returning',
    seed: 79100216,
    steps:
      '3 auto users programs: save, old-access b local, kill c, restrict, blackout, old-access c local, wipe c, race, race, shrink a, restrict, blackout, recover c any, restrict, old-access c any, wait',
  },
  {
    fault: 'a removed machine replaces a member of a cluster that was restored as a single member',
    seed: 79100155,
    steps: '5 backup auto: blackout, recover d backup, lose-idle, shrink a',
  },
  {
    fault: 'the consumer of a re-created topic overwrites the restored offsets of the earlier one',
    seed: 5001171,
    steps:
      '3 backup auto topics programs clocks: revert-appends b 89, kill ac, blackout, recover b time',
  },
]

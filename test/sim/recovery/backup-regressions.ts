/** The steps on which the explorer found a fault of the backup. The seed decides only the timing. */
export const backupRegressions = [
  {
    fault: 'a running writer misses that a record segment is gone',
    seed: 1,
    steps: '1 backup topics: wait, wait, backup-lose 13',
  },
  {
    fault: 'a new writer misses that a record segment is gone',
    seed: 1,
    steps: '1 backup topics: wait, wait, backup-lose 13, kill a, start a',
  },
  {
    fault: "a writer misses that a segment of its predecessor's records is gone",
    seed: 1,
    steps: '1 backup topics: wait, wait, kill a, start a, wait, backup-lose 13',
  },
  {
    fault: 'a running writer misses that the .records files are gone',
    seed: 1,
    steps: '1 backup topics: retention 1, wait, backup-lose 7',
  },
  {
    fault: 'a new writer misses that the .records files are gone',
    seed: 1,
    steps: '1 backup topics: retention 1, wait, backup-lose 7, kill a, start a',
  },
  {
    fault: 'a writer keeps a damaged snapshot as its only base',
    seed: 1,
    steps: '1 backup: wait, backup-damage 0',
  },
  {
    fault: '--verify passes without the first segments of a partition',
    seed: 1,
    steps: '1 backup topics: kill a, start a, wait, backup-lose 3, backup-lose 3',
  },
  {
    fault: '--verify counts the records of a snapshot that no restore reads',
    seed: 1,
    steps: '1 backup topics: retention 1, wait, backup-lose 2, backup-lose 15',
  },
  {
    fault: 'accept-loss ignores the timelines before one that the archive has lost',
    seed: 41000286,
    steps: '5 backup wal topics: race, start abde, backup-old, damage a',
  },
  {
    fault: 'a partition resumes from the oldest of the timelines that no parent link names',
    seed: 42000135,
    steps:
      '3 backup auto topics: force c, wait, backup-read-only, kill abc, recover a to, backup-up, lose-idle',
  },
  {
    fault: "a plan passes over the backup's current timeline in silence",
    seed: 43001302,
    steps: '1 backup clocks: wipe a, move a, start a, prepare a backup',
  },
  {
    fault: "a joining member's offer leaves production open to a drill for a minute",
    seed: 44000176,
    steps: '3 backup auto users programs: recover a cluster, drill-on-copy 12',
  },
  {
    fault: 'a timeline without a manifest keeps a recovered cluster from ever backing up',
    seed: 1,
    steps:
      '1 backup: blackout, recover a local, grow, backup-old, recover a any, kill ab, backup-read-only, recover b backup',
  },
  {
    fault: 'a restart makes the status pass before a restore would choose the recovered cluster',
    seed: 1,
    steps: '1 backup auto: blackout, recover a local, kill a, start a, lose-all',
  },
  {
    fault: 'a restart makes the status pass before a restore would choose the forced cluster',
    seed: 1,
    steps: '1 backup auto: blackout, force a, kill a, start a, lose-all',
  },
  {
    fault: 'the writer misses that a rewound partition has grown back to the archived offset',
    seed: 78300741,
    steps:
      '3 backup auto topics programs clocks: replicas 5, partition a, blackout, backup-down, replicas 8, race, old-disk a',
  },
  {
    fault: "the status passes between the first base of an old disk's timeline and its comparison",
    seed: 711018,
    steps:
      '3 backup auto loopback topics clocks: kill b, blackout, lose-all, recover c time, revert-appends c 17',
  },
  {
    fault: "the oracle blames a neighbour's snapshots for the timeline that an old disk begins",
    seed: 9000099,
    steps:
      '1 backup auto topics: lose-idle, kill a, wipe a, prepare a local, start a, replicas 34, recover a cluster, blackout, revert-appends a 10, recover a any, reassign a, revert-appends a 19, stranger 89',
  },
]

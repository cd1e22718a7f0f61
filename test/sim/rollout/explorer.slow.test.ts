import { expect, test } from 'vitest'
import { runRolloutSeed } from './explore.js'

/** Faults that few seeds draw. */
const scenarios = [
  '1 ready: set y crash, scale 10',
  '1 ready: crash 0, sleep 1, set a crash, sleep 8, set y crash, scale 10',
  '1 ready: set a good, set a crash',
  '3 ready young: set a hang, settle, set x hang, set a good, undo',
  '2 ready: set ab late, sleep 3, unset',
  '2: set x soon, sleep 1, set a soon, set x good',
  '2 ready slow eager: set b crash, sleep 22, set a good',
  '5 ready min-ready: prepare, sleep 2, set x good, set x crash',
  '1 ready slow eager: prepare, sleep 1, migrate',
  '1 slow: prepare, sleep 70, migrate',
  '2 slow: prepare, sleep 70, migrate, set ab hang',
  '2 ready slow eager uncached: set ax crash, sleep 13, set a good',
  '3 ready slow young: set a good, settle, crash last',
  '3 ready slow: set a late, sleep 35, outage 70, sleep 20, term 2, replace 0',
  '4 eager brutal: set a crash, sleep 8, set ab good, set a hang',
  '4 ready brutal young: set ab crash, set b good, undo',
  '2 min-ready slow eager uncached: set ax good, set a soon, guard',
  '2 ready: set ab good, sleep 3, set a hang, sleep 1, kill last, sleep 8, set x hang, settle, crash 1',
  '16: set a late, sleep 20, set x late, sleep 35, unset, sleep 8, crash 1',
  '4 brutal restricted: set x late, cut last 35, sleep 8, set a good, sleep 3, set a good',
  '4 ready young: set b late, sleep 8, set x good, sleep 2, set a soon',
  '2 ready slow eager brutal: set a crash, sleep 1, set a good, scale 4',
  '1 ready eager brutal young: set b hang, replace 0',
  '4 min-ready young: set a late, settle, set x crash, undo, term last, sleep 13, compact, sleep 70',
  '4 ready eager: set x soon, sleep 8, compact, term 1, sleep 13, crash last',
  '2 ready brutal: prepare, migrate, set y hang, crash 1',
  '4 ready slow eager: set x hang, undo, sleep 5, set a good',
  '4 ready: set a good, sleep 8, crash 1, sleep 1, scale 2',
  '2 ready young: set x soon, sleep 3, kill last, sleep 8, unset',
  '2 ready slow uncached restricted: kill last, prepare, migrate, sleep 3, undo',
  '2 ready eager young restricted: set y hang, replace 1, term 0',
  '5 ready min-ready brutal uncached: set y late, sleep 20, set x good, guard',
  '1 ready brutal: prepare, migrate, set ab crash, sleep 35, set x soon',
  '17 ready uncached: set x good, sleep 3, set a good, set a soon, guard',
  '2 ready slow eager young restricted: set a good, sleep 1, prepare, sleep 13, migrate',
  '2 eager restricted: set y soon, set ax good, set ab good',
  '1 ready min-ready slow eager brutal young: set y hang, kill last, scale 4',
  '3 ready eager young: set x hang, sleep 3, replace 2, sleep 5, crash 2',
  '3 ready eager: set ab late, sleep 3, set x good, sleep 70, set y crash, wait',
  '4 ready eager young restricted: set a soon, sleep 3, prepare, upgrade',
  '4 ready: set a good, sleep 1, batches 70, sleep 20, set x crash',
  '3 ready min-ready flaky: set a good, batches 70',
  '2 ready eager: set x oom, sleep 13, set b soon',
  '2: set y oom, sleep 1, set a late',
  '2 ready: set a oom, sleep 5, set b crash',
  '3 ready creeping: set a sick, sleep 8, set b crash, sleep 70, replace 0',
  '1 ready young flaky creeping: set b oom, database 70',
  '3 ready slow flaky: set y good, sleep 35, database 70',
  '4 ready min-ready flaky: set a good, sleep 6, database 20, sleep 1, upgrade',
  '5 ready min-ready slow eager brutal: set a hang, batches 1, sleep 3, unset',
  '2 ready eager node throwing: set a oom, prepare, sleep 3, compact, sleep 5, upgrade',
  '2 ready slow node: set a oom, sleep 2, set b good, outage 70, sleep 20, set x crash, sleep 200',
  '2 ready node: prepare, sleep 35, migrate',
  '4 ready min-ready flaky: set x sick, sleep 70, batches 8, sleep 8, crash 2',
  '4 ready: set a good, sleep 8, outage 20, sleep 40, scale 5',
  '5 ready: set a good, sleep 5, set x oom, kill 2, sleep 8, set y sick',
  '5 ready min-ready: set a hang, sleep 1, database 5, set ax good',
  '1 ready slow eager flaky: set b hang',
  '1 ready min-ready uncached node: set y good, batches 35, sleep 6, database 35',
  '2 ready creeping: set a sick, sleep 80, term 0, sleep 8, crash 0',
  '2 ready slow creeping: set a sick, sleep 120, term 0, sleep 5, crash 0',
  '2 ready slow creeping: set a sick, sleep 1, term 1, sleep 3, crash 1',
  '4 uncached young: set x good, sleep 25, outage 70, sleep 5, batches 2',
  '2 ready: set a hang, ail 1 70, sleep 3, set x good',
  '3 ready: set a hang, ail 2 70, sleep 3, set a good',
  '3 ready: set a hang, ail 1 70, sleep 35, set x crash',
  '2 ready node: replace 0, database 70, guard',
  '8 ready node: set a good, sleep 2, database 150, sleep 40, set x good, sleep 150',
]

/** These need the timing of their seed. */
const seeded = [
  [10268, '3 uncached node: set b crash, replace 2, sleep 2, upgrade'],
  [100296, '3 ready young creeping: set x late, settle, upgrade, sleep 5, crash last, compact'],
  [
    103282,
    '2 ready eager: set ax oom, sleep 1, set ab good, sleep 1, set ax hang, compact, sleep 35, finish 1',
  ],
  [
    104487,
    '2 ready min-ready slow brutal young flaky: set b good, sleep 2, database 70, set x crash',
  ],
  [
    104487,
    '2 ready min-ready slow brutal young flaky: set b good, database 70, sleep 35, set x crash',
  ],
  [202598, '18 ready: set a sick, finish 1, sleep 5, set ab sick'],
  [204275, '5 ready slow creeping: set a sick, sleep 8, batches 35, sleep 8, crash last'],
  [301204, '4 ready eager: database 13, set x soon, sleep 70, batches 8, sleep 5, crash 2'],
  [
    301803,
    '4 eager uncached young: set x good, sleep 25, outage 70, term last, sleep 5, batches 2',
  ],
  [302179, '17 ready min-ready uncached flaky: set b good, sleep 1, database 20, sleep 1, upgrade'],
  [6, '8 ready min-ready uncached flaky: set b good, sleep 1, database 20, sleep 1, upgrade'],
  [
    303644,
    '2 ready min-ready uncached young: set a good, sleep 35, database 13, kill 1, sleep 2, term 0',
  ],
  [
    304002,
    '20 slow node throwing: set y crash, sleep 70, replace 0, sleep 5, settle, batches 70, sleep 1, set a good',
  ],
  [
    400286,
    '2 ready young flaky: set x oom, sleep 2, set y good, sleep 1, database 13, crash 0, compact',
  ],
  [
    400583,
    '4 ready uncached flaky: set a good, sleep 2, set a good, set a good, database 5, sleep 1, batches 13',
  ],
  [
    83935172,
    '4 ready min-ready slow eager young: batches 35, sleep 1, set x hang, sleep 70, crash last, sleep 35, set a good',
  ],
  [83936852, '5 ready slow eager young throwing: crash 1, prepare, sleep 1, migrate'],
  [83938172, '5 ready slow restricted node throwing: prepare, sleep 35, migrate'],
  [83936291, '3 ready slow eager young: set ab oom, prepare, sleep 13, retry, sleep 2, upgrade'],
  [83939925, '4 eager restricted: set ax sick, undo, set ax good, prepare, sleep 13, migrate'],
  [
    83941684,
    '3 ready min-ready slow brutal throwing: set ax soon, sleep 2, crash 1, sleep 2, set a late, sleep 35, batches 70, botch 70, crash 0',
  ],
  [
    97580056,
    '2 ready min-ready slow young: prepare, sleep 20, migrate, sleep 8, set y good, database 13, undo, sleep 35, crash last',
  ],
  [
    30272894,
    '3 ready min-ready slow brutal flaky: set b oom, sleep 1, set a good, database 20, sleep 8',
  ],
  [
    83947067,
    '3 ready min-ready uncached etcd flaky creeping node: set a hang, ail 2 20, sleep 3, set ax soon',
  ],
  [120001137, '16 ready eager flaky: set y soon, sleep 3, batches 20, sleep 1, crash last'],
  [
    120005150,
    '1 slow eager restricted: prepare, sleep 2, set b oom, sleep 35, crash 2, batches 13',
  ],
  [120002815, '3 creeping node: cut 0 3, set y good, sleep 3, prepare, sleep 5, migrate'],
  [
    120000713,
    '3 ready eager brutal restricted etcd flaky node: batches 35, set x crash, sleep 13, scale 8, sleep 5, unset',
  ],
  [
    120005811,
    '1 ready slow eager restricted creeping node throwing: replace 0, prepare, sleep 70, migrate, sleep 5, set y hang, sleep 2, undo',
  ],
  [120002512, '1 slow uncached flaky node throwing: set b crash, batches 13, guard, set x good'],
  [
    120002512,
    '1 slow uncached flaky node throwing: set b crash, batches 13, sleep 2, sleep 3, set ax oom, guard, set x good',
  ],
  [140005122, '2 slow eager restricted creeping node throwing: set a crash, compact, replace 1'],
  [120003924, '1 ready: set a good, sleep 2, crash 0, sleep 35, finish 1, sleep 20, crash 1'],
  [
    130000310,
    '3 ready uncached young throwing: wait, sleep 20, prepare, scale 4, set a late, upgrade, crash 2',
  ],
  [
    197210354,
    '19 ready min-ready eager young restricted etcd flaky node throwing: prepare, migrate, set x late',
  ],
] as const

test.for(seeded)('the rules hold for seed %i with %s', async ([seed, steps]) => {
  expect((await runRolloutSeed(seed, { steps })).failure).toBeUndefined()
})

test.for(scenarios)('the rules hold for %s', async (steps) => {
  expect((await runRolloutSeed(1, { steps })).failure).toBeUndefined()
})

test('the next instance may restart during a pause that outlasts a turn', async () => {
  const steps =
    '3 ready slow eager restricted: botch 13, set y good, sleep 1, set a hang, sleep 70, set x good, retry'
  expect((await runRolloutSeed(160_003, { steps })).failure).toBeUndefined()
})

test('one failed probe after an outage does not reject a change that has been ready', async () => {
  const lines: string[] = []
  const steps =
    '3 ready min-ready young flaky: set x good, sleep 20, upgrade, sleep 3, database 8, sleep 2, scale 8'
  const { failure } = await runRolloutSeed(203_838, { steps, note: (line) => lines.push(line) })
  expect(failure).toBeUndefined()
  expect(lines.filter((line) => line.includes('checking whether'))).toHaveLength(1)
  expect(lines.filter((line) => line.includes('reject'))).toEqual([])
})

test.for(Array.from({ length: 80 }, (_, at) => at + 1))('seed %i passes', async (seed) => {
  const { failure } = await runRolloutSeed(seed)
  expect(failure, `npm run sim -- --rollout --seed ${seed} --shrink`).toBeUndefined()
})

test('a seed repeats exactly', async () => {
  const traceOf = async () => {
    const lines: string[] = []
    const steps = '4 ready eager: set a hang, sleep 3, outage 20, kill last, wait, replace 0'
    await runRolloutSeed(1, { steps, note: (line) => lines.push(line) })
    return lines
  }
  const first = await traceOf()
  expect(first.length).toBeGreaterThan(20)
  expect(await traceOf()).toEqual(first)
})

import { expect, test } from 'vitest'
import { runCommand } from '../../../src/cli/command.js'
import { Metastore } from '../../../src/index.js'
import { runSession, type Step } from '../../support/command-session.js'

/** Runs the commands with `--json` against a new server, and parses the output of each. */
async function results(...lines: (string | Step)[]) {
  const steps = lines
    .map((each) => (typeof each === 'string' ? { line: each } : each))
    .map((step) => ({ ...step, line: `${step.line} --json` }))
  const finished = await runSession({ runCommand, Metastore }, steps)
  expect(finished.filter(({ code }) => code !== 0)).toEqual([])
  return finished.map(({ stdout }) => JSON.parse(stdout.replace(/"id":<id>/g, '"id":1')))
}

test('import and rollback', async () => {
  const file = { line: 'import - --prefix a/', stdin: '{"x":1,"y":""}' }
  const [x, y] = [
    { key: 'a/x', value: '1' },
    { key: 'a/y', value: '' },
  ]
  const none = { added: 0, changed: 0, deleted: 0, dryRun: false }
  const imported = { ...none, added: 2, unchanged: 0 }
  const undone = { ...none, targetRevision: 1, deleted: 2, changes: [{ before: x }, { before: y }] }
  expect(
    await results(
      { ...file, line: `${file.line} --dry-run` },
      file,
      'rollback "" --all --to 1 --dry-run',
      'rollback a/ --to 1 --yes --force',
      'rollback a/ --to 1 --yes',
    ),
  ).toEqual([
    { ...imported, dryRun: true, changes: [{ after: x }, { after: y }] },
    {
      ...imported,
      revision: 3,
      changes: [{ after: x }, { after: y }],
      undo: [expect.stringMatching(/^metastore undo 3\b/)],
    },
    { ...undone, dryRun: true, skipped: [{ key: 'seed/leased' }] },
    { ...undone, revision: 4, skipped: [] },
    { ...none, targetRevision: 1, skipped: [], changes: [] },
  ])
})

test('snapshots, mirror and version', async () => {
  const contents = { revision: 2, changes: 1, leases: 1, topics: 0 }
  const saved = { ...contents, path: '<folder>/a.db' }
  expect(
    await results(
      'snapshot save <folder>/a.db',
      'snapshot status <folder>/a.db',
      'snapshot restore <folder>/a.db --data-dir <folder>/d --bump-revision 0',
      { line: 'mirror --from <endpoint> --to <second-endpoint>', until: 'following' },
      'version',
    ),
  ).toEqual([
    saved,
    { ...saved, users: 0, sizeBytes: expect.any(Number), savedBy: 'metastore', checksum: 'valid' },
    { ...contents, name: 'default', dataDirectory: '<folder>/d' },
    { state: 'following', behind: 0 },
    { etcdVersion: '3.7.1', metastoreVersion: '<version>', nodeVersion: '<version>' },
  ])
})

test('topics', async () => {
  const broker = { id: '<id>', name: 'a' }
  const summary = { name: 't', id: 1, partitionCount: 1, replicationFactor: 3 }
  const health = { offline: false, underReplicated: false, impaired: [], movingTo: [] }
  const partitions = [
    { partition: 0, leader: '<id>', replicas: [{ ...broker, online: true }], ...health },
  ]
  const topic = { ...summary, config: {}, partitions }
  const second = { partition: 0, offset: 1, value: 'b\nc' }
  const steps: [string | Step, unknown][] = [
    ['topic create t', topic],
    ['topic list', [summary]],
    ['topic describe t', topic],
    ['topic elect t', topic],
    ['topic read t', []],
    ['topic append t a b\nc', { partition: 0, offset: 0, count: 2 }],
    ['topic read t', [{ partition: 0, offset: 0, value: 'a' }, second]],
    [{ line: 'topic read t --from 1 --follow', until: '}' }, second],
    ['topic reassign t a', []],
    ['topic reassignments', []],
    ['topic consumers t', []],
    [
      'topic quorum t',
      [{ partition: 0, ...broker, state: 'leader', firstOffset: 0, endOffset: 2, followers: [] }],
    ],
    ['topic alter t retention.ms=9000000', { ...topic, config: { 'retention.ms': '9000000' } }],
    ['topic delete t', { name: 't', partitionsDeleted: 1, raftGroupsStopped: 1, failures: [] }],
  ]
  expect(await results(...steps.map(([step]) => step))).toEqual(steps.map(([, json]) => json))
})

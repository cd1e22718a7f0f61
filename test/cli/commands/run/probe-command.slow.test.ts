// What `run` says about probes and revisions, with a real shell and real programs.

import { EventEmitter } from 'node:events'
import { rm, symlink } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { connect } from '../../../../src/client.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'

const rolling = '--on-change rolling --report live/ --bake-time 100ms'

const trialOf = async (client) => JSON.parse((await client.list('live/.rollout/'))[0].value).trial

async function openService() {
  const server = await createMetastore()
  const folder = await temporaryFolder('probe')
  const client = connect(server.endpoints[0])
  const env = { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: server.endpoints[0], DIR: folder.path }
  onTestFinished(async () => {
    await client.close()
    await server[Symbol.asyncDispose]()
    await folder.remove()
  })
  const launch = (words: string[]) => {
    const sink = { write: (text) => (job.log += text), on: () => {} }
    const argv = ['node', 'metastore', ...words]
    const fake = Object.assign(new EventEmitter(), { argv, env, stdout: sink, stderr: sink })
    const job = {
      log: '',
      ended: runCommand(fake),
      says: (text) => waitFor(text, () => job.log.includes(text)),
      stop: () => fake.emit('SIGTERM') && job.ended,
    }
    onTestFinished(async () => void (await job.stop()))
    return job
  }
  const run = (flags: string, probe: string, script = '', timeout = '1s') =>
    launch([
      ...`run --prefix web/ --ready-timeout ${timeout} ${flags}`.split(' '),
      `--ready=${probe}`,
      ...'-- sh -c'.split(' '),
      `${script}\nexec sleep 600`,
    ])
  const instances = (flags = '--wait') => runLine(`instances live/ ${flags}`, env)
  await client.put('web/check', 'true')
  return {
    client,
    folder: folder.path,
    run,
    instances,
    /** Moves the cluster's revision past that of the last change. */
    async churn() {
      for (let count = 0; count < 5; count++) await client.put('other', `${count}`)
    },
    /** Leaves a record and a cache with which the stored settings have worked. */
    async prove() {
      const job = run(`${rolling} --cache-file ${folder.path}/cache`, 'true')
      expect((await instances()).code).toBe(0)
      await job.stop()
    },
  }
}

test('logs why the first probe failed, once', async () => {
  const { run, instances } = await openService()
  const probe = 'echo x >> "$DIR/n"; [ $(wc -l < "$DIR/n") -gt 2 ] || { echo refused; exit 7; }'
  const job = run(rolling, probe, '', '30s')
  expect((await instances()).code).toBe(0)
  expect(job.log).toBe('metastore: not ready yet: --ready exited with code 7: refused\n')
})

test('masks the secrets that a probe prints', async () => {
  const { client, run } = await openService()
  await client.put('web/api_token', 'hunter2')
  await client.put('web/url', 'postgres://app:swordfish@db/app')
  const job = run(rolling, 'echo "sent $API_TOKEN to $URL"; false', '', '30s')
  await job.says('not ready yet')
  expect(job.log).toContain('sent ******** to postgres://app:********@db/app')
})

test.each(['no-such-probe', '/dev/null'])(
  'rolling gives up on the probe %s, and the corrected command gets the change',
  async (probe) => {
    const { client, run, instances, prove } = await openService()
    await prove()
    await client.put('web/a', '1')
    for (const attempt of [1, 2]) {
      const job = run(rolling, probe)
      expect(await job.ended, `attempt ${attempt}`).toBe(143)
      expect(job.log).toContain('correct the command line')
      expect(job.log).not.toMatch(/has failed|returning/)
    }
    const corrected = run(rolling, 'test "$A" = 1')
    expect((await instances()).code).toBe(0)
    expect(corrected.log).toMatch(/^metastore: trying revision \d+\n$/)
  },
)

test('stops while the probe is missing do not halt the trial', async () => {
  const { client, run, prove } = await openService()
  await prove()
  await client.put('web/a', '1')
  for (const _ of [1, 2]) {
    const job = run(rolling, 'no-such-probe', '', '30s')
    await job.says('not ready yet')
    expect(await job.stop()).toBe(143)
  }
  expect((await trialOf(client)).lost).toBe(0)
})

test('without rolling, the program keeps running, and its later exit rejects nothing', async () => {
  const { run, instances } = await openService()
  const job = run(
    '--report live/',
    'kill -0 $(cat "$DIR/pid") && no-such-probe',
    'echo $$ > "$DIR/pid"',
  )
  await job.says('correct the command line')
  expect((await instances('--json')).out).toContain('"behind"')
  const killer = run('--on-change none', 'true', 'kill -9 $(cat "$DIR/pid"); exit')
  expect([await killer.ended, await job.ended]).toEqual([0, 137])
  expect(job.log).not.toContain('reject')
})

test('a probe script may appear after the start', async () => {
  const { folder, run, instances } = await openService()
  const job = run(rolling, '"$DIR/probe"', '', '30s')
  await job.says('code 127')
  await symlink('/bin/true', `${folder}/probe`)
  expect((await instances()).code).toBe(0)
})

test('a command that is missing only after an earlier step passes is still a mistake', async () => {
  const { run } = await openService()
  const job = run(rolling, 'mkdir "$DIR/first" && exit 1; no-such-probe', '', '2s')
  await job.ended
  expect(job.log).toContain('correct the command line')
})

test('a probe that has passed and then vanishes does not stop the instance', async () => {
  const { client, folder, run, instances } = await openService()
  await symlink('/bin/true', `${folder}/probe`)
  const job = run(rolling, '"$DIR/probe"')
  await instances()
  await rm(`${folder}/probe`)
  await client.put('web/a', '1')
  await expect.poll(async () => (await trialOf(client))?.stage.name).toBe('paused')
  expect(job.log).not.toContain('command line')
})

test('a setting that breaks the probe of a running instance is rejected', async () => {
  const { client, run, instances } = await openService()
  const job = run(rolling, '$CHECK')
  await instances()
  const revision = await client.put('web/check', 'no-such-probe')
  expect((await instances()).out).toContain(`To undo: metastore undo ${revision}`)
  expect(job.log).not.toContain('command line')
})

test.each([rolling, '--report live/'])(
  'a setting that breaks the probe at a start with %s is rejected by its revision',
  async (flags) => {
    const { client, folder, run, instances, prove, churn } = await openService()
    await prove()
    const revision = await client.put('web/check', 'no-such-probe')
    await churn()
    const job = run(`${flags} --cache-file ${folder}/cache`, '$CHECK')
    expect((await instances()).out).toContain(`To undo: metastore undo ${revision}\n`)
    expect(job.log).toMatch(new RegExp(`revision ${revision}( has failed)?: --ready`))
    expect(job.log).not.toContain('command line')
  },
)

test('every message names a deletion by its own revision', async () => {
  const { client, run, instances, prove, churn } = await openService()
  await client.put('web/gone', '1')
  await client.put('web/a', '1')
  await client.delete('web/gone')
  const good = (await client.range('web/')).revision
  await churn()
  await prove()
  await client.delete('web/a')
  const bad = (await client.range('web/')).revision
  await churn()
  const job = run(rolling, 'true', '[ -n "$A" ] || exit 3')
  expect((await instances()).out).toContain(`To undo: metastore undo ${bad}\n`)
  expect(job.log).toContain(`revision ${bad} has failed: `)
  expect(job.log).toContain(`returning to the stable values, of revision ${good}\n`)
  await job.stop()
  await run(rolling, 'true').says(`starting with the stable values, of revision ${good}\n`)
})

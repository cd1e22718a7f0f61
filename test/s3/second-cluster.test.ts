// Other clusters, with other keys, are made from production's encrypted backup. All run as real processes.

import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { generateBackupKey } from '../../src/archive/target/index.js'
import { prefix } from '../cluster/bystanders/bystanders.js'
import { names, patience } from '../cluster/bystanders/operator.js'
import { Incident, runRecover, incidentTimeoutMs as timeout } from '../cluster/recover/incident.js'
import { createCluster } from '../support/init-cluster.js'
import { entryPoint } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { download } from './download.js'
import { newS3Url } from './s3-url.js'

/** A cluster of one member from `init`, with its own key and backup URL if `url` is given. */
async function secondCluster(name: string, url?: string) {
  const folders = await createCluster([name], url === undefined ? undefined : { url })
  const start = async () => {
    const member = await StartedProcess.start({
      command: process.execPath,
      args: [entryPoint, '--config-file', folders.path(`${name}/metastore.yaml`)],
      env: { NODE_EXTRA_CA_CERTS: '' },
      readyText: '',
    })
    onTestFinished(() => member.kill().then(() => {}))
    onTestFailed(() => console.error(`the log of ${name}:\n${member.output}`))
    await shows(`get ${prefix} --prefix`, 'kept')
    return member
  }
  const shows = (line: string, text: string) =>
    expect.poll(() => folders.as('admin', line), { ...patience, interval: 500 }).toContain(text)
  return {
    folders,
    start,
    async recover(...flags: string[]) {
      const { code, output } = await runRecover(folders.path(name), '--yes', ...flags)
      expect([code, output]).toEqual([0, expect.stringContaining('is ready to start')])
    },
    /** @param isSmaller whether it has fewer members than its source, and must remove those that the status names */
    async expectSelfRestoring(isSmaller = false) {
      const member = await start()
      if (isSmaller) {
        // A copy has its source's name until it publishes its own, so it may count as that member.
        const missing = /still missing: ((?:a, )?b, c)\b/
        const status = await folders.as('admin', 'status')
        expect(status).toMatch(missing)
        for (const each of missing.exec(status)[1].split(', '))
          await shows(`member remove ${each}`, 'Removed')
      }
      await shows(`put own written-by-${name}`, 'OK')
      await shows(`export own --from ${url}`, `written-by-${name}`)
      await member.kill()
      folders.wipe(name)
      const restored = await start()
      await shows('get own', `written-by-${name}`)
      await shows('status --check', 'no problems')
      await restored.kill()
    },
  }
}

test('a rehearsal, a clone and a new cluster leave every cluster able to restore itself', {
  timeout,
}, async () => {
  const url = newS3Url()
  const incident = await Incident.start({ url })
  const { operator } = incident
  const { path } = operator.folders
  writeFileSync(
    path('all.key'),
    (await generateBackupKey()) + readFileSync(path('admin/backup.key')),
  )
  const source = ['--from', url, '--backup-key-file', path('all.key')]

  // Production is stopped, so that any change to its backup is another cluster's.
  await Promise.all(names.map((name) => operator.member(name).stop()))
  const before = await download(url)

  const trial = await secondCluster('t')
  await trial.recover(...source)
  await (await trial.start()).kill()

  const clone = await secondCluster('u', newS3Url())
  cpSync(path('a/data'), clone.folders.path('u/data'), { recursive: true })
  await clone.recover('--from', 'local')
  await clone.expectSelfRestoring(true)

  const rebuilt = await secondCluster('v', newS3Url())
  await rebuilt.recover(...source)
  await rebuilt.expectSelfRestoring()

  expect(await download(url)).toEqual(before)
  await Promise.all(names.map((name) => operator.startMember(name)))
  await (await secondCluster('w')).recover(...source)
  await incident.expectRecovered()
})

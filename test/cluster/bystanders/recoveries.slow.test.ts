import { cpSync, renameSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { Incident, incidentTimeoutMs as timeout } from '../recover/incident.js'
import { prefix } from './bystanders.js'
import { names, patience } from './operator.js'
import { connectClient, ended, startWatchers } from './watchers.js'

/** No lease expires during the test. */
const long = { ttlSeconds: 600 }

test('only programs that saw a lost write notice a recovery', { timeout }, async () => {
  const incident = await Incident.start({})
  const { operator } = incident
  const { access, folders } = operator
  const on = (name: string) => ({
    ...access,
    urls: [`https://${folders.host(name)}:${folders.port}`],
  })
  const client = connectClient(access).namespace(prefix)
  const survivor = connectClient(on('a'))
  const keysOf = async (name: string) => (await client.list(`${name}/`)).map(({ key }) => key)

  // etcd3 counts the revision at which it reconnects as seen, so these must not fail over.
  const written = ['start']
  const expectKept = await startWatchers(
    on('a'),
    `${prefix}kept`,
    await client.put('kept', 'start'),
  )
  const steady = await client.lock('steady', long)
  const registration = await client.register('service', 'start', long)

  /** Fails unless the lock is still held. */
  async function writeAndWatch(value: string) {
    await client.put('kept', value, { ifHeld: steady })
    written.push(value)
    await expectKept(written, `watchers that saw no lost write, at "${value}"`)
  }

  /** The watchers have seen the very last write of the backup. */
  async function loseNothing(kind: string, recover: () => Promise<unknown>) {
    await writeAndWatch(`before ${kind}`)
    await incident.archived(`before ${kind}`)
    await recover()
    await writeAndWatch(`after ${kind}`)
  }

  /**
   * Every write after `cut` is lost in `recover`.
   * @param witness The member through which the lost write is watched.
   */
  async function loseWrites(
    kind: string,
    witness: string,
    cut: () => Promise<unknown>,
    recover: () => Promise<unknown>,
  ) {
    const key = `${prefix}${kind}`
    const released = await client.lock(`released-${kind}`, long)
    const expectLost = await startWatchers(on(witness), key, await client.put(kind, 'kept'))
    await expectLost(['kept'], `before ${kind}`)
    // A linearizable read shows that the member which survives has every write so far.
    await survivor.get(key)
    await cut()

    await client.put(kind, 'lost')
    await released.release()
    const taken = await client.lock(`${kind}-taken`, long)
    await registration.update(kind)
    await expectLost(['kept', 'lost'], `before ${kind}`)
    await recover()

    expect(await client.get(kind)).toBe('kept')
    await writeAndWatch(`after ${kind}`)
    await expectLost(['kept', 'lost', ended], `watchers that saw a lost write, after ${kind}`)
    await expect.poll(() => taken.lost.aborted, patience).toBe(true)
    await expect.poll(() => keysOf(`released-${kind}`), patience).toEqual([])
    await expect.poll(() => client.get('service'), patience).toBe(kind)
  }

  async function recover(name: string, ...flags: string[]) {
    await incident.prepare(name, ...flags)
    await operator.startMember(name)
  }

  await loseNothing('an unattended restore', async () => {
    await incident.lose(...names)
    await Promise.all(names.map((name) => operator.startMember(name)))
  })

  await loseWrites(
    'survivor',
    'b',
    () => operator.member('a').stop(),
    async () => {
      await incident.lose('b', 'c')
      await recover('a', '--from=local')
      await recover('b')
    },
  )

  await loseNothing('a complete backup', async () => {
    await incident.lose('a', 'b')
    await recover('a')
  })

  // A backup that goes back to a copy has lagged behind.
  const copy = folders.path('backup-copy')
  await loseWrites(
    'lagging-backup',
    'a',
    async () => {
      await incident.archived(`${prefix}lagging-backup`)
      const { pid } = operator.member('a')
      process.kill(pid, 'SIGSTOP')
      cpSync(folders.backupUrl, copy, { recursive: true })
      process.kill(pid, 'SIGCONT')
    },
    async () => {
      await incident.lose('a')
      rmSync(folders.backupUrl, { recursive: true })
      renameSync(copy, folders.backupUrl)
      await recover('a')
    },
  )
})

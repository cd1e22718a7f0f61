import { Etcd3 } from 'etcd3'
import { describe, expect, test } from 'vitest'
import { engineNames, startMember } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'

describe.each(engineNames)('a member with engine %s', (engine) => {
  test.each(['SIGTERM', 'SIGINT'] as const)('%s stops a member within 1.5 s', async (signal) => {
    await using folder = await temporaryFolder('command')
    await using member = await startMember({ engine, dataDirectory: folder.path })
    const client = new Etcd3({ hosts: member.endpoint })
    const watcher = await client.watch().prefix('').create()
    watcher.on('error', () => {})
    const startedMs = performance.now()
    await member.process.stop(signal)
    expect(performance.now() - startedMs).toBeLessThan(1500)
    await watcher.cancel().catch(() => {})
    client.close()
  })
})

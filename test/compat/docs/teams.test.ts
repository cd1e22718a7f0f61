// "Onboard a team", on a cluster from `init`, with each of its two ways to connect.

import { appendFile, copyFile } from 'node:fs/promises'
import { delimiter } from 'node:path'
import { expect, test } from 'vitest'
import { block } from '../../guest/manual.js'
import { createCluster } from '../../support/init-cluster.js'
import { StartedProcess } from '../../support/started-process.js'
import { linkPackage } from './manual.js'

const guide = (pattern: RegExp) => block('operations/teams', pattern)

test.each(['no', 'a shared'])('an owner runs her team with %s certificate', async (way) => {
  const cluster = await createCluster(['a'])
  await linkPackage(cluster.path(''))
  const env = { PATH: [cluster.path('node_modules/.bin'), process.env.PATH].join(delimiter) }
  const shell = (...lines: string[]) =>
    StartedProcess.run({
      command: 'sh',
      args: ['-ec', lines.join('\n')],
      group: true,
      cwd: cluster.path(''),
      env,
    })
  const succeeds = async (...lines: string[]) => {
    const { code, output } = await shell(...lines)
    expect(code, output).toBe(0)
    return output
  }
  const endpoint = `https://${cluster.host('a')}:${cluster.port}`
  const connect = (await guide(/ETCDCTL_USER=/)).replace(/https:.*/, endpoint).split('\n')
  if (way === 'no') {
    await appendFile(cluster.path('a/metastore.yaml'), await guide(/login-without-client-cert/))
    await copyFile(cluster.path('admin/ca.crt'), cluster.path('ca.crt'))
  } else {
    await succeeds(await guide(/cert client guest/))
    connect.splice(0, 2, '. guest/env')
  }
  await cluster.start('a')

  await succeeds('. admin/env', await guide(/user add ann/))
  const output = await succeeds(...connect, await guide(/checkout\/web/), await guide(/schema set/))
  expect(output).toMatch(/^ann +own "checkout\/"/m)
  const asWeb = 'ETCDCTL_USER=checkout/web ETCDCTL_PASSWORD_FILE=web.password metastore user list'
  expect(await succeeds(...connect, asWeb)).toMatch(
    /ACCESS\ncheckout\/web +read "checkout\/prod\/"\n$/,
  )
  if (way !== 'no')
    expect(await cluster.as('guest', 'get checkout/')).toContain('permission denied')

  expect(await succeeds('. admin/env', await guide(/user remove ann/))).toContain('checkout/ci')
  expect((await shell(...connect, 'metastore get checkout/')).output).toContain('permission denied')
})

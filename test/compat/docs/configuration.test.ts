// A deploy with the commands of "Manage service configuration", each as the user that the manual creates.

import { mkdir, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { block } from '../../guest/manual.js'
import { createCluster, sourced } from '../../support/init-cluster.js'
import { StartedProcess } from '../../support/started-process.js'
import { linkPackage } from './manual.js'

const guide = (pattern: RegExp) => block(['guides/configuration', 'guides/rollouts'], pattern)

/** @param folder the environment's folder under each prefix, if it has one */
async function openShop(folder: string) {
  const cluster = await createCluster(['a'])
  await linkPackage(cluster.path(''))
  await cluster.start('a')
  const PATH = [cluster.path('node_modules/.bin'), process.env.PATH].join(delimiter)
  const optionsOf = (user: string, script: string, cwd = cluster.path('')) => ({
    command: 'sh',
    args: ['-ec', script],
    group: true,
    cwd,
    env: { ...sourced('sh', cluster.path(`${user}/env`)), PATH },
  })
  const as = (user: string, script: string) => StartedProcess.run(optionsOf(user, script))
  const command = async (pattern: RegExp) =>
    (await guide(pattern)).replace(/shop\/(settings|instances)\//g, `$&${folder}`)
  const save = async (name: string, cwd = cluster.path(''), edit = (text: string) => text) =>
    writeFile(join(cwd, name), edit(await guide(new RegExp(`# ${name}\n`))))
  await save('shop.schema.yaml')
  return {
    as,
    command,
    deployer: async (pattern: RegExp) => as('shop-deploy', await command(pattern)),
    commit: (edit?: (text: string) => string) => save('shop.yaml', undefined, edit),
    async startInstance(port: number) {
      const cwd = cluster.path(`${port}`)
      // This moves the default, so that the commands must work without a PORT variable.
      const onPort = (text: string) => text.replaceAll('8080', `${port}`)
      await mkdir(cwd)
      await save('shop.schema.yaml', cwd)
      await save('shop.py', cwd, onPort)
      const run = onPort(await command(/metastore run .* shop\.py/))
      const script = `exec ${run.replace('--min-ready 10s', '--min-ready 2s')}`
      const options = { ...optionsOf('shop', script, cwd), readyText: 'db.internal 5432' }
      const instance = await StartedProcess.start(options)
      onTestFinished(async () => void (await instance.kill()))
    },
  }
}

async function succeeds(running: Promise<{ code: number | null; output: string }>) {
  const { code, output } = await running
  expect(code, output).toBe(0)
  return output
}

async function deploy(folder: string, ports: readonly number[]) {
  const { as, command, deployer, commit, startInstance } = await openShop(folder)
  const users = [
    await block('operations/production', /user add shop /),
    await guide(/user add shop-deploy --cert-only/),
    'metastore cert client shop-deploy',
  ]
  await succeeds(as('admin', users.join('\n')))
  const [merge, wait, retry] = [/import .* --reason/, /import .* --wait/, /instances .* --retry/]
  await commit()
  await succeeds(deployer(merge))
  await succeeds(as('admin', await command(/metastore schema set /)))
  await Promise.all(ports.map(startInstance))
  expect(await succeeds(deployer(wait))).toContain('stable at revision')

  // The schema allows this, but the program exits.
  await commit((text) => text.replace(/^regions.*/m, ''))
  expect(await deployer(wait)).toMatchObject({
    code: 1,
    output: expect.stringContaining('--retry'),
  })
  if (folder !== '') {
    expect((await deployer(retry)).output).toContain('"shop/instances/production/.rollout/"')
    await succeeds(as('admin', await guide(/user add shop-deploy --write/)))
  }
  expect(await succeeds(deployer(retry))).toContain('Began the trial')
}

test('the deploy user can wait and retry, with and without a folder per environment', async () => {
  const ports = await freePorts(6)
  await Promise.all([deploy('', ports.slice(0, 3)), deploy('production/', ports.slice(3))])
}, 120_000)

import { delimiter } from 'node:path'
import { expect } from 'vitest'
import { block } from '../../guest/manual.js'
import { createCluster } from '../../support/init-cluster.js'
import { StartedProcess } from '../../support/started-process.js'
import { linkPackage } from './manual.js'

const names = ['a', 'b', 'c']

/** Starts three members from `init`, and creates a user as "Use an etcd client" does. */
export async function clusterWithUser(user: string) {
  const cluster = await createCluster(names)
  const folder = cluster.path('')
  await linkPackage(folder)
  await Promise.all(names.map((name) => cluster.start(name)))

  /** The page's only matching block, with this cluster's addresses and folder. */
  async function example(pattern: RegExp): Promise<string> {
    return (await block('guides/etcd-clients', pattern))
      .replace(/10\.0\.0\.(\d):2379/g, (_, n) => `${cluster.host(names[n - 1])}:${cluster.port}`)
      .replaceAll('/etc/metastore', folder)
  }

  /** Runs commands that must succeed, and returns their output. */
  async function shell(script: string): Promise<string> {
    const { code, output } = await StartedProcess.run({
      command: 'sh',
      args: ['-ec', script],
      group: true,
      cwd: folder,
      env: { PATH: [cluster.path('node_modules/.bin'), process.env.PATH].join(delimiter) },
    })
    expect(code, output).toBe(0)
    return output
  }

  await shell(await example(new RegExp(`user add ${user} `)))
  expect(await cluster.as(user, 'get other/key')).toContain('permission denied')
  return { ...cluster, folder, example, shell }
}

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { findMemberProcesses } from '../../../../src/cli/commands/cluster/member-processes.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

test('finds servers, including sandboxed ones, but not those of other containers', async () => {
  const folder = await temporaryFolder('proc')
  onTestFinished(() => folder.remove())
  const [script, link, proc] = ['main.js', 'etcd', 'proc'].map((name) => join(folder.path, name))
  writeFileSync(script, '')
  symlinkSync(script, link)
  const add = (pid: string, words: string[], mounts = 'mnt:[1]') => {
    mkdirSync(join(proc, pid, 'ns'), { recursive: true })
    writeFileSync(join(proc, pid, 'cmdline'), words.map((word) => `${word}\0`).join(''))
    writeFileSync(join(proc, pid, 'environ'), 'ETCD_INITIAL_CLUSTER=a=http://a:1\0')
    symlinkSync(folder.path, join(proc, pid, 'cwd'))
    symlinkSync(mounts, join(proc, pid, 'ns/mnt'))
  }
  add('self', ['node', script, 'healthcheck'])
  add('1', ['/sbin/tini', '--', link, '--name', 'a b'])
  add('2', ['/usr/bin/node', '--no-warnings', 'etcd', '--name', 'a b', '--cors', ''])
  add('3', ['node', script, 'watch', 'key'])
  add('4', ['node', 'other.js'])
  add('5', ['node', script], 'mnt:[2]')
  symlinkSync(folder.path, join(proc, '5/root'))
  mkdirSync(join(proc, '6'))
  add('7', ['node', script, 'serve'], 'mnt:[3]')
  symlinkSync('/', join(proc, '7/root'))

  expect(findMemberProcesses(link, proc)).toEqual([
    {
      pid: '2',
      words: ['--name', 'a b', '--cors', ''],
      environment: { ETCD_INITIAL_CLUSTER: 'a=http://a:1' },
      workingDirectory: folder.path,
    },
    expect.objectContaining({ pid: '7' }),
  ])
})

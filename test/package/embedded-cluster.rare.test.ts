import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, inject, onTestFinished, test } from 'vitest'
import { createCluster } from '../support/init-cluster.js'
import { StartedProcess } from '../support/started-process.js'
import { waitFor } from '../support/wait-for.js'
import { emptyProject } from './project.js'
import { projectRoot, userEnvironment } from './user.js'

const timeoutMs = 90_000

/** Returns the guide's production example, on the test's addresses and with a local backup. */
function guideExample({
  host,
  port,
  backupUrl,
}: Awaited<ReturnType<typeof createCluster>>): string {
  const guide = readFileSync(join(projectRoot, 'docs/guides/embedding.md'), 'utf8')
  const code = (/## A production cluster.*?```js\n(.*?)```/s.exec(guide)?.[1] ?? '')
    .replace(/(\w): 'https:[^']+'/g, (_, name) => `${name}: 'https://${host(name)}:${port + 1}'`)
    .replace('port: 2379', `port: ${port}`)
    .replace(/'s3:[^']+'/, JSON.stringify(backupUrl))
    .replace('settings: {', "settings: { 'auto-replace-after': '2s',")
  expect(code).not.toMatch(/s3:|\/\/10\./)
  return code
}

test('three programs form a secure cluster that grows a topic and survives a lost directory', async () => {
  const project = await emptyProject()
  onTestFinished(() => project.remove())
  await project.run('npm', 'install', '--prefer-offline', inject('tarball'))
  const cluster = await createCluster(['a', 'b', 'c'], {})
  mkdirSync(cluster.backupUrl, { recursive: true })
  project.add('cluster')
  writeFileSync(join(project.path, 'member.mjs'), guideExample(cluster))
  const programs = new Set<StartedProcess>()
  const start = async (name: string) => {
    const program = await StartedProcess.start({
      command: 'node',
      args: ['program.mjs', name, cluster.path(name)],
      cwd: project.path,
      env: userEnvironment(),
      stdin: 'pipe',
      readyText: 'serving as',
      readyTimeoutMs: timeoutMs,
    })
    onTestFinished(async () => void (await program.kill()))
    programs.add(program)
    return program
  }
  const kill = (program: StartedProcess) => programs.delete(program) && program.kill()
  const until = (description: string, condition: () => boolean | Promise<boolean>) => {
    const check = () => {
      for (const { running, output } of programs) expect(running, output).toBe(true)
      return condition()
    }
    return waitFor(description, check, timeoutMs)
  }
  const run = (program: StartedProcess, command: string, awaited = command) => {
    program.write(`${command}\n`)
    return until(awaited, () => program.output.includes(`done: ${awaited}`))
  }
  const ids = (file: string) =>
    readFileSync(join(project.path, file), { encoding: 'utf8', flag: 'a+' })
      .split('\n')
      .slice(0, -1)
  const moreWrites = (count = ids('sent').length + 30) =>
    until('more writes', () => ids('sent').length >= count)

  const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])
  await run(a, 'create')
  a.write('produce\n')
  await moreWrites()
  await run(b, 'alter')
  await run(b, 'awaitCopies')
  await run(c, 'abandonBatch')
  expect(ids('processed')).toHaveLength(40)

  await kill(c)
  cluster.wipe('c')
  await moreWrites()
  const rejoined = await start('c')
  const idOf = ({ output }: StartedProcess) => /serving as (\d+)/.exec(output)?.[1]
  expect(idOf(rejoined)).not.toBe(idOf(c))
  rejoined.write('consume\n')
  await run(rejoined, 'awaitCopies')
  // From here on, every write needs the rebuilt replicas.
  await kill(b)
  await moreWrites()
  await run(a, 'finish', 'produce')
  await until('every record is processed', () => {
    const processed = new Set(ids('processed'))
    return ids('sent').every((id) => processed.has(id))
  })
  // It resumed at its commit, not at the start.
  const processed = ids('processed')
  expect(processed.lastIndexOf(processed[0] ?? '')).toBe(0)

  for (const [ca, port] of [
    ['ca', cluster.port],
    ['peer-ca', cluster.port + 1],
  ]) {
    const args = [
      '-sS',
      '--noproxy',
      '*',
      '--tls-max',
      '1.2',
      '--cacert',
      cluster.path(`a/${ca}.crt`),
    ]
    await expect(
      project.run('curl', ...args, `https://${cluster.host('a')}:${port}/version`),
    ).rejects.toThrow(/curl: \((16|35|52|55|56)\)/)
  }
  await cluster.as('admin', 'put shop/key secret')
  const exportLine = `export shop/ --from ${cluster.backupUrl}`
  await until('the key is backed up', async () =>
    (await cluster.as('admin', exportLine)).includes('secret'),
  )
  const snapshots = readdirSync(cluster.backupUrl, { recursive: true, encoding: 'utf8' }).filter(
    (name) => name.endsWith('.db'),
  )
  const headers = snapshots.map((name) =>
    readFileSync(join(cluster.backupUrl, name)).toString('latin1', 0, 18),
  )
  expect(new Set(headers)).toEqual(new Set(['age-encryption.org']))
})

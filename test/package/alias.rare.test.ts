import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import { emptyProject } from './project.js'
import { projectRoot } from './user.js'

test('programs written for the name `metastore` work with an npm alias', async () => {
  await using project = await emptyProject()
  const alias = `metastore@file:${inject('tarball')}`
  await project.run('npm', 'install', '--prefer-offline', '--no-audit', alias, '@types/node@20')
  project.add('earlier')
  const tsc = join(projectRoot, 'node_modules', 'typescript', 'bin', 'tsc')
  const flags = ['--strict', '--module', 'nodenext', '--target', 'es2022', '--types', 'node']
  expect(await project.run('node', tsc, ...flags, 'program.mts')).toBe('')
  expect(await project.run('node', 'program.mjs')).toBe('ok\n')
  expect(await project.run('node', 'required.cjs')).toBe('2\n')
  expect(await project.run('npx', '--offline', 'metastore', '--version')).toContain('etcd Version')
})

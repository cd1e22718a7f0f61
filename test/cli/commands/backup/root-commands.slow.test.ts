// Without root, the member is the current user, and these tests show that no owner changes.

import * as fs from 'node:fs'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { inheritOwner, openInheritingOwner } from '../../../../src/base/disk/inherit-owner.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { type TemporaryFolder, temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'

const self = process.geteuid?.() ?? 0
const member = self === 0 && process.platform === 'linux' ? 61234 : self

let folder: TemporaryFolder
beforeEach(async () => {
  folder = await temporaryFolder('owner')
  fs.mkdirSync(at('m'))
  give('m')
})
afterEach(() => folder.remove())

const at = (name: string) => join(folder.path, name)
const ownerOf = (name: string) => fs.lstatSync(at(name), { throwIfNoEntry: false })?.uid
const below = (name: string) =>
  fs.readdirSync(at(name), { recursive: true, encoding: 'utf8' }).map((each) => join(name, each))
const foreignIn = (name: string) => below(name).filter((each) => ownerOf(each) !== member)

function give(...names: string[]): void {
  for (const name of names) fs.chownSync(at(name), member, -1)
}

async function succeed(line: string): Promise<void> {
  const { code, err } = await runLine(line, {})
  expect(code, err).toBe(0)
}

test('a restore and a snapshot in a member’s folder are the member’s', async () => {
  await using server = await createMetastore()
  const save = (name: string) =>
    succeed(`snapshot save ${at(name)} --endpoints ${server.endpoints}`)
  // Not a member's folder yet.
  await save('m/private.db')
  await succeed(`snapshot restore ${at('m/private.db')} --data-dir ${at('m/data')}`)
  await save('m/saved.db')
  expect(foreignIn('m/data')).toEqual([])
  expect(['m/private.db', 'm/data', 'm/saved.db'].map(ownerOf)).toEqual([self, member, member])
})

test('renewal and rotation keep the member’s keys and the CA keys apart', async () => {
  const run = (line: string) => succeed(`${line} --dir ${at('m')}`)
  await run('init a=127.0.0.1')
  give('m/a', ...below('m/a'))
  await run('cert renew')
  fs.rmSync(at('m/a/peer.key'))
  for (const step of ['start', 'keys', 'finish']) {
    await run(`cert rotate ${step}`)
    expect(foreignIn('m/a')).toEqual([])
    expect(new Set(['m/admin', ...below('m/admin')].map(ownerOf))).toEqual(new Set([self]))
  }
})

test('LevelDB’s files change owner while it is open', async () => {
  const database = await openInheritingOwner(at('m/db'), () => new ClassicLevel(at('m/db')))
  await database.put('a', 'b')
  await database.compactRange('a', 'z')
  await waitFor('the new owner', () => foreignIn('m').length === 0)
  await database.close()
})

test('LevelDB’s files change owner if it fails to open', async () => {
  const create = () => new ClassicLevel(at('m/db'), { createIfMissing: false })
  await expect(openInheritingOwner(at('m/db'), create)).rejects.toThrow('failed to open')
  expect(below('m/db')).toContain(join('m/db/LOG'))
  expect(foreignIn('m')).toEqual([])
})

test('new parents change owner too', async () => {
  fs.mkdirSync(at('m/a/b/c'), { recursive: true })
  await inheritOwner(at('m/a/b/c'))
  expect(foreignIn('m')).toEqual([])
})

test('links, older files and shared directories give nothing away', async () => {
  for (const name of ['admin', 'shared', 'm/old']) fs.mkdirSync(at(name))
  give('shared')
  fs.chmodSync(at('shared'), 0o1777)
  const kept = ['admin/a', 'admin/b', 'admin/c', 'shared/d', 'm/e', 'm/old/f']
  for (const name of kept) fs.writeFileSync(at(name), 'key')
  for (const name of ['m/e', 'm/old']) fs.utimesSync(at(name), 1, 1)
  fs.symlinkSync(at('admin/a'), at('m/soft'))
  fs.linkSync(at('admin/b'), at('m/hard'))
  fs.symlinkSync(at('admin'), at('m/folder'))
  for (const name of ['m/soft', 'm/hard', 'm/folder/c', 'shared/d', 'm/e', 'm/old']) {
    await inheritOwner(at(name))
  }
  expect([...kept, 'admin', 'm/old'].filter((name) => ownerOf(name) !== self)).toEqual([])
})

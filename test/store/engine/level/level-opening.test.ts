import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { orderedNumber } from '../../../../src/base/encoding/bytes.js'
import { LevelEngine, type LevelEngineOptions } from '../../../../src/store/engine/index.js'
import { createLevelDatabase } from '../../../../src/store/engine/level/level-database.js'
import { readAll, rows, TemporaryFolders } from '../../../support/level-engine.js'

const folders = new TemporaryFolders()
afterEach(() => folders.removeAll())

const tuning = {
  maxOpenFiles: 100,
  cacheSizeBytes: 1 << 20,
  writeBufferSizeBytes: 1 << 20,
  compression: false,
}

/** Modifies an engine's LevelDB database directly. */
async function tamper(
  folder: string,
  change: (database: ReturnType<typeof createLevelDatabase>) => Promise<unknown>,
): Promise<void> {
  const database = createLevelDatabase(folder, tuning)
  await database.open()
  await change(database)
  await database.close()
}

async function filled(batches: number): Promise<string> {
  const folder = await folders.make()
  const engine = await LevelEngine.open({ folder })
  for (let position = 1; position <= batches; position++) {
    engine.commit(rows({ [`row${position}`]: `${position}` }), position)
    await engine.flush()
  }
  await engine.close()
  return folder
}

describe('an engine fails to open in a directory', () => {
  test('that another engine has open', async () => {
    const folder = await folders.make()
    const first = await LevelEngine.open({ folder })
    await expect(LevelEngine.open({ folder })).rejects.toMatchObject({
      code: 'data-directory-unusable',
      message: `data directory "${folder}" is in use by another process`,
    })
    await first.close()
    await (await LevelEngine.open({ folder })).close()
  })

  test('whose parent is a file', async () => {
    const file = join(await folders.make(), 'file')
    await writeFile(file, '')
    await expect(LevelEngine.open({ folder: join(file, 'data') })).rejects.toMatchObject({
      code: 'data-directory-unusable',
    })
  })

  test('without write permission', async () => {
    const folder = await folders.make()
    const message = `IO error: ${folder}/LOCK: Permission denied`
    const cause = Object.assign(new Error(message), { code: 'LEVEL_IO_ERROR' })
    const open = () => Promise.reject(new Error('Database failed to open', { cause }))
    const createDatabase: LevelEngineOptions['createDatabase'] = (path, options) =>
      Object.assign(createLevelDatabase(path, options), { open })
    await expect(LevelEngine.open({ folder, createDatabase })).rejects.toMatchObject({
      code: 'data-directory-unusable',
      message: `data directory "${folder}" is not accessible: ${message}`,
    })
  })

  test('with unrelated files, and leaves them unchanged', async () => {
    const folder = await folders.make()
    await writeFile(join(folder, 'letter.txt'), 'dear reader')
    await expect(LevelEngine.open({ folder })).rejects.toMatchObject({
      code: 'data-directory-unusable',
      message: expect.stringContaining(
        'is not a LevelDB database: it contains other files, such as "letter.txt"',
      ),
    })
    expect(await readdir(folder)).toEqual(['letter.txt'])
  })

  test('with a foreign LevelDB database', async () => {
    const folder = await folders.make()
    await tamper(folder, (database) => database.put('key', Buffer.from('value')))
    await expect(LevelEngine.open({ folder })).rejects.toMatchObject({
      code: 'data-directory-unusable',
      message: expect.stringContaining('a LevelDB database that was not created by metastore'),
    })
  })
})

describe('an engine detects the loss of', () => {
  test('the CURRENT file', async () => {
    const folder = await filled(3)
    await rm(join(folder, 'CURRENT'))
    await expect(LevelEngine.open({ folder })).rejects.toMatchObject({
      code: 'data-corrupt',
      message: expect.stringContaining('its CURRENT file is missing'),
    })
  })

  test('any of its sequence rows', async () => {
    const folder = await filled(100)
    const names: string[] = []
    await tamper(folder, async (database) => {
      names.push(...(await database.keys({ gte: '\u0100' }).all()))
    })
    expect(names).toHaveLength(66)
    for (const name of [names[0], names[1], names[2], names[40], names[65]]) {
      const copy = await folders.copyOf(folder)
      await tamper(copy, (database) => database.del(name ?? ''))
      await expect(LevelEngine.open({ folder: copy })).rejects.toMatchObject({
        code: 'data-corrupt',
        message: expect.stringContaining(copy),
      })
    }
  })

  test('a recent batch, from the stale sequence row that it leaves', async () => {
    const sequenceRow = (sequence: number) => `\u0100sequence/${orderedNumber(sequence)}`
    const early = await filled(20)
    let stale: Buffer | undefined
    await tamper(early, async (database) => {
      stale = await database.get(sequenceRow(84))
    })
    const folder = await filled(100)
    await tamper(folder, async (database) => {
      await database.del(sequenceRow(148))
      await database.put(sequenceRow(84), stale ?? Buffer.alloc(0))
    })
    await expect(LevelEngine.open({ folder })).rejects.toMatchObject({
      code: 'data-corrupt',
      message: expect.stringContaining('batch 148 of 164 is missing'),
    })
  })

  test('a table', async () => {
    const folder = await filled(3)
    await (await LevelEngine.open({ folder })).close()
    const table = (await readdir(folder)).find((name) => name.endsWith('.ldb'))
    await rm(join(folder, table ?? 'no table'))
    await expect(LevelEngine.open({ folder })).rejects.toMatchObject({ code: 'data-corrupt' })
  })

  test('a row whose key was changed in a table', async () => {
    const folder = await filled(3)
    await (await LevelEngine.open({ folder })).close()
    const [name] = (await readdir(folder)).filter((file) => file.endsWith('.ldb'))
    const path = join(folder, name ?? 'no table')
    const table = await readFile(path)
    table.write('q', table.indexOf('row1'))
    await writeFile(path, table)
    await expect(LevelEngine.open({ folder })).rejects.toMatchObject({
      code: 'data-corrupt',
      message: expect.stringMatching(`table ${name}: checksum mismatch in the block at offset 0`),
    })
  })

  test('nothing after a crash before the first batch', async () => {
    const folder = await folders.make()
    await tamper(folder, async () => {})
    const engine = await LevelEngine.open({ folder })
    expect(await readAll(engine)).toEqual(new Map())
    await engine.close()
  })
})

describe('after a power loss while LevelDB creates its files', () => {
  const created = { CURRENT: 'MANIFEST-000001\n', 'MANIFEST-000001': '' }

  async function folderWith(files: Record<string, string>): Promise<string> {
    const folder = await folders.make()
    for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text)
    return folder
  }

  test.each([
    created,
    { ...created, '000003.log': '', 'MANIFEST-000002': '', '000002.dbtmp': '' },
    { 'MANIFEST-000001': '', '000003.log': '' },
  ])('an engine starts over on %j', async (files) => {
    const engine = await LevelEngine.open({ folder: await folderWith(files) })
    expect(await readAll(engine)).toEqual(new Map())
    await engine.close()
  })

  test.each([
    { ...created, '000003.log': 'a record' },
    { ...created, '000005.ldb': 'a table' },
    { CURRENT: 'MANIFEST-000002\n', 'MANIFEST-000002': '', '000003.log': '' },
  ])('%j is still reported as damaged, and kept', async (files) => {
    const folder = await folderWith(files)
    await expect(LevelEngine.open({ folder })).rejects.toMatchObject({ code: 'data-corrupt' })
    expect(await readdir(folder)).toEqual(expect.arrayContaining(Object.keys(files)))
  })
})

describe('a damaged row', () => {
  test('is rejected by get, view and scan if its value changed', async () => {
    const folder = await filled(3)
    await tamper(folder, async (database) => {
      const stored = Buffer.from((await database.get('row2')) ?? '')
      stored[0] = 0x7a
      await database.put('row2', stored)
    })
    await expectDamage(folder, 'row2')
  })

  test("is rejected if it has another row's value", async () => {
    const folder = await filled(3)
    await tamper(folder, async (database) => {
      await database.put('row2', Buffer.from((await database.get('row1')) ?? ''))
    })
    await expectDamage(folder, 'row2')
  })

  async function expectDamage(folder: string, key: string): Promise<void> {
    const named = { code: 'data-corrupt', message: expect.stringContaining('726f7732') }
    const engine = await LevelEngine.open({ folder })
    expect(() => engine.get(key)).toThrow('data is damaged')
    const view = engine.view()
    expect(() => view.get(key)).toThrow('data is damaged')
    const scan = view.scan({ gte: 'row2', lt: undefined })
    await expect((async () => await scan.next(10))()).rejects.toMatchObject(named)
    await expect((async () => await scan.next(10))()).rejects.toMatchObject(named)
    expect(engine.get('row1')?.toString()).toBe('1')
    await engine.close()
  }
})

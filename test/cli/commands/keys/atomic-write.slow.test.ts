import { describe, expect, onTestFinished, test } from 'vitest'
import { connectStore } from '../../../../src/client/index.js'
import { readPrefix, transferStoreOf } from '../../../../src/client/stored-entries.js'
import { prepareAtomicWrite } from '../../../../src/transfer/index.js'
import { createMetastore } from '../../../support/embedded-server.js'

const additions = (count: number, after = '') =>
  Array.from({ length: count }, (_, at) => ({ key: `new/${at}`, before: undefined, after }))

describe.each([
  { request: 'Keys.Import', fitting: 300, tooMany: 200_000 },
  { request: 'a transaction', fitting: 126, tooMany: 129 },
])('an atomic write with $request', ({ request, fitting, tooMany }) => {
  async function start() {
    const server = await createMetastore({})
    const store = connectStore(server.endpoints, {})
    onTestFinished(async () => {
      store.close()
      await server[Symbol.asyncDispose]()
    })
    const put = (key: string, value: string) =>
      store.put({ key: Buffer.from(key), value: Buffer.from(value) })
    const stored = async () => {
      const all = []
      for await (const { entries } of readPrefix(store, '')) all.push(...entries)
      return all
    }
    await put('changed', 'old')
    await put('deleted', 'old')
    const [changed, deleted] = await stored()
    const changes = [
      { key: 'changed', before: changed, after: 'new' },
      { key: 'deleted', before: deleted, after: undefined },
      ...additions(fitting),
    ]
    const transfer = transferStoreOf(store)
    if (request === 'a transaction') transfer.readAtomicLimits = async () => undefined
    return { transfer, changes, put, stored }
  }

  test('changes nothing after a conflict, and otherwise everything in one revision', async () => {
    const { transfer, changes, put, stored } = await start()
    const write = await prepareAtomicWrite(transfer, changes)
    await put('new/7', 'theirs')
    const before = await stored()
    await expect(write()).rejects.toMatchObject({ key: 'new/7' })
    expect(await stored()).toEqual(before)

    const others = changes.filter(({ key }) => key !== 'new/7')
    const revision = await (await prepareAtomicWrite(transfer, others))()
    const untouched = (await stored()).filter(({ modRevision }) => modRevision !== revision)
    expect(untouched.map(({ key }) => key)).toEqual(['new/7'])
    expect(await stored()).toHaveLength(fitting + 1)
  })

  test('rejects too many changes, and too many bytes', async () => {
    const { transfer } = await start()
    for (const changes of [additions(tooMany), additions(100, 'x'.repeat(1024 ** 2))]) {
      await expect(prepareAtomicWrite(transfer, changes)).rejects.toThrow('too large')
    }
  })
})

import { expect, test } from 'vitest'
import type { Target } from '../../../src/archive/target/index.js'

export async function* chunksOf(...chunks: (string | Buffer | Error)[]) {
  for (const chunk of chunks) {
    if (chunk instanceof Error) throw chunk
    yield Buffer.from(chunk)
  }
}

/** What every target must do. `open` returns an empty one. */
export function testTargetContract(open: () => Promise<Target>): void {
  test('stores, replaces and deletes objects', async () => {
    const target = await open()
    await target.put('a/b', Buffer.from('old'))
    await target.put('a/b', chunksOf('ne', '', 'wer'))
    expect([String(await target.get('a/b')), await target.size('a/b')]).toEqual(['newer', 5])
    await target.delete('a/b')
    await target.delete('a/b')
    await target.delete('never/there')
    expect([await target.size('a/b'), await target.list('a')]).toEqual([undefined, []])
    await expect(target.get('a/b')).rejects.toMatchObject({
      code: 'backup-not-found',
      message: expect.stringContaining(target.locate('a/b')),
    })
  })

  test('reads ranges and empty objects', async () => {
    const target = await open()
    await target.put('digits', Buffer.from('0123456789'))
    await target.put('empty', chunksOf())
    const ranges = [
      { start: 7 },
      { length: 2 },
      { start: 8, length: 9 },
      { start: 10 },
      { start: 99 },
      { start: 3, length: 0 },
    ]
    const read = await Promise.all(ranges.map((range) => target.get('digits', range)))
    expect(read.map(String)).toEqual(['789', '01', '89', '', '', ''])
    expect([String(await target.get('empty')), await target.size('empty')]).toEqual(['', 0])
  })

  test('lists one level, and never deletes a folder with contents', async () => {
    const target = await open()
    expect(await target.list('')).toEqual([])
    for (const name of ['b', 'a/x/1', 'a/y', 'ab/z', 'ü %20+&<'])
      await target.put(name, Buffer.of(1))
    await target.delete('a')
    expect(await target.list('')).toEqual(['a', 'ab', 'b', 'ü %20+&<'])
    expect(await target.list('a')).toEqual(['x', 'y'])
    expect([await target.list('b'), await target.list('none')]).toEqual([[], []])
  })

  test('a failed or canceled put keeps the old object', async () => {
    const target = await open()
    await target.put('a', Buffer.from('old'))
    const reason = new Error('stopped')
    await expect(target.put('a', chunksOf('new', reason))).rejects.toBe(reason)
    const signal = AbortSignal.abort(reason)
    await expect(target.put('a', Buffer.from('new'), { signal })).rejects.toBe(reason)
    await expect(target.get('a', { signal })).rejects.toBe(reason)
    expect([await target.list(''), String(await target.get('a'))]).toEqual([['a'], 'old'])
  })
}

import { describe, expect, test } from 'vitest'
import { TaskQueue } from '../../../src/store/engine/scan-scheduling.js'

describe('a task queue', () => {
  test('runs one task at a time in order, even after a failure', async () => {
    const queue = new TaskQueue()
    const seen: string[] = []
    const step = (name: string) => async () => {
      seen.push(`${name} begins`)
      await Promise.resolve()
      seen.push(`${name} ends`)
      if (name === 'b') throw new Error('b fails')
      return name
    }
    const results = await Promise.allSettled(['a', 'b', 'c'].map((name) => queue.run(step(name))))
    expect(seen).toEqual(['a begins', 'a ends', 'b begins', 'b ends', 'c begins', 'c ends'])
    expect(results.map((result) => result.status)).toEqual(['fulfilled', 'rejected', 'fulfilled'])
    expect(await queue.run(step('d'))).toBe('d')
  })

  test('runs tasks by priority without starving background tasks', async () => {
    const queue = new TaskQueue()
    const seen: string[] = []
    const enter = (name: string, priority: 'start' | 'read' | 'background') =>
      queue.run(async () => void seen.push(name), priority)
    const all = [
      enter('first', 'background'),
      enter('sweep', 'background'),
      enter('hash', 'background'),
    ]
    for (let index = 0; index < 20; index++) all.push(enter(`range ${index}`, 'read'))
    all.push(enter('recovery', 'start'))
    await Promise.all(all)
    expect(seen.slice(0, 3)).toEqual(['first', 'recovery', 'range 0'])
    expect(seen.indexOf('sweep')).toBe(17)
    expect(seen.slice(-2)).toEqual(['range 19', 'hash'])
  })
})

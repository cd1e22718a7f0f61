import type { Job, Result, Task } from './job.js'
import { read } from './requests.js'

/** @throws Error unless the job returned or stored what it should */
export async function verify(job: Job, task: Task, result: unknown): Promise<void> {
  if ('returns' in job) expectSame('returned', result as Result, job.returns(task))
  if ('stores' in job) {
    const lines = (entries) => entries.map((entry) => entry.join('='))
    expectSame('stored', lines(await read(task.admin, task.prefix)), lines(job.stores(task)))
  }
}

function expectSame(verb: string, actual: Result, expected: Result): void {
  const [got, wanted] = [actual, expected].map((texts) => Array.from(texts, textOf).sort())
  if (got.length !== wanted.length) {
    throw new Error(`${verb} ${got.length} items instead of ${wanted.length}`)
  }
  const wrong = got.findIndex((text, index) => text !== wanted[index])
  if (wrong >= 0) throw new Error(`${verb} "${got[wrong]}" instead of "${wanted[wrong]}"`)
}

function textOf(item: string | Uint8Array): string {
  return typeof item === 'string' ? item : Buffer.from(item).toString()
}

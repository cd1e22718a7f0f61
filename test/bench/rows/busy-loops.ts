import { spawn } from 'node:child_process'

/** Each loop also exits with this process, however that exits. */
const loop = `while kill -0 ${process.pid}; do :; done`

/** Runs `work` beside `count` processes that never sleep. */
export async function besideBusyLoops<T>(count: number, work: () => Promise<T>): Promise<T> {
  const loops = Array.from({ length: count }, () => spawn('sh', ['-c', loop], { stdio: 'ignore' }))
  try {
    return await work()
  } finally {
    for (const each of loops) each.kill()
  }
}

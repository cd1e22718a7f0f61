import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import type { BenchSubject } from '../bench-subjects.js'
import type { Command } from './job.js'
import type { Access } from './rpc.js'

/** Returns the subject's own command line: `metastore`, or the `etcdctl` on the PATH. `signal` kills it. */
export function commandOf(
  { program }: BenchSubject,
  endpoint: string,
  signal: AbortSignal,
  access?: Access,
): Command {
  const [file, ...first] = program === undefined ? ['etcdctl'] : [process.execPath, program]
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: '', ETCDCTL_ENDPOINTS: endpoint }
  if (access !== undefined) {
    Object.assign(env, {
      ETCDCTL_ENDPOINTS: `https://${endpoint}`,
      ETCDCTL_CACERT: access.caFile,
      ETCDCTL_USER: `${access.name}:${access.password}`,
    })
  }
  return async (words, { input = '', lines = Number.POSITIVE_INFINITY } = {}) => {
    const child = spawn(file, [...first, ...words], { env, signal })
    // A command can exit without reading its input.
    child.stdin.on('error', () => undefined).end(input)
    let output = ''
    let printed = 0
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk
      printed += chunk.split('\n').length - 1
      if (printed >= lines && !child.killed) child.kill('SIGINT')
    })
    const [errors, [code]] = await Promise.all([text(child.stderr), once(child, 'close')])
    if (code !== 0 && !child.killed) throw new Error(`${words[0]} exited with ${code}: ${errors}`)
    return output.split('\n').filter(Boolean)
  }
}

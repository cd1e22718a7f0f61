import { readFileSync } from 'node:fs'
import { expect, onTestFinished } from 'vitest'
import { type Client, connect } from '../../../src/index.js'
import { StartedProcess } from '../../support/started-process.js'
import type { Access } from './bystander.js'
import { connectEtcd3 } from './etcd3.js'
import { etcdctlFlags } from './etcdctl.js'
import { patience } from './operator.js'

/** The values that a watch has received so far, followed by `ended` once it has been canceled. */
type Log = () => string[]

export const ended = 'ended'

/** Our client, until the test finishes. */
export function connectClient(access: Access): Client {
  const [ca, cert, key] = [access.ca, access.cert, access.key].map((path) => readFileSync(path))
  const client = connect(access.urls, { tls: { ca, cert, key }, timeoutMs: patience.timeout })
  onTestFinished(() => client.close())
  return client
}

/**
 * Watches a key with etcd3, `etcdctl watch` and our client, from a revision at which it was written.
 * Nothing but the library resumes a watch.
 * @returns a function that waits until each has received exactly these values
 */
export async function startWatchers(access: Access, key: string, from: number) {
  const [etcd3, etcdctl, ours] = await Promise.all(
    [watchWithEtcd3, watchWithEtcdctl, watchWithClient].map((start) => start(access, key, from)),
  )
  return (values: readonly string[], message: string) =>
    expect
      .poll(() => ({ etcd3: etcd3(), etcdctl: etcdctl(), ours: ours() }), {
        timeout: patience.timeout,
        message,
      })
      .toEqual({ etcd3: values, etcdctl: values, ours: values })
}

async function watchWithEtcd3(access: Access, key: string, from: number): Promise<Log> {
  const client = connectEtcd3(access)
  const log: string[] = []
  const watcher = client.watch().key(key).startRevision(`${from}`).watcher()
  watcher.on('put', ({ value }) => log.push(value.toString()))
  watcher.on('error', ({ message }) =>
    log.push(/^Watcher canceled/.test(message) ? ended : message),
  )
  onTestFinished(() => {
    // The server does not confirm the cancellation of a watch that it has ended.
    void watcher.cancel().catch(() => {})
    client.close()
  })
  return () => log
}

async function watchWithEtcdctl(access: Access, key: string, from: number): Promise<Log> {
  const watcher = await StartedProcess.start({
    command: 'etcdctl',
    args: [...etcdctlFlags(access), 'watch', key, `--rev=${from}`],
    readyText: 'PUT',
  })
  onTestFinished(() => watcher[Symbol.asyncDispose]())
  return () => {
    const { output, running } = watcher
    const values = [...output.matchAll(/^PUT\n.*\n(.*)\n/gm)].map(([, value]) => value)
    return running ? values : [...values, output.includes('has been compacted') ? ended : output]
  }
}

async function watchWithClient(access: Access, key: string, from: number): Promise<Log> {
  const log: string[] = []
  void (async () => {
    for await (const { value } of connectClient(access).watchKey(key, { from })) log.push(value)
  })().catch(({ code }) => log.push(code === 'compacted' ? ended : code))
  return () => log
}

import { onTestFinished, vi } from 'vitest'
import { RemoteStore } from '../../../../src/client/transport/remote-store.js'
import { encodeRecord } from '../../../../src/settings/fleet/rollout-record.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { openFleet } from './instances-cases.js'

export const prefixes = ['app/', 'secrets/']
export const recordKey = 'live/.rollout/0123456789abcdef/record'
export const failure = { reason: 'it exited', instance: 'a' }

/**
 * Plays a service with settings and a secret, and its coordinator. Instance "b" runs with the `good`
 * state, which is stable if the service rolls.
 */
export async function openService(address: string, { rolls = true } = {}) {
  const fleet = await openFleet(address)
  const { client } = fleet
  const env = { ETCDCTL_ENDPOINTS: address }
  const read = (followed = prefixes) => fleet.read(followed)
  const member = rolls ? { health: 'ready', runs: [] } : undefined
  const report = (host, fields) => fleet.report(host, { prefixes, member, ...fields })
  const deploy = async (settings) => {
    await runLine('import - --prefix app/', env, JSON.stringify(settings))
    return (await read()).revision
  }
  const versionOf = (state) => ({ id: state.revision, state })
  const record = (stable, trial?) =>
    client.put(
      recordKey,
      encodeRecord({ prefixes, stable: versionOf(stable), trial, invited: [], wave: [] }),
    )
  await deploy({ workers: 4, release: 1, old: 1 })
  await client.put('secrets/password', 'old')
  const good = await read()
  await report('b', { running: good })
  if (rolls) await record(good)
  /** Puts the stored settings on trial, and returns their state. */
  const trial = async (stage, stable = good) => {
    const state = await read()
    await record(stable, {
      id: state.revision,
      version: versionOf(state),
      stage,
      lost: 0,
      repeats: 0,
    })
    return state
  }
  return {
    ...fleet,
    good,
    read,
    report,
    deploy,
    record,
    trial,
    halt: (cause = 'failed', stable = good) => trial({ name: 'halted', cause, failure }, stable),
    stored: async () => JSON.parse(await client.get(recordKey)),
    rotate: () => client.put('secrets/password', 'new'),
    values: () => Promise.all(['app/workers', 'secrets/password'].map((key) => client.get(key))),
    /** Reports a failure that names no key. */
    fail: async (host, running, cause) =>
      report(host, { running, rejected: { ...(await read()), reason: 'it exited', cause } }),
    /** Returns a function that runs a command as a user who may not read the secrets. */
    async restrict() {
      await runLine('user add ci --write app/ --read live/ --password-stdin', env, 'a long secret')
      await runLine('auth enable --password-stdin', env, 'root-secret-1')
      return (line) => fleet.run([...line.split(' '), '--user', 'ci:a long secret'])
    },
  }
}

/** For a test that enables authentication. */
export async function openOwnService() {
  const server = await createMetastore()
  onTestFinished(() => server[Symbol.asyncDispose]())
  return openService(server.endpoints[0])
}

/** Lets another client write just before the command's next request of this kind. */
export function beforeNext(name, write, path = /(?:)/) {
  const original = RemoteStore.prototype[name]
  const spy = vi.spyOn(RemoteStore.prototype, name)
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementation(async function (...args) {
    if (path.test(args[0].path)) {
      spy.mockRestore()
      await write()
    }
    return original.apply(this, args)
  })
}

// A repeated --endpoints either overrides a default or adds a member. The member list tells which.

import { quote } from '../../../base/encoding/quoting.js'
import { isUnavailable } from '../../../base/errors/error-kinds.js'
import { hasCode } from '../../../base/errors/errors.js'
import { redactUrl } from '../../../base/network/redact-url.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import { connectStore, type RemoteStore } from '../../../client/index.js'
import { memberListMethod } from '../../../wire/generated/cluster-service.js'
import { printProblem } from '../../output/printing.js'
import type { CommandName, Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags } from './client-flags.js'
import { namesSameCluster } from './same-cluster.js'

/** Every other command counts as a write, also in a dry run, which must show the same cluster. */
const readers: readonly CommandName[] = [
  'get',
  'ls',
  'watch',
  'history',
  'diff',
  'export',
  'run',
  'status',
  'top',
  'member list',
  'user list',
  'snapshot save',
  'topic list',
  'topic describe',
  'topic read',
  'topic reassignments',
  'topic consumers',
  'topic quorum',
]

/**
 * Returns the endpoints of one cluster, so that no failover can leave it. It is the last flag's
 * cluster, unless that is unavailable and the command only reads.
 * @param lists The value of each flag, last first
 */
export async function chooseEndpoints(
  lists: readonly string[],
  command: Subcommand,
  { env, stderr }: CommandProcess,
): Promise<string> {
  const [last = ''] = lists
  const onlyReads = readers.includes(command.name)
  const flagsOf = (endpoints: string) =>
    new ClientFlags<never>({ ...command.flags, endpoints }, env)
  const cluster = await findCluster(
    onlyReads ? lists.filter(Boolean) : lists,
    flagsOf,
    (found) => onlyReads || found.includes(last),
  )
  if (!cluster?.includes(last)) {
    const outcome = cluster
      ? `reading from ${quote(redactUrl(cluster.join()))}, which may be another cluster`
      : 'ignoring the earlier --endpoints, which may be another cluster'
    const advice = 'separate the members of one cluster with commas'
    printProblem(
      stderr,
      `--endpoints ${quote(redactUrl(last))} is unavailable: ${outcome}; ${advice}`,
    )
  }
  return cluster?.join() ?? last
}

/**
 * Returns the lists that belong to the first acceptable cluster to respond. A list is contacted
 * only after an attempt at the one before it has failed, which then keeps trying.
 */
async function findCluster(
  lists: readonly string[],
  flagsOf: (list: string) => ClientFlags,
  accepts: (cluster: readonly string[]) => boolean,
): Promise<string[] | undefined> {
  const endpointsOf = (list: string) => flagsOf(list).endpoints().filter(Boolean)
  const stores: RemoteStore[] = []
  let isDone = false
  const ask = async (list: string, askNext: () => void): Promise<string[]> => {
    const source = endpointsOf(list)
    const store = connectStore(source, flagsOf(list).connectOptions())
    stores.push(store)
    const urls = await clientUrlsOf(store, askNext)
    const isPeer = (other: string) => namesSameCluster(urls, source, endpointsOf(other))
    return [list, ...lists.filter((other) => other !== list && isPeer(other))]
  }
  const found = new Promise<string[] | undefined>((resolve, reject) => {
    let started = 0
    let failed = 0
    const start = async (index: number): Promise<void> => {
      const list = lists[index]
      if (isDone || index < started || list === undefined) return
      started++
      const askNext = (): void => void start(index + 1)
      try {
        const cluster = await ask(list, askNext)
        if (accepts(cluster)) return resolve(cluster)
      } catch (error) {
        if (hasCode(error, 'configuration-invalid')) return reject(error)
      }
      if (++failed === lists.length) resolve(undefined)
      askNext()
    }
    void start(0)
  })
  try {
    return await new ProcessRef().during(found)
  } finally {
    isDone = true
    for (const store of stores) store.close()
  }
}

/** Returns none if the server rejects the request, as for a wrong password. The command reports that. */
async function clientUrlsOf(store: RemoteStore, onAllTried: () => void): Promise<string[]> {
  let failures = 0
  const onRetry = (): void => {
    if (++failures >= store.endpoints.length) onAllTried()
  }
  try {
    const options = { repeatable: true, needsLeader: false, onRetry }
    const { members } = await store.call(memberListMethod, {}, options)
    return members.flatMap(({ clientUrls }) => clientUrls)
  } catch (error) {
    if (!store.wasReached || isUnavailable(error) || hasCode(error, 'learner-refuses')) throw error
    return []
  }
}

import { type EngineName, startEtcd } from '../../support/member-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { startSubject } from '../subject.js'
import { ComparedServer } from './compared-server.js'
import { Restartable } from './restartable.js'

/** A fresh etcd and a fresh metastore member per engine, each with a client. */
export interface ComparedServers {
  readonly oracle: ComparedServer
  readonly subjects: readonly ComparedServer[]
  /** Whether the subjects are etcd too, which validates the comparison itself. */
  readonly sameVersion: boolean
  /** Stops all processes and deletes their data. */
  close(): Promise<void>
}

export async function startServers(engines: readonly EngineName[]): Promise<ComparedServers> {
  const folder = await temporaryFolder('differential')
  const launches = [
    () => startEtcd({ dataDirectory: `${folder.path}/etcd` }),
    ...engines.map((engine) => () => startSubject(engine, `${folder.path}/${engine}`)),
  ]
  const starts = await Promise.allSettled(launches.map((launch) => Restartable.start({ launch })))
  const servers = starts.flatMap((start) => (start.status === 'fulfilled' ? [start.value] : []))
  const failed = starts.find((start) => start.status === 'rejected')
  if (failed !== undefined) {
    await closeAll([], servers, folder)
    throw failed.reason
  }
  const names = ['etcd', ...engines]
  const sides = servers.map((server, index) => new ComparedServer(names[index] ?? '', server))
  const [oracle, ...subjects] = sides
  if (oracle === undefined) throw new Error('no oracle')
  return {
    oracle,
    subjects,
    sameVersion: process.env.METASTORE_COMPAT_SUBJECT === 'etcd',
    close: () => closeAll(sides, servers, folder),
  }
}

async function closeAll(
  sides: readonly ComparedServer[],
  servers: readonly Restartable[],
  folder: { remove(): Promise<void> },
): Promise<void> {
  for (const side of sides) side.close()
  await Promise.all(servers.map((server) => server.close()))
  await folder.remove()
}

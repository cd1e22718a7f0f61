import { Authority, writeIdentity } from '../../support/certificates.js'
import { allocateMemberSpecs, type MemberSpec } from '../../support/cluster-processes.js'
import type { CertificateFiles } from '../../support/member-process.js'
import type { Delays } from '../delays/delays.js'
import type { Servers, Setup } from '../group.js'
import { portOf } from './three-members.js'

export interface TlsCluster extends Servers {
  readonly ports: readonly number[]
  readonly dataDirectories: readonly string[]
  /** The path of the CA certificate. */
  readonly ca: string
  /** The members' certificate, which clients can present too. */
  readonly identity: CertificateFiles
}

interface TlsClusterOptions {
  /** Whether clients need a certificate, as peers always do. */
  readonly mutual?: boolean
  /** Further flags for every member. */
  readonly sharedFlags?: readonly string[]
  /** Gives each member a slow volume, and a slow link from its peers. */
  readonly delays?: Delays | undefined
  /** Gives each member its own scheduling group, if the kernel uses autogroups. */
  readonly group?: boolean
}

/** Starts three members whose clients and peers use TLS. */
export async function startTlsCluster(
  { subject, folder }: Setup,
  { mutual = false, group = false, delays, sharedFlags = [] }: TlsClusterOptions = {},
): Promise<TlsCluster> {
  const authority = await Authority.create()
  const ca = writeIdentity(folder, 'ca', authority.identity).cert
  const identity = writeIdentity(folder, 'member', await authority.issue())
  const tlsFlags = [
    `--peer-cert-file=${identity.cert}`,
    `--peer-key-file=${identity.key}`,
    `--peer-trusted-ca-file=${ca}`,
    ...(mutual ? [`--trusted-ca-file=${ca}`, '--client-cert-auth'] : []),
  ]
  const members: Placement[] = []
  for (const plain of await allocateMemberSpecs(folder)) {
    const spec = { ...plain, peerUrl: plain.peerUrl.replace('http:', 'https:') }
    members.push(delays === undefined ? { spec, flags: [] } : await delayed(spec, delays))
  }
  const specs = members.map(({ spec }) => spec)
  const starts = await Promise.allSettled(
    members.map(({ spec, flags }) =>
      subject.startOneOf(specs, spec, {
        identity,
        group,
        flags: [...tlsFlags, ...sharedFlags, ...flags],
      }),
    ),
  )
  const started = starts.flatMap((start) =>
    start.status === 'fulfilled' ? start.value.process : [],
  )
  const kill = async () => {
    for (const member of started) await member.kill()
  }
  const failure = starts.find((start) => start.status === 'rejected')
  if (failure !== undefined) {
    await kill()
    throw failure.reason
  }
  return {
    ports: specs.map(portOf),
    dataDirectories: specs.map(({ dataDirectory }) => dataDirectory),
    ca,
    identity,
    pids: started.map(({ pid }) => pid),
    [Symbol.asyncDispose]: kill,
  }
}

interface Placement {
  readonly spec: MemberSpec
  readonly flags: readonly string[]
}

async function delayed(spec: MemberSpec, delays: Delays): Promise<Placement> {
  return {
    spec: { ...spec, dataDirectory: `${await delays.volume(spec.name)}/data` },
    flags: [await delays.peerLink(spec.peerUrl)],
  }
}

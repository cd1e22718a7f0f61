// The files in the folders of members, clients and the administrator.

import { isIP } from 'node:net'
import { shellWord } from '../../../base/encoding/quoting.js'
import { type Identity, issueCertificate, type Validity } from '../../../net/tls/certificates.js'
import { type ClusterPlan, initialClusterOf, type PlannedMember, urlOf } from './cluster-plan.js'
import { caDays, validityFor } from './validity.js'

/** Text by file name. */
export type Folder = Readonly<Record<string, string>>

/** A cluster and its CAs. The peer port trusts only `peerCa`, so no client can act as a peer. */
export interface Cluster {
  readonly plan: ClusterPlan
  readonly ca: Identity
  readonly peerCa: Identity
  /** The text of the key file, if backups are encrypted. */
  readonly backupKey?: string | undefined
}

export const configFileName = 'metastore.yaml'
export const dataFolderName = 'data'
export const backupKeyFileName = 'backup.key'
export const auditLogFileName = 'audit.log'

/** How much of its past a new cluster keeps. */
export const kept = { backupDays: 30, auditFiles: 10, auditFileMib: 10 } as const

const backupKeyVariable = 'METASTORE_BACKUP_KEY_FILE'
export const backupKeyExport = `export ${backupKeyVariable}=`

/** For tunnels and port forwarding. */
const loopbackNames = ['localhost', '127.0.0.1', '::1']

export function identityFiles(name: string, { cert, key }: Identity): Folder {
  return { [`${name}.crt`]: cert, [`${name}.key`]: key }
}

export function backupKeyFiles(backupKey: string | undefined): Folder {
  return backupKey === undefined ? {} : { [backupKeyFileName]: backupKey }
}

export async function createCas(label: string, nowMs: number): Promise<Omit<Cluster, 'plan'>> {
  const create = (kind: string) =>
    issueCertificate({
      commonName: `metastore ${kind} ${label}`,
      purpose: 'ca',
      ...validityFor(caDays, nowMs),
    })
  return { ca: await create('CA'), peerCa: await create('peer CA') }
}

function peerHosts(plan: ClusterPlan, member: PlannedMember): string[] {
  return [...new Set([member.host, ...plan.sans, ...member.sans])]
}

export function serverHosts(plan: ClusterPlan, member: PlannedMember): string[] {
  return [...new Set([...peerHosts(plan, member), ...loopbackNames])]
}

export async function memberFolder(
  { plan, ca, peerCa, backupKey }: Cluster,
  member: PlannedMember,
  validity: Validity,
): Promise<Folder> {
  const server = await issueCertificate({
    // With the space, it is no name that `cert client` accepts for a user.
    commonName: `member ${member.name}`,
    purpose: 'server',
    hosts: serverHosts(plan, member),
    issuer: ca,
    ...validity,
  })
  const peer = await issueCertificate({
    commonName: member.name,
    purpose: 'peer',
    hosts: peerHosts(plan, member),
    issuer: peerCa,
    ...validity,
  })
  return {
    [configFileName]: configFileText(plan, member, {
      encryptsBackups: backupKey !== undefined,
    }),
    'ca.crt': ca.cert,
    'peer-ca.crt': peerCa.cert,
    ...identityFiles('server', server),
    ...identityFiles('peer', peer),
    ...backupKeyFiles(backupKey),
  }
}

export function clientIdentity(
  { ca }: Pick<Cluster, 'ca'>,
  user: string,
  validity: Validity,
): Promise<Identity> {
  return issueCertificate({ commonName: user, purpose: 'client', issuer: ca, ...validity })
}

export function configFileText(
  plan: ClusterPlan,
  member: PlannedMember,
  { encryptsBackups = false } = {},
): string {
  const isBindable = isIP(member.host) !== 0 || member.host === 'localhost'
  const listening = isBindable ? member : { ...member, host: '0.0.0.0' }
  const backup = `
# Back up every change, and restore the backup if all members have lost their data.
backup-directory: ${JSON.stringify(plan.backupUrl)}
backup-retention: ${kept.backupDays * 24}h
${encryptsBackups ? `backup-key-file: ${backupKeyFileName}\n` : ''}`
  return `# Start this member with: metastore --config-file ${configFileName}
paths-relative-to-file: true
flags-override-file: true

name: "${member.name}"
data-dir: ${dataFolderName}
listen-client-urls: ${urlOf(listening, 'client')}
advertise-client-urls: ${urlOf(member, 'client')}
listen-peer-urls: ${urlOf(listening, 'peer')}
initial-advertise-peer-urls: ${urlOf(member, 'peer')}
# Serves only health checks and metrics, and needs no certificate.
listen-metrics-urls: ${urlOf(listening, 'metrics')}

initial-cluster: ${initialClusterOf(plan)}
initial-cluster-state: ${plan.hasInitialMembers ? 'new' : 'existing'}
initial-cluster-token: ${JSON.stringify(plan.token)}
initial-auth: true
auto-replace: true
auto-promote: true
auto-compaction-retention: 168h

# Record who changed users, rules and members, outside the data that a recovery replaces.
audit-log: ${auditLogFileName}
audit-log-scope: admin
enable-log-rotation: true
log-rotation-config-json: '{"maxsize": ${kept.auditFileMib}, "maxbackups": ${kept.auditFiles - 1}}'

client-transport-security:
  cert-file: server.crt
  key-file: server.key
  client-cert-auth: true
  trusted-ca-file: ca.crt
peer-transport-security:
  cert-file: peer.crt
  key-file: peer.key
  client-cert-auth: true
  trusted-ca-file: peer-ca.crt
${plan.backupUrl === undefined ? '' : backup}`
}

export function endpointsLine({ members }: ClusterPlan): string {
  const urls = members.map((member) => urlOf(member, 'client'))
  return `export ETCDCTL_ENDPOINTS=${shellWord(urls.join())}\n`
}

interface EnvOptions {
  readonly user: string
  /** The name of the certificate and key files, without the extension. */
  readonly identity: string
  /** The folder's name, and its absolute path on this machine. */
  readonly folder: string
  readonly path: string
  readonly hasBackupKey?: boolean
}

/**
 * A script that points metastore and etcdctl at the cluster, wherever its folder is. A POSIX shell
 * does not tell a sourced file its path, so it tries the likely ones and compares the first line.
 */
export function envScript(
  plan: ClusterPlan,
  { user, identity, folder, path, hasBackupKey }: EnvOptions,
): string {
  const backupKey = hasBackupKey
    ? `${backupKeyExport}"$metastore_dir/${backupKeyFileName}"`
    : `# Forget the backup key of a folder that was sourced earlier.
metastore_file=\${ETCDCTL_CERT:-none}
[ "\${${backupKeyVariable}-}" != "\${metastore_file%/*}/${backupKeyFileName}" ] || unset ${backupKeyVariable}
# Use a key that was added later.
[ ! -f "$metastore_dir/${backupKeyFileName}" ] || ${backupKeyExport}"$metastore_dir/${backupKeyFileName}"`
  const title = `# Source this file to use cluster ${plan.token} as ${user}.`
  return `${title}
metastore_file=\${BASH_SOURCE:-$0}
for metastore_dir in "\${metastore_file%/*}" . ${shellWord(`./${folder}`)} ${shellWord(path)} ''; do
  [ -f "$metastore_dir/env" ] && read -r metastore_file < "$metastore_dir/env" &&
    [ "$metastore_file" = ${shellWord(title)} ] && break
done
if [ -z "$metastore_dir" ]; then
  echo 'cannot find the folder of this env file: change to it and run ". ./env"' >&2
  return 1
fi
metastore_dir=$(CDPATH= cd -- "$metastore_dir" > /dev/null && pwd)
${backupKey}
${endpointsLine(plan)}export ETCDCTL_CACERT="$metastore_dir/ca.crt"
export ETCDCTL_CERT="$metastore_dir/${identity}.crt"
export ETCDCTL_KEY="$metastore_dir/${identity}.key"
unset metastore_file metastore_dir
`
}

// Keeps `initial-cluster` current in the configuration files of a cluster's folders, and finds those
// that a new folder takes its settings from.

import { X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { publishFile } from '../../../base/disk/publish-file.js'
import { decodeText, encodingOf } from '../../../base/encoding/text-decoding.js'
import { messageOf } from '../../../base/errors/errors.js'
import {
  readConfigFile,
  readConfigText,
  type SettingName,
} from '../../../member/configuration/index.js'
import { initialClusterOf, urlOf } from './cluster-plan.js'
import { type Cluster, configFileName } from './folder-contents.js'
import { readCertificates, visibleEntries } from './issued-files.js'

/** Returns the files that changed, and a warning for each one that the operator must edit. */
export async function updateMemberLists(
  directory: string,
  cluster: Cluster,
): Promise<{ updated: string[]; warnings: string[] }> {
  const list = initialClusterOf(cluster.plan)
  const updated: string[] = []
  const warnings: string[] = []
  for (const entry of visibleEntries(directory)) {
    const path = join(directory, entry, configFileName)
    try {
      if (!existsSync(path) || !isCurrentMember(join(directory, entry), cluster)) continue
      const before = await readFile(path)
      const after = withMemberList(before, list)
      if (after.equals(before)) continue
      await publishFile(path, after)
      updated.push(path)
    } catch (error) {
      warnings.push(
        `${path} was not updated: ${messageOf(error)}. The other folders have "initial-cluster: ${list}"`,
      )
    }
  }
  return { updated, warnings }
}

/** Returns the configuration files of the current members or, if none is here, of earlier ones. */
export function siblingFiles(directory: string, cluster: Cluster): string[] {
  const filesWhere = (isSibling: typeof isOfCluster): string[] =>
    visibleEntries(directory).flatMap((entry) => {
      const path = join(directory, entry, configFileName)
      try {
        return existsSync(path) && isSibling(join(directory, entry), cluster) ? path : []
      } catch {
        // It is no member's folder, or one that updateMemberLists reports.
        return []
      }
    })
  const current = filesWhere(isCurrentMember)
  return current.length > 0 ? current : filesWhere(isOfCluster)
}

/** The token is no proof, because a restore changes it. */
function isOfCluster(folder: string, { peerCa }: Cluster): boolean {
  const [certificate] = readCertificates(join(folder, 'peer.crt'))
  return certificate.verify(new X509Certificate(peerCa.cert).publicKey)
}

/** False for the folder of another cluster, a removed member, or a member's previous address. */
function isCurrentMember(folder: string, cluster: Cluster): boolean {
  const text = readConfigText(join(folder, configFileName))
  const member = cluster.plan.members.find(({ name }) => name === itemsOf(text, 'name').join())
  if (member === undefined || !isOfCluster(folder, cluster)) return false
  const url = urlOf(member, 'peer')
  if (itemsOf(text, 'initial-advertise-peer-urls').join() === url) return true
  if (basename(folder) !== member.name) return false
  throw new Error(`its peer URL is not ${url}, which admin/cluster.json records`)
}

/**
 * Replaces only the bytes of the list. Printing a parsed document would change the file's layout and
 * encoding, so this finds the old list in the text, and lets the member's parser check the result.
 */
export function withMemberList(file: Buffer, list: string): Buffer {
  const listIn = (bytes: Buffer): string[] => itemsOf(decodeText(bytes), 'initial-cluster')
  const old = listIn(file)
  if (old.join() === list) return file
  if (old.length === 0) throw new Error('it has no initial-cluster string')
  // Unlike decodeText, a Buffer keeps the byte order mark and the line ends.
  const encoding = encodingOf(file) === 'UTF-8' ? 'utf8' : 'utf16le'
  const text = file.toString(encoding)
  const pattern = old.map(RegExp.escape).join('[\\s,\\\\]+')
  for (const { index, 0: found } of text.matchAll(new RegExp(pattern, 'g'))) {
    const edited = text.slice(0, index) + list + text.slice(index + found.length)
    const bytes = Buffer.from(edited, encoding)
    if (listIn(bytes).join() === list) return bytes
  }
  throw new Error('its initial-cluster is in a form that cannot be edited automatically')
}

function valuesOf(text: string): ReturnType<typeof readConfigFile>['values'] {
  return readConfigFile({ origin: 'its', text: 'content' }, () => text).values
}

function itemsOf(text: string, name: SettingName): string[] {
  return (
    valuesOf(text)
      .get(name)
      ?.text.match(/[^\s,]+/g) ?? []
  )
}

// Rebuilds admin/, except for its TLS keys, from the members' folders.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { types } from 'node:util'
import * as v from 'valibot'
import { readTextFile } from '../../../base/disk/text-file.js'
import { messageOf } from '../../../base/errors/errors.js'
import { advise } from '../../../domain/remedies/advise.js'
import { parseYaml } from '../../../member/configuration/syntax/yaml-document.js'
import { planFiles, tokenSchema } from './admin-folder.js'
import { sharedBackupKey } from './backup-key.js'
import {
  adminFolder,
  type ClusterPlan,
  maxFileBytes,
  type PlannedMember,
  parseMember,
} from './cluster-plan.js'
import { backupKeyFiles, configFileName } from './folder-contents.js'
import { type CaName, hostsOf, readCertificates, visibleEntries } from './issued-files.js'
import { createEntries } from './new-files.js'

const settingsSchema = v.object({
  name: v.string(),
  'initial-advertise-peer-urls': v.string(),
  'initial-cluster': v.string(),
  'initial-cluster-state': v.string(),
  'initial-cluster-token': tokenSchema,
  'backup-directory': v.optional(v.string()),
  'backup-key-file': v.optional(v.string()),
})

export async function rebuildAdminFolder(directory: string): Promise<void> {
  const folders = visibleEntries(directory)
    .map((name) => join(directory, name))
    .filter((folder) => existsSync(join(folder, configFileName)))
  const trusted = (ca: CaName) => {
    const all = folders.flatMap((folder) => readCertificates(join(folder, `${ca}.crt`)))
    return [...new Set(all.map(String))].join('')
  }
  const found = folders.map(readMemberFolder)
  const encryptsBackups = found.some(({ backupKeyFile }) => backupKeyFile)
  const files = {
    ...planFiles(directory, planOf(directory, found), encryptsBackups),
    ...backupKeyFiles(encryptsBackups ? sharedBackupKey(folders) : undefined),
    'ca.crt': trusted('ca'),
    'peer-ca.crt': trusted('peer-ca'),
  }
  await createEntries(directory, new Map([[adminFolder, files]]))
}

function planOf(
  directory: string,
  found: readonly ReturnType<typeof readMemberFolder>[],
): ClusterPlan {
  const [first] = found
  if (first === undefined) {
    throw new Error(
      `${directory} has neither admin/ nor a member's folder; pass --dir, or copy each member's folder here, without data/`,
    )
  }
  for (const each of found) {
    const rival = found.find(({ token, own }) => token !== each.token || own.name === each.own.name)
    if (rival === undefined || rival === each) continue
    throw new Error(
      `${rival.folder} and ${each.folder} are not two members of one cluster; ${advise('move-rival-folder')}`,
    )
  }
  // The others' files may have a member's previous address, so its own comes last and wins.
  const known = [...found.flatMap(({ listed }) => listed), ...found.map(({ own }) => own)]
  return {
    token: first.token,
    members: [...new Map(known.map((member) => [member.name, member])).values()],
    hasInitialMembers: found.every(({ isInitial }) => isInitial),
    sans: first.own.sans.filter((name) => found.every(({ own }) => own.sans.includes(name))),
    backupUrl: first.backupUrl,
  }
}

function readMemberFolder(folder: string) {
  const path = join(folder, configFileName)
  const hosts = hostsOf(readCertificates(join(folder, 'peer.crt'))[0])
  try {
    const { contents } = parseYaml(readTextFile(path, maxFileBytes))
    const fields = types.isMap(contents) ? Object.fromEntries(contents) : {}
    const { success, output: settings, issues } = v.safeParse(settingsSchema, fields)
    // The issue's message would quote the value.
    if (!success) throw new Error(`${v.getDotPath(issues[0])} is missing or invalid`)
    const member = parsePeer(`${settings.name}=${settings['initial-advertise-peer-urls']}`)
    return {
      folder,
      own: { ...member, sans: hosts.filter((host) => host !== member.host) },
      listed: settings['initial-cluster'].split(',').map(parsePeer),
      isInitial: settings['initial-cluster-state'] === 'new',
      token: settings['initial-cluster-token'],
      backupUrl: settings['backup-directory'],
      backupKeyFile: settings['backup-key-file'],
    }
  } catch (error) {
    throw new Error(`${path} is unusable: ${messageOf(error)}`, { cause: error })
  }
}

/** Parses `NAME=PEER_URL`. The client port is the one before the peer port. */
function parsePeer(text: string): PlannedMember {
  return parseMember(
    text.replace('=https://', '=').replace(/\d+$/, (port) => `${Number(port) - 1}`),
  )
}

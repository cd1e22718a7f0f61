// Stores a cluster's plan and CAs in the administrator's folder.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import * as v from 'valibot'
import { publishFile } from '../../../base/disk/publish-file.js'
import { readTextFile } from '../../../base/disk/text-file.js'
import { parseJson } from '../../../base/encoding/parse-json.js'
import { messageOf } from '../../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../../base/formats.js'
import type { Identity } from '../../../net/tls/certificates.js'
import {
  adminFolder,
  type ClusterPlan,
  maxFileBytes,
  parseMember,
  parseSans,
  planFile,
} from './cluster-plan.js'
import { type Cluster, endpointsLine, envScript, type Folder } from './folder-contents.js'

const planVersion = currentFormat('clusterPlan')

/** Exists during a rotation. PEM: the certificate and key of the new CA, then of the new peer CA. */
export const nextCasFile = 'next-cas.key'

export const tokenSchema = v.pipe(
  v.string(),
  v.regex(/^[\w-]+$/, 'must contain only letters, digits, "_" and "-"'),
)

const sansSchema = v.pipe(
  v.optional(v.array(v.string()), []),
  v.transform((names) => parseSans(names)),
)

/** Users may have edited the file, so its values get the checks of the arguments. */
const planSchema = v.object({
  version: v.literal(planVersion),
  token: tokenSchema,
  members: v.array(
    v.pipe(
      v.object({ name: v.string(), host: v.string(), port: v.number(), sans: sansSchema }),
      v.transform(({ name, host, port, sans }) => {
        const address = host.includes(':') ? `[${host}]` : host
        return { ...parseMember(`${name}=${address}:${port}`), sans }
      }),
    ),
  ),
  hasInitialMembers: v.boolean(),
  sans: sansSchema,
  backupUrl: v.optional(v.string()),
})

/** The files of admin/ other than certificates and keys. */
export function planFiles(directory: string, plan: ClusterPlan, hasBackupKey: boolean): Folder {
  const path = resolve(directory, adminFolder)
  return {
    [planFile]: planText(plan),
    env: envScript(plan, {
      user: 'root',
      identity: 'root',
      folder: adminFolder,
      path,
      hasBackupKey,
    }),
  }
}

function planText(plan: ClusterPlan): string {
  return `${JSON.stringify({ version: planVersion, ...plan }, undefined, 2)}\n`
}

export function readAdminFile<T>(directory: string, name: string, parse: (text: string) => T): T {
  const path = join(directory, adminFolder, name)
  try {
    return parse(readTextFile(path, maxFileBytes))
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT'
    const problem = isMissing
      ? 'does not exist; run this command where init wrote admin/, or pass --dir. If it is lost, run "metastore cert rotate start"'
      : `is unusable: ${messageOf(error)}`
    throw new Error(`${path} ${problem}`, { cause: error })
  }
}

export function readPlan(directory: string): ClusterPlan {
  return readAdminFile(directory, planFile, parsePlan)
}

export function readCluster(directory: string): Cluster {
  if (existsSync(join(directory, adminFolder, nextCasFile))) {
    throw new Error(
      'the CAs are being replaced; first complete "metastore cert rotate STEP" for start, keys and finish',
    )
  }
  const readCa = (name: string): Identity => {
    const certificate = readAdminFile(directory, `${name}.crt`, (text) => new X509Certificate(text))
    const key = readAdminFile(directory, `${name}.key`, (text) => {
      if (certificate.checkPrivateKey(createPrivateKey(text))) return text
      throw new Error(`it does not match ${name}.crt`)
    })
    return { cert: certificate.toString(), key }
  }
  return { plan: readPlan(directory), ca: readCa('ca'), peerCa: readCa('peer-ca') }
}

function parsePlan(text: string): ClusterPlan {
  const json = parseJson(text)
  if (json === undefined) throw new Error('it is not valid JSON')
  if (v.is(v.object({ version: v.number() }), json) && json.version > planVersion) {
    throw new Error(newerFormatProblem(planFile, 'clusterPlan', json.version))
  }
  const { success, output, issues } = v.safeParse(planSchema, json)
  if (success) return output
  throw new Error(`${v.getDotPath(issues[0]) ?? 'its content'}: ${issues[0].message}`)
}

/** Returns the text of admin/env, which is empty if the file cannot be read. */
export function readEnvScript(directory: string): Promise<string> {
  return readFile(join(directory, adminFolder, 'env'), 'utf8').catch(() => '')
}

/** Records a change of members. Endpoints that the administrator has edited in `env` stay. */
export async function updatePlan(
  directory: string,
  before: ClusterPlan,
  after: ClusterPlan,
): Promise<void> {
  await publishFile(join(directory, adminFolder, planFile), planText(after))
  const script = await readEnvScript(directory)
  const updated = script.replace(endpointsLine(before), endpointsLine(after))
  if (updated !== script) await publishFile(join(directory, adminFolder, 'env'), updated)
}

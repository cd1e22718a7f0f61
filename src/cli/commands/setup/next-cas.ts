// The CAs that a rotation introduces, and how they issue client certificates before it finishes.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { crossSign, type Identity, type Validity } from '../../../net/tls/certificates.js'
import { nextCasFile, readAdminFile } from './admin-folder.js'
import { adminFolder, type ClusterPlan } from './cluster-plan.js'
import { clientIdentity } from './folder-contents.js'
import { type CaName, ownCas } from './issued-files.js'

export type NextCas = Readonly<Record<CaName, Identity>>

/** Returns undefined unless a rotation is in progress. */
export function readNextCas(directory: string): NextCas | undefined {
  if (!existsSync(join(directory, adminFolder, nextCasFile))) return undefined
  return readAdminFile(directory, nextCasFile, (text) => {
    const blocks = text.split(/(?=-----BEGIN )/)
    return { ca: identityOf(blocks), 'peer-ca': identityOf(blocks.slice(2)) }
  })
}

function identityOf([cert = '', key = '']: readonly string[]): Identity {
  if (new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) return { cert, key }
  throw new Error('a key does not match its certificate')
}

/**
 * Issues a client certificate from the new CA, so that it outlasts the rotation. Members may not
 * trust that CA yet, so the old one vouches for it in the chain, unless its key is lost.
 * @returns also the CAs that the members' certificates may be from
 */
export async function issueDuringRotation(
  directory: string,
  { plan, next }: { readonly plan: ClusterPlan; readonly next: NextCas },
  user: string,
  validity: Validity,
): Promise<{ identity: Identity; trusted: string; needsFirstStep: boolean }> {
  const admin = join(directory, adminFolder)
  const { publicKey } = new X509Certificate(next.ca.cert)
  const oldCas = ownCas(admin, 'ca', plan).filter((each) => !each.publicKey.equals(publicKey))
  const oldKey = existsSync(join(admin, 'ca.key'))
    ? readAdminFile(directory, 'ca.key', (text) => ({ text, key: createPrivateKey(text) }))
    : undefined
  const signer = oldKey && oldCas.find((each) => each.checkPrivateKey(oldKey.key))
  const link = signer && (await crossSign(next.ca.cert, { cert: `${signer}`, key: oldKey.text }))
  const { cert, key } = await clientIdentity(next, user, validity)
  return {
    identity: { cert: cert + (link ?? ''), key },
    trusted: oldCas.join('') + next.ca.cert,
    needsFirstStep: link === undefined && oldCas.length > 0,
  }
}

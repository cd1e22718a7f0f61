import { createHash } from 'node:crypto'
import * as v from 'valibot'
import { parseJson } from '../../../base/encoding/parse-json.js'
import { withHexIds } from '../../../base/ids.js'
import type { Target } from '../../target/index.js'
import { type Fork, forkSchema, type History, historySchema } from './ancestry.js'
import { readRecord, writeRecord } from './envelope.js'
import { archiveFolder } from './names.js'
import { countSchema } from './position.js'

/** What a machine on which `metastore recover` has run holds and intends. Only that machine writes it. */
export interface Offer {
  readonly name: string
  readonly peerUrls: readonly string[]
  /** Undefined if it has no data, or the operator has given that up. */
  readonly history?: History | undefined
  /** Set if it is prepared to start a cluster from {@link history}. */
  readonly seed?: OfferedSeed | undefined
}

export interface OfferedSeed {
  readonly fork: Fork
  /** Whether the operator has named the source. */
  readonly isNamed: boolean
  /** Whether it may be serving by now. */
  readonly isStarting: boolean
  /** The highest term that it has seen. A later one shows that a cluster has run since. */
  readonly term: number
}

const schema = v.object({
  name: v.string(),
  peerUrls: v.array(v.string()),
  history: v.optional(historySchema),
  seed: v.optional(
    v.object({
      fork: forkSchema,
      isNamed: v.boolean(),
      isStarting: v.boolean(),
      term: countSchema,
    }),
  ),
})

export function offerKey({ name, peerUrls }: Pick<Offer, 'name' | 'peerUrls'>): string {
  const hash = createHash('sha256').update(JSON.stringify([name, ...peerUrls.toSorted()]))
  return `${archiveFolder}/${hash.digest('hex').slice(0, 16)}-offer`
}

export function writeOffer(target: Target, offer: Offer, signal?: AbortSignal): Promise<void> {
  return writeRecord(target, 'recoveryOffer', offerKey(offer), offer, signal)
}

/**
 * Omits damaged offers. Their machines write them again when they start.
 * @throws `program-too-old`, or an error of the target
 */
export async function readOffers(target: Target, signal?: AbortSignal): Promise<Offer[]> {
  const offers: Offer[] = []
  for (const name of await target.list(archiveFolder, { signal })) {
    if (!/^[\da-f]{16}-offer$/.test(name)) continue
    const offer = await readRecord(
      target,
      'recoveryOffer',
      `${archiveFolder}/${name}`,
      schema,
      signal,
    )
    if (offer !== undefined) offers.push(offer)
  }
  return offers
}

/** Returns the text that peers exchange, which is the same for equal offers. */
export function encodeOffer(offer: Offer): string {
  return JSON.stringify(decodeOffer(JSON.stringify(offer, withHexIds)), withHexIds)
}

export function decodeOffer(text: string): Offer | undefined {
  const parsed = v.safeParse(schema, parseJson(text))
  return parsed.success ? parsed.output : undefined
}
